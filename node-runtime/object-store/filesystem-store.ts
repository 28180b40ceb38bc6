/** An object store in a directory. */
import { randomBytes } from "node:crypto";
import type { Stats } from "node:fs";
import { link, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ignoreMissing, syncDirectories } from "../common/files.ts";
import type { FailureKind, ObjectStore, StoredObject, StoreOwner } from "./object-store.ts";

function knownErrors({ options, freeSpaceAdvice }: StoreOwner): Record<string, readonly [FailureKind, string]> {
  return {
    ENOSPC: ["storage-full", `is full: free disk space, or ${freeSpaceAdvice}`],
    EDQUOT: ["storage-full", `is over its quota: raise it, or ${freeSpaceAdvice}`],
    EFBIG: [
      "storage-full",
      "does not allow a file this large: raise the file size limit of the file system or the process",
    ],
    EACCES: ["permission", "is not accessible to this user: change its owner to the user that the node runs as"],
    EPERM: ["permission", "is not accessible to this user: change its owner to the user that the node runs as"],
    EROFS: ["permission", `is read-only: mount it writable, or set a different ${options}.path`],
    ENOTDIR: ["config", `is not a directory: set a different ${options}.path`],
    ENAMETOOLONG: ["config", `has a name that is too long: shorten ${options}.path or ${options}.prefix`],
  };
}

/**
 * Translates an error into one of the owner's, with advice.
 * @param action for example `writing full/x.data`
 */
export function filesystemError(owner: StoreOwner, path: string, action: string, error: unknown): Error {
  if (owner.failureKind(error) !== undefined) return error as Error;
  const code = errorCode(error) ?? "";
  const [kind, advice] = knownErrors(owner)[code] ?? [
    "storage-unavailable" as const,
    `failed (${code || String(error)}): check that it is mounted and that its disk is healthy`,
  ];
  const message = `the ${owner.name} directory ${path} ${advice} (${action}${code ? `: ${code}` : ""})`;
  return owner.createError(kind, message, { cause: error });
}

function errorCode(error: unknown): string | undefined {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : undefined;
}

/** The age at which the temporary file of a crashed writer is removed. */
const leftoverMilliseconds = 24 * 3_600_000;
/** The minimum interval between cleanups, which have to list a folder that may contain many files. */
const cleanupMilliseconds = 3_600_000;
const readBytes = 256 * 1024;
const folderMode = 0o700;
const fileMode = 0o600;

/** Returns a guard for one new file in a directory. `take` is called before each write, and throws to reject it. */
type SpaceGuard = (directory: string) => { take(bytes: number): Promise<void> };

export class FilesystemObjectStore implements ObjectStore {
  readonly owner: StoreOwner;
  readonly description: string;
  /** Each request to a hung mount blocks one of libuv's threads, which the node needs too. */
  readonly concurrency = 2;
  readonly #path: string;
  readonly #guardSpace: SpaceGuard | undefined;
  readonly #cleanedAt = new Map<string, number>();

  constructor(owner: StoreOwner, path: string, guardSpace?: SpaceGuard) {
    this.owner = owner;
    this.#path = path;
    this.#guardSpace = guardSpace;
    this.description = path;
  }

  async prepare(create: boolean): Promise<boolean> {
    return this.#try("opening it", async () => {
      try {
        const found = await stat(this.#path);
        if (!found.isDirectory()) throw Object.assign(new Error("not a directory"), { code: "ENOTDIR" });
        return true;
      } catch (error) {
        if (errorCode(error) !== "ENOENT") throw error;
        if (create) await createDirectories(this.#path);
        return false;
      }
    });
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#try(`writing ${name}`, () => this.#write(name, content, rename));
  }

  async putIfAbsent(name: string, content: Uint8Array): Promise<boolean> {
    return this.#try(`writing ${name}`, async () => {
      let stored = true;
      await this.#write(name, [content], async (temporary, path) => {
        try {
          await link(temporary, path);
        } catch (error) {
          if (errorCode(error) !== "EEXIST") throw error;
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

  async list(folder: string, onProgress?: () => void): Promise<readonly StoredObject[]> {
    return this.#try(`listing ${folder}`, async () => {
      const objects: StoredObject[] = [];
      for (const file of await this.#files(folder)) {
        onProgress?.();
        if (file.startsWith(".")) continue;
        const name = `${folder}/${file}`;
        const found = await this.#stat(name).catch(() => null);
        // It stays in the listing, because the caller must not mistake an unreadable object for a missing one.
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

  async abortUploads(folder: string, namePrefix: string): Promise<void> {
    await this.#try(`cleaning up ${folder}`, async () => {
      const path = join(this.#path, folder);
      for (const name of await this.#files(folder)) {
        if (!name.startsWith(`.${namePrefix}`) || !name.endsWith(".part")) continue;
        const part = join(path, name);
        const age = Date.now() - (await stat(part).catch(() => ({ mtimeMs: Date.now() }))).mtimeMs;
        if (age > leftoverMilliseconds) await rm(part, { force: true });
      }
    });
    this.#cleanedAt.set(folder, Date.now());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Writes and syncs a temporary file, which `publish` then gives its final name. */
  async #write(
    name: string,
    content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    publish: (temporary: string, path: string) => Promise<void>,
  ): Promise<void> {
    const path = join(this.#path, name);
    const folder = dirname(path);
    await createDirectories(folder);
    const sinceCleanup = Math.abs(Date.now() - (this.#cleanedAt.get(dirname(name)) ?? 0));
    if (sinceCleanup >= cleanupMilliseconds) await this.abortUploads(dirname(name), "");
    const temporary = join(folder, `.${basename(name)}.${randomBytes(6).toString("hex")}.part`);
    try {
      const file = await open(temporary, "wx", fileMode);
      try {
        const guard = this.#guardSpace?.(folder);
        for await (const block of content) {
          await guard?.take(block.length);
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
    await syncDirectories([folder]).catch((error: unknown) => {
      // Some network file systems cannot sync directories.
      if (errorCode(error) !== "EINVAL") throw error;
    });
  }

  async *#read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* readBlocks(join(this.#path, name));
    } catch (error) {
      throw filesystemError(this.owner, this.#path, `reading ${name}`, error);
    }
  }

  async #files(folder: string): Promise<string[]> {
    return (await readdir(join(this.#path, folder)).catch(ignoreMissing)) ?? [];
  }

  /** Undefined if the file does not exist. */
  #stat(name: string): Promise<Stats | undefined> {
    return stat(join(this.#path, name)).catch(ignoreMissing);
  }

  async #try<Result>(action: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      throw filesystemError(this.owner, this.#path, action, error);
    }
  }
}

/** Avoids streams, because using `pipeline` slows down every later HTTP request of the process. */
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

/** A recursive `mkdir` would report ENOENT instead of EROFS on a read-only file system. */
async function createDirectories(path: string): Promise<void> {
  try {
    await createDirectory(path);
  } catch (error) {
    if (errorCode(error) !== "ENOENT" || dirname(path) === path) throw error;
    await createDirectories(dirname(path));
    await createDirectory(path);
  }
}

/** Succeeds if the directory exists, because another node may have just created it. */
async function createDirectory(path: string): Promise<void> {
  await mkdir(path, { mode: folderMode }).catch(async (error: unknown) => {
    if (errorCode(error) !== "EEXIST" || !(await stat(path)).isDirectory()) throw error;
  });
}
