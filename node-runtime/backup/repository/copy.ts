/**
 * Copies backups to an additional location. Objects are copied as they are stored, so the copy has the repository's key,
 * nothing is encrypted twice, and two nodes that copy the same backup write the same bytes.
 */
import { forEachConcurrently } from "../../common/concurrently.ts";
import type { BackupError } from "../errors.ts";
import type { BackupRecord } from "../types.ts";
import { copyBlob, singleChunk, verifyStored } from "./content.ts";
import { datasetFolder, ignoreUnreadable, readManifest } from "./datasets.ts";
import type { RepositoryContext } from "./location.ts";
import { encodeRecord, objectNames } from "./record.ts";
import { uncountedUntil } from "./retention.ts";
import { inTimelineOrder, isFull } from "./timelines.ts";

interface CopyRequest {
  readonly from: RepositoryContext;
  readonly to: RepositoryContext;
  /** The backups that the copy should have, in timeline order. */
  readonly wanted: readonly BackupRecord[];
  /** The usable backups that it has, in timeline order. */
  readonly present: readonly BackupRecord[];
  /** The cluster's timeline, and the generation that makes it the newest one in the copy. */
  readonly current: Pick<BackupRecord, "timeline" | "generation">;
  readonly schedule: string;
  /** The backups that are known to be corrupted, by id. They are skipped, and newly found ones are added. */
  readonly corrupted: Map<string, BackupError>;
  readonly signal: AbortSignal;
}

/**
 * Copies the missing backups, oldest first, so that the copy can be restored at any moment.
 * @returns the records as they are stored in the copy
 * @throws BackupError if a location fails
 */
export async function copyBackups(request: CopyRequest): Promise<BackupRecord[]> {
  const { from, to, wanted, present, schedule, corrupted, signal } = request;
  const stored = [...present];
  const ids = new Set(present.map(({ id }) => id));
  const generations = assignGenerations(request);
  const newestFull = wanted.findLast(isFull);
  const datasets = new DatasetCopier(request);
  for (const original of wanted) {
    const { id, timeline } = original;
    if (ids.has(id) || corrupted.has(id) || !(isFull(original) || continuesChain(original, stored))) continue;
    signal.throwIfAborted();
    const names = objectNames(id);
    try {
      await datasets.copy(original, original === newestFull);
      await copyBlob(from.objectStore, to.objectStore, id, { ...original, name: names.content });
    } catch (error) {
      ignoreUnreadable(error);
      corrupted.set(id, error as BackupError);
      continue;
    }
    const record = withAge({ ...original, generation: generations.get(timeline) ?? 1 }, stored, schedule);
    await to.objectStore.put(names.record, to.cipher.encrypt(singleChunk(encodeRecord(record))));
    stored.push(record);
  }
  return stored.slice(present.length);
}

/** A delta after a gap is useless, and it would make a restore of `latest` fail. */
function continuesChain(
  { timeline, fromRevision, toRevision }: BackupRecord,
  stored: readonly BackupRecord[],
): boolean {
  const precedes = (other: BackupRecord): boolean =>
    other.timeline === timeline && other.toRevision >= fromRevision - 1 && other.toRevision <= toRevision;
  return stored.findLast(precedes) !== undefined;
}

/** Generations order the timelines of one location. A new primary location starts at 1, but the copy may have older timelines. */
function assignGenerations({ wanted, present, current }: CopyRequest): Map<string, number> {
  const generations = new Map(present.map(({ timeline, generation }) => [timeline, generation]));
  generations.set(current.timeline, current.generation);
  for (const { timeline, generation, ancestors } of wanted) {
    const afterAncestors = ancestors.map((ancestor) => (generations.get(ancestor) ?? 0) + 1);
    generations.set(timeline, Math.max(generation, generations.get(timeline) ?? 0, ...afterAncestors));
  }
  return generations;
}

/** Backups age per location (see retention.ts): neither an outage of the copy nor a new primary location may expire them. */
function withAge(record: BackupRecord, stored: readonly BackupRecord[], schedule: string): BackupRecord {
  if (!isFull(record)) return record;
  const fulls = inTimelineOrder([...stored.filter(isFull), record]);
  const previous = fulls[fulls.indexOf(record) - 1];
  return { ...record, uncountedMilliseconds: uncountedUntil(record.toTime, previous, schedule) };
}

/** Copies the files of datasets, which many backups share. */
class DatasetCopier {
  readonly #request: CopyRequest;
  /** The manifests whose files are all in the copy. */
  readonly #complete: Set<string | undefined>;
  #sizes: Map<string, number> | undefined;

  constructor(request: CopyRequest) {
    this.#request = request;
    this.#complete = new Set(request.present.map(({ datasets }) => datasets?.manifest.name));
  }

  /** @param verify whether to read back the files that the copy already has, and replace corrupted ones */
  async copy(record: BackupRecord, verify: boolean): Promise<void> {
    const { from, to, signal } = this.#request;
    const manifest = record.datasets?.manifest;
    if (manifest === undefined || (this.#complete.has(manifest.name) && !verify)) return;
    this.#sizes ??= new Map((await to.objectStore.list(datasetFolder)).map(({ name, sizeBytes }) => [name, sizeBytes]));
    const sizes = this.#sizes;
    const limit = Math.min(from.objectStore.concurrency, to.objectStore.concurrency);
    await forEachConcurrently([...(await readManifest(from, record)), manifest], limit, async (blob) => {
      signal.throwIfAborted();
      const isListed = sizes.get(blob.name) === blob.sizeBytes;
      if (isListed && (!verify || (await verifyStored(to, blob.name, blob).then(() => true, ignoreUnreadable)))) return;
      await copyBlob(from.objectStore, to.objectStore, record.id, blob);
      sizes.set(blob.name, blob.sizeBytes);
    });
    this.#complete.add(manifest.name);
  }
}
