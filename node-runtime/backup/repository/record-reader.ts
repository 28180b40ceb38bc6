/**
 * Reads the records at a location. It is separate from record.ts, which a node needs at startup, so that the encryption code
 * is loaded only if backups are used.
 */
import { forEachConcurrently } from "../../common/concurrently.ts";
import type { ObjectStore, StoredObject } from "../../object-store/object-store.ts";
import { BackupError, type BackupErrorCode } from "../errors.ts";
import type { BackupListing, BackupProblem, BackupRecord } from "../types.ts";
import { isEncrypted, noCipher } from "./cipher.ts";
import { readAll, singleChunk } from "./content.ts";
import type { RepositoryContext } from "./location.ts";
import { decodeRecord, maxRecordBytes, objectNames, parseRecordId } from "./record.ts";

const readConcurrency = 16;

type ReadResult = BackupRecord | BackupProblem;

/** Reads and caches records, which are immutable. */
export class RecordReader {
  readonly #source: RepositoryContext;
  readonly #cache = new Map<string, { readonly tag: string; readonly found: ReadResult }>();

  constructor(source: RepositoryContext) {
    this.#source = source;
  }

  /**
   * Oldest first.
   * @throws BackupError if listing fails
   */
  async list(): Promise<BackupListing> {
    const objects = new Map<string, StoredObject>();
    for (const folder of ["full", "delta"]) {
      for (const object of await this.#source.objectStore.list(folder)) objects.set(object.name, object);
    }
    const ids = [...new Set([...objects.keys()].map(toBackupId))].sort();
    const found: ReadResult[] = [];
    await forEachConcurrently(ids, readConcurrency, async (id) => {
      const result = await this.#readOrReport(id, objects);
      if (result !== undefined) found.push(result);
    });
    for (const name of this.#cache.keys()) if (!objects.has(name)) this.#cache.delete(name);
    const backups = found.filter((one) => "kind" in one);
    const problems = found.filter((one) => "reason" in one);
    return { backups: backups.sort(byAge), problems };
  }

  /** Reports a read error as a problem of this backup only. It is not cached, because the object may become readable. */
  async #readOrReport(id: string, objects: ReadonlyMap<string, StoredObject>): Promise<ReadResult | undefined> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#read(id, objects);
      } catch (error) {
        if (!(error instanceof BackupError)) throw error;
        const archived = error.code === "backup-archived";
        if (!archived) await requireReadableStorage(this.#source.objectStore);
        // The second attempt covers an outage that ended just before the storage was probed.
        if (archived || attempt === 2) return problem(id, `backup ${id} cannot be read: ${error.message}`, error.code);
      }
    }
  }

  /** Returns undefined if the backup was removed in the meantime. */
  async #read(id: string, objects: ReadonlyMap<string, StoredObject>): Promise<ReadResult | undefined> {
    if (parseRecordId(id) === undefined) return problem(id, `${id} is not a backup: delete it, or move it elsewhere`);
    const names = objectNames(id);
    const record = objects.get(names.record);
    const content = objects.get(names.content);
    if (record === undefined) {
      return problem(
        id,
        `backup ${id} has no record and cannot be used: it is still being written, it was not finished, or its record was deleted`,
        "backup-unfinished",
      );
    }
    const cached = this.#cache.get(record.name);
    const found = cached?.tag === record.tag ? cached.found : await this.#readRecord(id, record.name);
    if (found === undefined) return undefined;
    this.#cache.set(record.name, { tag: record.tag, found });
    if ("reason" in found) return found;
    if (content === undefined)
      return problem(id, `backup ${id} is corrupted and cannot be used: its content is missing`);
    if (content.mayBeUnreadable === true) await readFirstBlock(this.#source.objectStore, content.name);
    if (content.sizeBytes !== found.sizeBytes) {
      const sizes = `its content has ${content.sizeBytes} bytes instead of ${found.sizeBytes}`;
      return problem(id, `backup ${id} is corrupted and cannot be used: ${sizes}`);
    }
    return found;
  }

  async #readRecord(id: string, name: string): Promise<ReadResult | undefined> {
    const { objectStore, cipher } = this.#source;
    const stored = await objectStore.get(name);
    if (stored === undefined) return undefined;
    try {
      const bytes = await readAll(stored, maxRecordBytes);
      checkEncryption(id, bytes, cipher !== noCipher);
      return decodeRecord(id, await readAll(cipher.decrypt(singleChunk(bytes)), maxRecordBytes));
    } catch (error) {
      if (error instanceof BackupError) {
        // An object store failure does not mean that the backup is bad, so it is rethrown.
        if (error.code === "backup-damaged" || error.code === "backup-from-future" || error.code === "backup-config") {
          return { id, code: error.code, reason: error.message };
        }
        throw error;
      }
      return problem(
        id,
        `the record of backup ${id} is corrupted, so the backup cannot be used: the record was modified, truncated or encrypted with a different key`,
      );
    }
  }
}

/**
 * Distinguishes an outage from one bad object by reading a different object. "Not found" is a valid response.
 * @throws BackupError
 */
async function requireReadableStorage(store: ObjectStore): Promise<void> {
  await readFirstBlock(store, "key").catch((error: unknown) => {
    if (!(error instanceof BackupError && error.code === "backup-archived")) throw error;
  });
}

async function readFirstBlock(store: ObjectStore, name: string): Promise<void> {
  const blocks = (await store.get(name))?.[Symbol.asyncIterator]();
  await blocks?.next();
  await blocks?.return?.();
}

function checkEncryption(id: string, bytes: Uint8Array, expected: boolean): void {
  if (!expected && isEncrypted(bytes)) {
    throw new BackupError(
      "backup-config",
      `backup ${id} is encrypted: set backup.storage.encryption to true, and set backup.storage.password_file`,
    );
  }
  // Otherwise anyone with write access to the location could plant a backup that gets restored.
  if (expected && bytes[0] === openBrace) {
    throw new BackupError(
      "backup-config",
      `backup ${id} is not encrypted, so its origin cannot be verified: set backup.storage.encryption to false to use it anyway`,
    );
  }
}

const openBrace = 0x7b;

/** `full/x.data` and `full/x.json` belong to x. */
function toBackupId(name: string): string {
  return name.slice(name.indexOf("/") + 1).replace(/\.(data|json)$/, "");
}

function problem(id: string, reason: string, code: BackupErrorCode = "backup-damaged"): BackupProblem {
  return { id, code, reason };
}

function byAge(one: BackupRecord, other: BackupRecord): number {
  return Number(one.toTime) - Number(other.toTime) || one.toRevision - other.toRevision || (one.id < other.id ? -1 : 1);
}
