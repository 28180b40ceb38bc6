/** Block storage on disk: reads the blocks that peers request, and writes fetched blocks until they are complete. */
import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileHandle, mkdir, open, rename, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import type { WorkerSettings } from "../settings.ts";

interface OpenBlock {
  /** Total size of the block in bytes. */
  size: number;
  /** The block's data from the requested offset. */
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** Digests are validated before they are used in a path. */
export const digestPattern = /^[0-9a-f]{64}$/;

/** Without dots, so that the path cannot leave the directory. */
const folderPattern = /^[a-z0-9-]+(?:\/[a-z0-9-]+)*$/;

const readBytes = 128 * 1024;

/** Opens the file that is named by the digest. Returns null if the block is not available. */
export async function openBlock(
  settings: WorkerSettings,
  digest: string,
  offset: number,
  folder?: string,
): Promise<OpenBlock | null> {
  const root = folder === undefined ? settings.blockDirectory : settings.sharedBlockDirectory;
  if (root === undefined || !digestPattern.test(digest)) return null;
  if (folder !== undefined && !folderPattern.test(folder)) return null;
  const path = join(root, folder ?? "", digest);
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isFile() !== true || offset > stats.size) return null;
  const range = { start: offset, end: stats.size - 1, highWaterMark: readBytes };
  return { size: stats.size, chunks: offset === stats.size ? [] : createReadStream(path, range) };
}

// A block is stored as `<digest>.partial` until it is complete and verified.

/** Appends to a block. Existing data is hashed once on open, and new data as it arrives. */
export class PartialBlock {
  readonly #directory: string;
  readonly #digest: string;
  readonly #file: FileHandle;
  #hash: Hash;
  #offset: number;

  private constructor(directory: string, digest: string, opened: { file: FileHandle; hash: Hash; offset: number }) {
    this.#directory = directory;
    this.#digest = digest;
    this.#file = opened.file;
    this.#hash = opened.hash;
    this.#offset = opened.offset;
  }

  /** Resumes an earlier attempt. A file that is larger than the block is truncated. */
  static async open(directory: string, digest: string, size: number): Promise<PartialBlock> {
    await mkdir(directory, { recursive: true, mode: 0o750 });
    const path = partialPath(directory, digest);
    const left = (await stat(path).catch(() => undefined))?.size ?? 0;
    const file = await open(path, left > size || left === 0 ? "w" : "r+", 0o640);
    try {
      const hash = createHash("sha256");
      const offset = left > size ? 0 : left;
      if (offset > 0)
        for await (const chunk of createReadStream(path, { end: offset - 1 })) hash.update(chunk as Buffer);
      return new PartialBlock(directory, digest, { file, hash, offset });
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Number of bytes written so far. */
  get offset(): number {
    return this.#offset;
  }

  async append(chunk: Uint8Array): Promise<void> {
    let written = 0;
    while (written < chunk.byteLength) {
      const part = chunk.subarray(written);
      const { bytesWritten } = await this.#file.write(part, 0, part.byteLength, this.#offset);
      this.#hash.update(part.subarray(0, bytesWritten));
      this.#offset += bytesWritten;
      written += bytesWritten;
    }
  }

  /** Discards the data to start over. */
  async restart(): Promise<void> {
    await this.#file.truncate(0);
    this.#hash = createHash("sha256");
    this.#offset = 0;
  }

  /** Whether the data matches the digest. Finalises the hash: after `false`, only `restart` and `discard` are valid. */
  matches(): boolean {
    return this.#hash.digest("hex") === this.#digest;
  }

  /**
   * Syncs the block and renames it to its final name.
   * @returns the path
   */
  async publish(): Promise<string> {
    await this.#file.sync();
    await this.#file.close();
    const path = join(this.#directory, this.#digest);
    await rename(partialPath(this.#directory, this.#digest), path);
    await using directory = await open(this.#directory, "r");
    await directory.sync();
    return path;
  }

  /** Closes the file and keeps it for the next attempt. */
  async keep(): Promise<void> {
    await this.#file.close();
  }

  async discard(): Promise<void> {
    await this.#file.close();
    await unlink(partialPath(this.#directory, this.#digest));
  }
}

function partialPath(directory: string, digest: string): string {
  return join(directory, `${digest}.partial`);
}
