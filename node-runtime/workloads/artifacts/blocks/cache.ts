/** A size-limited block cache on disk. A file is read whole and closed, so eviction never affects a download. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { type BlockRef, pathOf } from "./block.ts";
import type { BlockDirectory } from "./directory.ts";
import { verifyBlock } from "./verify.ts";

const pageBytes = 4_096;

/** Includes a page for the blob's directory. */
function diskUsage(size: number): number {
  return (Math.ceil(size / pageBytes) + 1) * pageBytes;
}

export class BlockCache {
  readonly #directory: BlockDirectory;
  readonly #limit: () => number;
  /** Disk usage by path, the least recently used first. */
  readonly #files = new Map<string, number>();
  /** Includes the files that are being written or deleted. */
  #bytes = 0;
  #isLoaded = false;

  constructor(directory: BlockDirectory, limit: () => number) {
    this.#directory = directory;
    this.#limit = limit;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get limit(): number {
    return this.#limit();
  }

  /** Applies a lowered limit. The first call counts the files of an earlier process; until then, nothing is added. */
  async maintain(signal: AbortSignal): Promise<void> {
    if (!this.#isLoaded) await this.#load(signal);
    while (this.#bytes > this.limit) if (!(await this.#evictOldest())) return;
  }

  async #load(signal: AbortSignal): Promise<void> {
    const { root } = this.#directory;
    const found: { path: string; size: number; mtimeMs: number }[] = [];
    for (const path of await readdir(root, { recursive: true })) {
      signal.throwIfAborted();
      if (!/\/[0-9a-f]{64}$/.test(path)) continue;
      const { size, mtimeMs } = await stat(join(root, path));
      found.push({ path, size, mtimeMs });
    }
    for (const { path, size } of found.sort((left, right) => left.mtimeMs - right.mtimeMs)) {
      this.#files.set(path, diskUsage(size));
      this.#bytes += diskUsage(size);
    }
    this.#isLoaded = true;
  }

  async get(block: BlockRef): Promise<Buffer | "missing" | "corrupted"> {
    const path = pathOf(block);
    if (this.#isLoaded && !this.#files.has(path)) return "missing";
    const found = await this.#directory.read(block).catch(() => undefined);
    const bytes = found && (await verifyBlock(block, found));
    if (bytes === undefined) {
      await this.#evict(path);
      return found === undefined ? "missing" : "corrupted";
    }
    const usage = this.#files.get(path);
    if (usage !== undefined && this.#files.delete(path)) this.#files.set(path, usage);
    return bytes;
  }

  /** Does nothing if there is no space. The caller must not add one block twice at the same time. */
  async add(block: BlockRef, bytes: Buffer): Promise<void> {
    const path = pathOf(block);
    const usage = diskUsage(bytes.length);
    if (!this.#isLoaded || usage > this.limit || this.#files.has(path)) return;
    try {
      while (this.#bytes + usage > this.limit) if (!(await this.#evictOldest())) return;
      this.#bytes += usage;
      try {
        while ((await this.#directory.measure()).free < usage) if (!(await this.#evictOldest())) return;
        await this.#directory.write(block, bytes, false);
        this.#files.set(path, usage);
      } finally {
        if (!this.#files.has(path)) this.#bytes -= usage;
      }
    } catch {
      // The block is served without being cached.
    }
  }

  async #evictOldest(): Promise<boolean> {
    const [oldest] = this.#files.keys();
    if (oldest !== undefined) await this.#evict(oldest);
    return oldest !== undefined;
  }

  async #evict(path: string): Promise<void> {
    const usage = this.#files.get(path);
    if (usage === undefined) return;
    this.#files.delete(path);
    await this.#directory.removeFile(path).catch(() => undefined);
    this.#bytes -= usage;
  }
}
