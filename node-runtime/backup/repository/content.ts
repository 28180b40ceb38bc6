/** Writes and reads the content of one backup, with its digests. */
import { createHash, type Hash } from "node:crypto";
import type { ObjectStore } from "../../object-store/object-store.ts";
import { BackupError } from "../errors.ts";
import type { BackupRecord, StoredBlob } from "../types.ts";
import { gunzip, gzip } from "./cipher.ts";
import { toLines } from "./lines.ts";
import type { RepositoryContext } from "./location.ts";
import { spooled } from "./spool.ts";
import { objectNames } from "./record.ts";

type StoredDigest = Pick<BackupRecord, "sizeBytes" | "storedDigest">;

/**
 * Stores blocks of lines. Errors from `blocks` are rethrown unchanged.
 * @throws BackupError if the object store rejects the write
 */
export async function writeContent(
  { objectStore, cipher, spool }: RepositoryContext,
  name: string,
  blocks: AsyncGenerator<Uint8Array>,
): Promise<StoredDigest> {
  const failure: { error?: unknown } = {};
  const meter = new Meter();
  const plain = captureError(blocks, failure);
  try {
    const content = cipher.encrypt(gzip(plain));
    await objectStore.put(name, meter.pass(spool === undefined ? content : spooled(content, spool)));
  } catch (error) {
    throw "error" in failure ? failure.error : error;
  }
  return { sizeBytes: meter.bytes, storedDigest: meter.digest() };
}

/**
 * Reads the object back, because a backup counts only if it is readable.
 * @throws BackupError backup-damaged, object store errors
 */
export async function verifyStored(
  { objectStore }: Pick<RepositoryContext, "objectStore">,
  name: string,
  expected: StoredDigest,
): Promise<void> {
  const meter = new Meter();
  const stored = await objectStore.get(name);
  for await (const block of stored ?? []) meter.add(block);
  if (meter.bytes === expected.sizeBytes && meter.digest() === expected.storedDigest) return;
  throw new BackupError(
    "backup-damaged",
    `${objectStore.description} did not return the data that was written to ${name} (wrote ${expected.sizeBytes} bytes, read ${meter.bytes}): check whether the storage modifies files`,
  );
}

/**
 * Copies an object as it is stored, and reads it back. An object that does not match its digest is not stored.
 * @param id the backup that the object belongs to
 * @throws BackupError backup-damaged, object store errors
 */
export async function copyBlob(from: ObjectStore, to: ObjectStore, id: string, blob: StoredBlob): Promise<void> {
  const stored = await from.get(blob.name);
  const corrupted = (problem: string): BackupError =>
    new BackupError("backup-damaged", `backup ${id} was not copied: ${blob.name} in ${from.description} ${problem}`);
  if (stored === undefined) throw corrupted("is missing");
  async function* verified(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const meter = new Meter();
    yield* meter.pass(blocks);
    if (meter.digest() !== blob.storedDigest) throw corrupted("does not match its checksum");
  }
  await to.put(blob.name, verified(stored));
  await verifyStored({ objectStore: to }, blob.name, blob);
}

/** Captures errors from the source itself, as distinct from those that a stopping reader throws into it. */
async function* captureError(
  blocks: AsyncGenerator<Uint8Array>,
  failure: { error?: unknown },
): AsyncGenerator<Uint8Array> {
  try {
    for (;;) {
      const next = await blocks.next().catch((error: unknown) => {
        failure.error = error;
        throw error;
      });
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await blocks.return(undefined);
  }
}

/**
 * Yields the lines of a backup and feeds their bytes to `digest`. Verifies the object against the record at the end.
 * @throws BackupError during iteration: backup-damaged, object store errors
 */
export async function* readContent(
  source: RepositoryContext,
  record: BackupRecord,
  digest?: Hash,
): AsyncGenerator<readonly string[]> {
  const blob = { ...record, name: objectNames(record.id).content };
  try {
    yield* toLines(readBlob(source, record.id, "its content", blob), digest);
  } catch (error) {
    throw asCorruption(record.id, "its content", error);
  }
}

/**
 * Yields the decrypted content of an object of backup `id`. It is verified only once it has been read to the end.
 * @param subject the object's name in messages
 * @throws BackupError during iteration
 */
export async function* readBlob(
  { objectStore, cipher }: RepositoryContext,
  id: string,
  subject: string,
  blob: StoredBlob,
): AsyncGenerator<Uint8Array> {
  const stored = await objectStore.get(blob.name);
  if (stored === undefined) throw corruptionError(id, `${subject} is missing`);
  const meter = new Meter();
  const blocks = meter.pass(stored);
  try {
    yield* gunzip(cipher.decrypt(blocks));
  } catch (error) {
    throw asCorruption(id, subject, error);
  } finally {
    // age leaves its source open when it rejects the content. Not awaited, because a read may still be pending.
    blocks.return(undefined).catch(() => undefined);
  }
  if (!meter.ended || meter.bytes !== blob.sizeBytes) {
    throw corruptionError(id, `${subject} does not have the expected size of ${blob.sizeBytes} bytes`);
  }
  if (meter.digest() !== blob.storedDigest) throw corruptionError(id, `${subject} does not match the stored checksum`);
}

function asCorruption(id: string, subject: string, error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  return corruptionError(id, `${subject} was modified or truncated (${firstLine(error)})`, error);
}

/** @param reason a clause without final punctuation */
export function corruptionError(id: string, reason: string, cause?: unknown): BackupError {
  return new BackupError(
    "backup-damaged",
    `backup ${id} is corrupted: ${reason}. Restore a different backup, and check whether the storage modifies files`,
    { cause },
  );
}

function firstLine(error: unknown): string {
  return error instanceof Error ? (error.message.split("\n", 1)[0] ?? "") : String(error);
}

/** Measures the size and the digest of a stream. */
export class Meter {
  readonly #hash = createHash("sha256");
  bytes = 0;
  /** Whether the stream was read to the end. */
  ended = false;

  add(block: Uint8Array): void {
    this.#hash.update(block);
    this.bytes += block.length;
  }

  async *pass(blocks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const block of blocks) {
      this.add(block);
      yield block;
    }
    this.ended = true;
  }

  /** Returns the hex SHA-256. Call it once, at the end. */
  digest(): string {
    return this.#hash.digest("hex");
  }
}

/**
 * Reads the stream into one buffer.
 * @throws RangeError if it exceeds the limit
 */
export async function readAll(blocks: AsyncIterable<Uint8Array>, limit: number): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const block of blocks) {
    bytes += block.length;
    if (bytes > limit) throw new RangeError(`it is larger than ${limit} bytes`);
    parts.push(block);
  }
  return Buffer.concat(parts);
}

export async function* singleChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}
