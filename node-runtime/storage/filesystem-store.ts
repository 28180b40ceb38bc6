/** A repository in a folder of the file system. */
import { randomBytes } from "node:crypto";
import type { Stats } from "node:fs";
import { constants, link, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { BackupError, type BackupErrorCode } from "../backup/errors.ts";
import type { Place, StoredObject } from "./object-store.ts";
import { Room } from "../backup/repository/room.ts";

/** What a file system refuses, in one sentence that says what to do. */
const known: Readonly<Record<string, readonly [BackupErrorCode, string]>> = {
  ENOSPC: ["backup-storage-full", "has no room left: free some, or shorten backup.retention"],
  EDQUOT: ["backup-storage-full", "is over its quota: raise it, or shorten backup.retention"],
  EFBIG: ["backup-storage-full", "takes no file this large: raise the limit of the file system or of the process"],
  EACCES: ["backup-permission", "may not be used by this user: give it to the user that the node runs as"],
  EPERM: ["backup-permission", "may not be used by this user: give it to the user that the node runs as"],
  EROFS: ["backup-permission", "is read-only: mount it writable, or name another backup.storage.path"],
  ENOTDIR: ["backup-config", "is not a folder: name another backup.storage.path"],
  ENAMETOOLONG: ["backup-config", "has too long a name: shorten backup.storage.path or backup.storage.prefix"],
};

/** @param place path of the repository @param deed what was being done, e.g. `writing full/x.data` */
export function folderError(place: string, deed: string, error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const [kind, advice] = known[code] ?? [
    "backup-storage-unavailable" as const,
    `failed (${code || String(error)}): check that it is mounted and its disk is sound`,
  ];
  return new BackupError(kind, `the backup folder ${place} ${advice} (${deed}${code ? `: ${code}` : ""})`, {
    cause: error,
  });
}

function codeOf(error: unknown): string | undefined {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : undefined;
}

/** Files that a writer left behind when it was killed are removed after this time. */
const leftoverMilliseconds = 24 * 3_600_000;
/** They are looked for no more often: that lists the folder, and a week of changes is 20,000 files or more. */
const tidyMilliseconds = 3_600_000;
const readBytes = 256 * 1024;
const folderMode = 0o700;
const fileMode = 0o600;

export class FolderPlace implements Place {
  readonly description: string;
  readonly #path: string;
  readonly #dataDirectory: string | undefined;
  /** When each folder was last looked through for leftovers. */
  readonly #tidiedAt = new Map<string, number>();

  /** @param dataDirectory of a node that needs room, too, where that is on the same disk */
  constructor(path: string, dataDirectory?: string) {
    this.#path = path;
    this.#dataDirectory = dataDirectory;
    this.description = path;
  }

  async prepare(create: boolean): Promise<boolean> {
    return this.#try("opening it", async () => {
      try {
        const found = await stat(this.#path);
        if (!found.isDirectory()) throw Object.assign(new Error("not a folder"), { code: "ENOTDIR" });
        return true;
      } catch (error) {
        if (codeOf(error) !== "ENOENT") throw error;
        if (create) await makeFolder(this.#path);
        return false;
      }
    });
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#try(`writing ${name}`, () =>
      this.#write(name, content, async (temporary, path) => {
        await rename(temporary, path);
      }),
    );
  }

  async putNew(name: string, content: Uint8Array): Promise<boolean> {
    return this.#try(`writing ${name}`, async () => {
      let stored = true;
      await this.#write(name, [content], async (temporary, path) => {
        try {
          await link(temporary, path);
        } catch (error) {
          if (codeOf(error) !== "EEXIST") throw error;
          stored = false;
        }
      });
      return stored;
    });
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    return this.#try(`reading ${name}`, async () => {
      return (await this.#stat(name)) === undefined ? undefined : this.#read(name);
    });
  }

  async list(folder: string): Promise<readonly StoredObject[]> {
    return this.#try(`listing ${folder}`, async () => {
      const objects: StoredObject[] = [];
      for (const file of await this.#files(folder)) {
        if (file.startsWith(".")) continue;
        const name = `${folder}/${file}`;
        const found = await this.#stat(name).catch(() => null);
        // It stays in the listing: without its record, a backup would count as unfinished and be deleted.
        if (found === null) objects.push({ name, sizeBytes: 0, tag: "", mayBeUnreadable: true });
        if (found?.isFile() !== true) continue;
        objects.push({ name, sizeBytes: found.size, tag: `${found.ino}-${found.mtimeMs}-${found.size}` });
      }
      return objects;
    });
  }

  async remove(name: string): Promise<void> {
    await this.#try(`removing ${name}`, () => rm(join(this.#path, name), { force: true }));
  }

  async endUnfinished(folder: string): Promise<void> {
    await this.#try(`tidying ${folder}`, async () => {
      const path = join(this.#path, folder);
      for (const name of await this.#files(folder)) {
        if (!/^\..*\.part$/.test(name)) continue;
        const part = join(path, name);
        const age = Date.now() - (await stat(part).catch(() => ({ mtimeMs: Date.now() }))).mtimeMs;
        if (age > leftoverMilliseconds) await rm(part, { force: true });
      }
    });
    this.#tidiedAt.set(folder, Date.now());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Writes it beside its place, to the disk, and then lets it be put there. */
  async #write(
    name: string,
    content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    publish: (temporary: string, path: string) => Promise<void>,
  ): Promise<void> {
    const path = join(this.#path, name);
    const folder = dirname(path);
    await makeFolder(folder);
    const sinceTidied = Math.abs(Date.now() - (this.#tidiedAt.get(dirname(name)) ?? 0));
    if (sinceTidied >= tidyMilliseconds) await this.endUnfinished(dirname(name));
    const temporary = join(folder, `.${basename(name)}.${randomBytes(6).toString("hex")}.part`);
    try {
      const file = await open(temporary, "wx", fileMode);
      try {
        const room = new Room(folder, this.#dataDirectory);
        for await (const block of content) {
          await room.take(block.length);
          await file.writeFile(block);
        }
        await file.sync();
      } finally {
        await file.close();
      }
      await publish(temporary, path);
    } finally {
      await rm(temporary, { force: true });
    }
    await syncFolder(folder);
  }

  async *#read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* readBlocks(join(this.#path, name));
    } catch (error) {
      throw folderError(this.#path, `reading ${name}`, error);
    }
  }

  async #files(folder: string): Promise<string[]> {
    try {
      return await readdir(join(this.#path, folder));
    } catch (error) {
      if (codeOf(error) === "ENOENT") return [];
      throw error;
    }
  }

  /** Undefined where it was removed meanwhile. */
  async #stat(name: string): Promise<Stats | undefined> {
    try {
      return await stat(join(this.#path, name));
    } catch (error) {
      if (codeOf(error) === "ENOENT") return undefined;
      throw error;
    }
  }

  async #try<Result>(deed: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      throw folderError(this.#path, deed, error);
    }
  }
}

/** Without streams: see cipher.ts. */
export async function* readBlocks(path: string): AsyncGenerator<Uint8Array> {
  const file = await open(path);
  try {
    for (;;) {
      const block = Buffer.allocUnsafe(readBytes);
      const { bytesRead } = await file.read(block, 0, readBytes);
      if (bytesRead === 0) return;
      yield block.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

/** With its parents. Node's own way says ENOENT where a file system is read-only. */
async function makeFolder(path: string): Promise<void> {
  const parent = dirname(path);
  if ((await makeOne(path)) || parent === path) return;
  await makeFolder(parent);
  await mkdir(path, { mode: folderMode }).catch(async (error: unknown) => {
    // Another node has just made it.
    if (codeOf(error) !== "EEXIST" || !(await stat(path)).isDirectory()) throw error;
  });
}

/** @returns false where its parent is missing */
async function makeOne(path: string): Promise<boolean> {
  try {
    await mkdir(path, { mode: folderMode });
    return true;
  } catch (error) {
    const code = codeOf(error);
    if (code === "ENOENT") return false;
    if (code === "EEXIST" && (await stat(path)).isDirectory()) return true;
    throw error;
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, constants.O_RDONLY);
  try {
    await folder.sync();
  } catch (error) {
    // Some network file systems have no such thing for folders.
    if (codeOf(error) !== "EINVAL") throw error;
  } finally {
    await folder.close();
  }
}
