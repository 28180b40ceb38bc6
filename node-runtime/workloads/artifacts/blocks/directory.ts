/** Block files in a directory. It does not verify them. */
import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, rmdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ignoreMissing, replaceFile, syncDirectories } from "../../../common/files.ts";
import { type BlockRef, folderOf, idPattern, markerName, pathOf } from "./block.ts";
import { allocate } from "./pool.ts";

/** The store may share the disk, and must not run out of space because of blocks. */
const reserve = { share: 0.05, maxBytes: 1024 ** 3 };

export class BlockDirectory {
  readonly root: string;
  readonly #temporary: string;
  #prepared: Promise<void> | undefined;

  constructor(root: string) {
    this.root = root;
    this.#temporary = join(root, ".tmp");
  }

  /** Creates the directory, and deletes the partial files of a crashed process. Idempotent. */
  prepare(): Promise<void> {
    return (this.#prepared ??= this.#prepareOnce());
  }

  async #prepareOnce(): Promise<void> {
    await rm(this.#temporary, { recursive: true, force: true });
    await mkdir(this.#temporary, { recursive: true, mode: 0o750 });
    await syncDirectories([dirname(this.root), dirname(dirname(this.root))]);
  }

  /** Undefined if the file does not exist. */
  read(block: BlockRef): Promise<Buffer | undefined> {
    return readUpTo(join(this.root, pathOf(block)), block.size).catch(ignoreMissing);
  }

  /**
   * The file appears atomically.
   * @param durable whether it must survive a power loss
   */
  async write(block: BlockRef, bytes: Buffer, durable: boolean): Promise<void> {
    // Other members send blocks while this one is still starting, and the cleanup must not run during a write.
    await this.prepare();
    const temporary = join(this.#temporary, randomBytes(12).toString("hex"));
    const folder = join(this.root, folderOf(block.id));
    try {
      await using file = await open(temporary, "wx", 0o640).catch(async (error: unknown) => {
        ignoreMissing(error);
        await mkdir(this.#temporary, { recursive: true, mode: 0o750 });
        return open(temporary, "wx", 0o640);
      });
      for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
      if (durable) await file.datasync();
      await mkdir(folder, { recursive: true, mode: 0o750 });
      await rename(temporary, join(folder, block.hash));
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => undefined);
      throw error;
    }
    if (durable) await syncDirectories([folder, dirname(folder), this.root]);
  }

  /** Returns the hashes of a blob's files. */
  async list(id: string): Promise<Set<string>> {
    return new Set(await readdir(join(this.root, folderOf(id))).catch(ignoreMissing));
  }

  /** Whether a file of the block's size exists. */
  async has(block: BlockRef): Promise<boolean> {
    return (await stat(join(this.root, pathOf(block))).catch(ignoreMissing))?.size === block.size;
  }

  /** Yields the IDs of the blobs whose folders have not changed since a time. */
  async *listBlobs(unchangedSince: number): AsyncGenerator<string, void> {
    for (const parent of await readdir(this.root)) {
      for (const id of /^[0-9a-f]{2}$/.test(parent) ? await readdir(join(this.root, parent)) : []) {
        const folder = idPattern.test(id) ? await stat(join(this.root, parent, id)).catch(ignoreMissing) : undefined;
        if (folder !== undefined && folder.mtimeMs <= unchangedSince) yield id;
      }
    }
  }

  readMarker(): Promise<string | undefined> {
    return readFile(join(this.root, markerName), "utf8").catch(ignoreMissing);
  }

  async writeMarker(text: string): Promise<void> {
    await this.prepare();
    await replaceFile(join(this.root, markerName), text, 0o640);
  }

  /** @param path as from `pathOf` */
  async removeFile(path: string): Promise<void> {
    await rm(join(this.root, path), { force: true });
    await rmdir(dirname(join(this.root, path))).catch(() => undefined);
  }

  /** See `BlockStorage.remove`. */
  async removeBlob(id: string, onDeleted: (bytes: number) => void): Promise<void> {
    const folder = join(this.root, folderOf(id));
    for (const name of await this.list(id)) {
      try {
        const { size } = await stat(join(folder, name));
        await rm(join(folder, name));
        onDeleted(size);
      } catch {
        // If the file is still there, removing the folder reports the error.
      }
    }
    await rm(folder, { recursive: true, force: true });
  }

  /** @returns the size of the filesystem, and the bytes that blocks may still use */
  async measure(): Promise<{ size: number; free: number }> {
    const { bsize, blocks, bavail } = await statfs(this.root).catch(() => statfs(dirname(this.root)));
    const size = blocks * bsize;
    return { size, free: Math.max(0, Math.floor(bavail * bsize - Math.min(reserve.maxBytes, reserve.share * size))) };
  }
}

/** Reads one byte more than expected if there is one, so that verification notices a file that has grown. */
export async function readUpTo(path: string, size: number): Promise<Buffer> {
  await using file = await open(path);
  const bytes = allocate(size + 1);
  let length = 0;
  while (length < size) {
    const { bytesRead } = await file.read(bytes, length, bytes.length - length, length);
    if (bytesRead === 0) break;
    length += bytesRead;
  }
  return bytes.subarray(0, length);
}
