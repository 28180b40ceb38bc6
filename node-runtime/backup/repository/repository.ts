/** A backup repository on an object store: full backups, deltas and their records. */
import type {
  BackupInProgress,
  BackupListing,
  BackupRecord,
  BackupWriter,
  DeltaContent,
  FullBackupLinks,
  LocationOwner,
  RestoredState,
  RestorePoint,
  RestoreRequest,
  StateImage,
  StateOwner,
  StoredCoverage,
} from "../types.ts";
import { Meter, readAll, singleChunk, verifyStored, writeContent } from "./content.ts";
import { datasetFolder, DatasetWriter, removeUnusedFiles, restoreDatasets } from "./datasets.ts";
import { encodeEntry, toBlocks } from "./lines.ts";
import { readCoverage, readOwner, writeCoverage, writeOwner } from "./markers.ts";
import type { DatasetDirectories, RepositoryContext } from "./location.ts";
import { readChanges, readRestorePoint } from "./point-reader.ts";
import { RecordReader } from "./record-reader.ts";
import { encodeRecord, maxRecordBytes, newRecordId, objectNames } from "./record.ts";
import { findRestorePoint } from "./restore-point.ts";
import { StateDigest } from "./state-digest.ts";
import { inTimelineOrder } from "./timelines.ts";

type Position = FullBackupLinks &
  Pick<BackupRecord, "fromRevision" | "toRevision" | "fromTime" | "toTime" | "recordedAt">;

const unlinked: FullBackupLinks = { parent: null, uncountedMilliseconds: 0 };

/** Every method can throw BackupError. */
export class BackupRepository {
  /** Display name of the location, without secrets: `/mnt/backups/orders`, `s3://bucket/orders`. */
  readonly location: string;
  /** The object store and the key, for copying objects as they are stored. */
  readonly context: RepositoryContext;
  readonly #records: RecordReader;
  readonly #now: () => number;
  readonly #datasets: DatasetWriter | undefined;
  readonly #inProgress = new Set<BackupInProgress>();
  /** For each running listing, the IDs of the backups that were being written at any time during it. */
  readonly #listings = new Set<Set<string>>();

  constructor(source: RepositoryContext, now: () => number = Date.now, datasets?: DatasetDirectories) {
    this.location = source.objectStore.description;
    this.context = source;
    this.#records = new RecordReader(source);
    this.#now = now;
    if (datasets !== undefined && datasets.names.length > 0) {
      this.#datasets = new DatasetWriter(source, datasets, () => this.list());
    }
  }

  /** Stores a full backup; it is listed once it is complete. */
  async writeFull(image: Omit<StateImage, "close">, writer: BackupWriter, links = unlinked): Promise<BackupRecord> {
    const digest = new StateDigest();
    const { revision, at, began = at } = image;
    const position = { fromRevision: revision, toRevision: revision, fromTime: began, toTime: began, recordedAt: at };
    return this.#write("full", { ...position, ...links }, writer, toBlocks(entryLines(image, digest)), () => ({
      items: digest.items,
      digest: digest.finish(),
    }));
  }

  /** Stores changes of consecutive revisions (those without a change may be left out). */
  async writeDelta(content: DeltaContent, writer: BackupWriter): Promise<BackupRecord> {
    checkRevisions(content);
    const { changes, ...position } = content;
    const meter = new Meter();
    const blocks = meter.pass(changes.flatMap((batch) => batch.blocks));
    return this.#write("delta", { ...position, uncountedMilliseconds: 0 }, writer, blocks, () => ({
      items: changes.reduce((sum, { count }) => sum + count, 0),
      digest: meter.digest(),
    }));
  }

  /** Records that nothing has changed, replacing the previous marker. */
  markCovered(coverage: StoredCoverage): Promise<void> {
    return writeCoverage(this.context, coverage);
  }

  /** Returns undefined if no cluster of that name has claimed the location. */
  getOwner(owner: StateOwner): Promise<LocationOwner | undefined> {
    return readOwner(this.context, owner);
  }

  /** Claims the location for `owner`, replacing its previous claim. */
  markOwner(owner: LocationOwner): Promise<void> {
    return writeOwner(this.context, owner);
  }

  /** Aborts uploads left behind by killed nodes. Only the backup node may call it. */
  async abortUnfinished(): Promise<void> {
    const folders = ["full", "delta", ...(this.#datasets === undefined ? [] : [datasetFolder])];
    for (const folder of folders) await this.context.objectStore.abortUploads(folder, `${folder}-`);
  }

  /** Whether the backup exists. */
  async has(id: string): Promise<boolean> {
    const record = await this.context.objectStore.get(objectNames(id).record);
    if (record !== undefined) await readAll(record, maxRecordBytes);
    return record !== undefined;
  }

  /** The backups that this instance is writing. {@link list} omits them. */
  get inProgress(): readonly BackupInProgress[] {
    return [...this.#inProgress];
  }

  /** Lists backups by generation and revision. Incomplete or unreadable backups are returned as problems. */
  async list(): Promise<BackupListing> {
    const written = new Set(this.inProgress.map(({ id }) => id));
    this.#listings.add(written);
    const { backups, problems } = await this.#records.list().finally(() => this.#listings.delete(written));
    // A running backup has no record yet. Retention would remove it as unfinished if it takes long enough.
    return { backups: inTimelineOrder(backups), problems: problems.filter(({ id }) => !written.has(id)) };
  }

  /** @throws BackupError if, for example, the backup does not exist, none covers the time, or the changes have a gap */
  async find(request: RestoreRequest): Promise<RestorePoint> {
    return findRestorePoint(await this.list(), request, {
      now: new Date(this.#now()),
      readChanges: (delta) => readChanges(this.context, delta),
      readCoverage: (timeline) => readCoverage(this.context, timeline),
    });
  }

  /**
   * @param scratchDirectory takes the changes that do not fit into memory; the caller removes it after a failure
   * @throws errors of the file system too
   */
  open(point: RestorePoint, scratchDirectory?: string): Promise<RestoredState> {
    return readRestorePoint(this.context, point, scratchDirectory);
  }

  /**
   * Writes and verifies the datasets of a restore point in new directories.
   * @throws errors of the file system too
   */
  restoreDatasets(point: RestorePoint, locate: (dataset: string) => string, signal?: AbortSignal): Promise<void> {
    return restoreDatasets(this.context, point, locate, signal);
  }

  /** Removes the files of the writer's timeline and its ancestors that no backup needs any more. */
  async removeUnusedFiles({ timeline, ancestors, now }: BackupWriter): Promise<void> {
    const datasets = this.#datasets;
    if (datasets === undefined) return;
    const options = { timelines: [timeline, ...ancestors], inUse: () => datasets.objectsInUse, now: now() };
    await removeUnusedFiles(this.context, await this.list(), options);
  }

  /** Removes backups, including those listed as problems. Missing backups are ignored. */
  async remove(ids: readonly string[]): Promise<void> {
    const { objectStore } = this.context;
    for (const id of ids) {
      const { record, content } = objectNames(id);
      // Remove the record first, so that a partially removed backup no longer counts as a backup.
      await objectStore.remove(record);
      await objectStore.remove(content);
    }
  }

  close(): Promise<void> {
    this.#datasets?.close();
    return this.context.objectStore.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #track(backup: BackupInProgress): Disposable {
    this.#inProgress.add(backup);
    for (const written of this.#listings) written.add(backup.id);
    return { [Symbol.dispose]: () => this.#inProgress.delete(backup) };
  }

  async #write(
    kind: BackupRecord["kind"],
    position: Position,
    { cluster, system, timeline, generation, ancestors, nodeId, version, now, getRestoreTarget }: BackupWriter,
    blocks: AsyncGenerator<Uint8Array>,
    summary: () => Pick<BackupRecord, "items" | "digest">,
  ): Promise<BackupRecord> {
    const began = now();
    const id = newRecordId({ kind, ...position });
    const names = objectNames(id);
    const { objectStore, cipher, spool } = this.context;
    // Deltas are already in memory and need no spool.
    const source = { objectStore, cipher, spool: kind === "full" ? spool : undefined };
    // Files are listed now and uploaded later, because the revision of a full backup may be compacted meanwhile.
    const files = (await this.#datasets?.scan()) ?? [];
    const progress = { id, kind, since: new Date(began), files: 0, totalFiles: files.length };
    using cleanup = new DisposableStack();
    cleanup.use(this.#track(progress));
    const stored = await writeContent(source, names.content, blocks);
    try {
      await verifyStored(this.context, names.content, stored);
      if (kind === "full") await this.context.restoreKey?.();
      const onFile = (): void => {
        progress.files += 1;
      };
      const datasets = await this.#datasets?.store(files, { timeline, verify: kind === "full", now, onFile });
      const tookMilliseconds = Math.max(0, now() - began);
      const owner = { cluster, system, timeline, generation, ancestors, nodeId, version };
      const restoreTarget = getRestoreTarget?.();
      const record: BackupRecord = {
        ...(datasets === undefined ? { format: 2 } : { format: 3, datasets }),
        id,
        kind,
        ...owner,
        ...(restoreTarget !== undefined && { restoreTarget }),
        ...position,
        ...summary(),
        ...stored,
        tookMilliseconds,
      };
      await objectStore.put(names.record, cipher.encrypt(singleChunk(encodeRecord(record))));
      return record;
    } catch (error) {
      // Content without a record is not a backup. If it cannot be removed now, it is listed as a problem.
      await objectStore.remove(names.content).catch(() => undefined);
      throw error;
    }
  }
}

async function* entryLines(image: Pick<StateImage, "entries">, digest: StateDigest): AsyncGenerator<string> {
  for await (const page of image.entries()) {
    let lines = "";
    for (const entry of page) {
      digest.add(entry);
      lines += encodeEntry(entry);
    }
    yield lines;
  }
}

function checkRevisions({ fromRevision, toRevision, changes }: DeltaContent): void {
  let previous = fromRevision - 1;
  for (const { firstRevision, lastRevision } of changes) {
    if (firstRevision <= previous || lastRevision > toRevision) {
      throw new RangeError(
        `revisions ${firstRevision} to ${lastRevision} are out of order in the incremental backup of revisions ${fromRevision} to ${toRevision}`,
      );
    }
    previous = lastRevision;
  }
}
