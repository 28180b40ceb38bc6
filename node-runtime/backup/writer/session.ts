/** Writes the cluster's backups to one location for as long as this node is the backup node. */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration, type NodeConfig } from "@quorumkit/schema";
import type { Logger } from "pino";
import { logFirstFailure } from "../../common/loop.ts";
import type { DeletionPauseView } from "../../cluster/deletion-pause.ts";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { isDue } from "../../common/schedule.ts";
import type { Store } from "../../store/store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { type MissingBackup, readCurrentStatus, recordPasswordId, StatusWriter } from "../status.ts";
import { chainEnd } from "../repository/chain.ts";
import { expiredBackups, retentionPolicy, uncountedUntil, unreadableFullBackups } from "../repository/retention.ts";
import { isFull } from "../repository/timelines.ts";
import { BackupError } from "../errors.ts";
import type { BackupKind, BackupRecord, BackupWriter, StateSource } from "../types.ts";
import { type Admission, admit, getLineage } from "./admission.ts";
import type { Copier } from "./copier.ts";
import { DrillScheduler, type DrillSchedulerOptions } from "./drill-scheduler.ts";
import { ScheduleBackoff, withRetries, getRetryPolicy } from "./failures.ts";
import { countKinds, backupCreatedEvent, createFullBackup, unlessFuture } from "./full-backup.ts";
import { describeMissingBackup, findMissingBackup } from "./missing-backups.ts";
import { Ownership } from "./ownership.ts";
import { type ChainEnd, DeltaRecorder } from "./delta-recorder.ts";

export interface SessionOptions extends DrillSchedulerOptions {
  config: () => NodeConfig;
  source: StateSource;
  store: Pick<Store, "get" | "range" | "txn">;
  deletionPause: DeletionPauseView;
  /** Closed with the session. */
  repository: BackupRepository;
  /** The ID of the password that the repository was opened with. */
  passwordId?: string | undefined;
  /** Starts to copy the repository to `backup.copies`. */
  startCopiers?: (writer: BackupWriter) => readonly Copier[];
  enqueueEvent: (event: ClusterEvent) => void;
  log: Logger;
}

/** Keeps unresponsive storage from blocking shutdown. */
const closeTimeoutMilliseconds = 5_000;

export interface RunningBackup {
  readonly since: Date;
  readonly entries: number;
}

function getEndpoint({ config }: SessionOptions): string {
  return config().backup.storage.endpoint ?? "";
}

export class BackupSession {
  readonly repository: BackupRepository;
  readonly #options: SessionOptions;
  readonly #status: StatusWriter;
  readonly #ownership: Ownership;
  readonly #stop = new AbortController();
  readonly #fullBackoff = new ScheduleBackoff();
  readonly #drills: DrillScheduler;
  readonly #copiers: readonly Copier[];
  #recorder: DeltaRecorder | undefined;
  readonly #writer: BackupWriter;
  /** The parent of the timeline's first backup. */
  readonly #restoredFrom: string | null;
  /** The point that the next delta continues from; undefined before the first full backup. */
  #chainEnd: (ChainEnd & { seenRevision: number }) | undefined;
  /** Whether the stored chain cannot be continued. */
  #needsFull: boolean;
  /** Belongs to an ancestor timeline until this timeline has a full backup. */
  #newestFull: BackupRecord | undefined;
  /** Whether `#newestFull` has disappeared from the location. */
  #isReplaced = false;
  #oldestFull: Date | null;
  #stored: Record<BackupKind, number>;
  #full: { since: Date; entries: number; record: Promise<BackupRecord> } | null = null;
  /** Serializes starting and stopping the recorder. */
  #queue: Promise<void> = Promise.resolve();

  private constructor(options: SessionOptions, ownership: Ownership, admission: Admission) {
    const { repository, store, log } = options;
    const { writer, listing, latest, restoredFrom } = admission;
    const backups = getLineage(listing.backups, writer);
    this.repository = repository;
    this.#options = options;
    this.#ownership = ownership;
    this.#writer = writer;
    this.#restoredFrom = restoredFrom;
    this.#status = new StatusWriter({ store, location: repository.location, endpoint: getEndpoint(options), log });
    const end = chainEnd(backups.filter(({ timeline }) => timeline === writer.timeline));
    this.#needsFull = end?.generation !== writer.generation || latest?.place !== repository.location;
    if (end !== undefined) {
      // The recorded coverage is valid only if the stored chain still ends where it did when it was recorded.
      const idle = latest?.stored_revision === end.toRevision ? latest : undefined;
      const at = new Date(idle?.covered_until ?? end.toTime);
      this.#chainEnd = { backup: end.id, revision: end.toRevision, at, seenRevision: idle?.covered_revision ?? 0 };
    }
    this.#newestFull = backups.findLast(isFull);
    this.#oldestFull = backups.find(isFull)?.toTime ?? null;
    this.#drills = new DrillScheduler(options, latest?.drill ? new Date(latest.drill.at) : null, this.#stop.signal);
    this.#stored = countKinds(backups);
    this.#copiers = options.startCopiers?.(writer) ?? [];
  }

  /**
   * Closes the repository on failure.
   * @throws BackupError if the location cannot be listed or belongs to a different cluster; StoreError
   */
  static async open(options: SessionOptions): Promise<BackupSession> {
    try {
      if (options.passwordId !== undefined) await recordPasswordId(options.store, options.passwordId);
      const admission = await admit(options);
      const ownership = new Ownership(options);
      await ownership.claim();
      // A missing permission to abort uploads must not prevent backups.
      await options.repository.abortUnfinished().catch(() => undefined);
      const { problems } = admission.listing;
      if (problems.length > 0) options.log.warn({ problems }, "some of the stored backups cannot be used");
      const missing = await findMissingBackup(options.repository, getEndpoint(options), admission);
      const session = new BackupSession(options, ownership, admission);
      if (missing !== undefined) await session.#startSeparateSet(missing);
      return session;
    } catch (error) {
      await options.repository.close();
      throw error;
    }
  }

  /** Whether a different cluster now owns the location, or its content was replaced. Either ends this session. */
  get lost(): boolean {
    return this.#ownership.lost || this.#isReplaced;
  }

  get timeline(): string {
    return this.#writer.timeline;
  }

  get running(): RunningBackup | null {
    return this.#full === null ? null : { since: this.#full.since, entries: this.#full.entries };
  }

  /** Starts the work that is due, without waiting for it. */
  tick(): void {
    const { config, author } = this.#options;
    const { backup } = config();
    const now = new Date(author.now());
    this.#ownership.tick();
    for (const copier of this.#copiers) copier.tick();
    this.#reconcileRecorder();
    const fullDue = this.#needsFull || isDue(backup.schedule, unlessFuture(this.#newestFull?.toTime ?? null, now), now);
    if (this.#full === null && fullDue && this.#fullBackoff.canStart(now.getTime())) {
      this.createFull().catch(() => undefined);
    }
    if (backup.drill.enabled && this.#oldestFull !== null) this.#drills.tick(backup.drill.schedule, this.#oldestFull);
  }

  /** Applies a possibly changed interval. */
  configChanged(): void {
    this.#recorder?.wake();
  }

  /**
   * Creates a full backup, or joins the one in progress.
   * @throws BackupError, StoreError
   */
  createFull(): Promise<BackupRecord> {
    if (this.#full !== null) return this.#full.record;
    const { author, failures } = this.#options;
    const record = this.#createFull().then(
      (created) => {
        this.#full = null;
        this.#fullBackoff.succeeded();
        return created;
      },
      (error: unknown) => {
        this.#full = null;
        this.#fullBackoff.failed(author.now());
        if (!this.#stop.signal.aborted) failures.failed("full", error);
        throw error;
      },
    );
    this.#full = { since: new Date(author.now()), entries: 0, record };
    return record;
  }

  /** Resolves when the work in progress has succeeded or failed. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#full?.record, this.#drills.settled(), this.#ownership.settled()]);
    await this.#queue;
  }

  /** Resolves when all work has stopped, without waiting for operations that hang. */
  async close(): Promise<void> {
    this.#stop.abort();
    const stopped = Promise.all([this.settled(), ...this.#copiers.map((copier) => copier.close())]);
    await Promise.race([stopped, delay(closeTimeoutMilliseconds, undefined, { ref: false })]);
    await this.#stopRecorder();
    await this.#options.repository.close();
  }

  async #createFull(): Promise<BackupRecord> {
    const { source, repository, author, config, failures, enqueueEvent } = this.#options;
    const { signal } = this.#stop;
    const onProgress = (entries: number): void => {
      if (this.#full !== null) this.#full.entries = entries;
    };
    const create = (): Promise<BackupRecord> => {
      const links = {
        parent: this.#chainEnd?.backup ?? this.#restoredFrom ?? this.#newestFull?.id ?? null,
        uncountedMilliseconds: uncountedUntil(new Date(author.now()), this.#newestFull, config().backup.schedule),
      };
      return createFullBackup({ source, repository, writer: this.#writer, links, signal, onProgress });
    };
    await this.#requireFull();
    const record = await withRetries(create, getRetryPolicy(config()), signal).catch(async (error: unknown) => {
      // Expired backups may be what fills the storage.
      if (error instanceof BackupError && error.code === "backup-storage-full") await this.#applyRetention();
      throw error;
    });
    failures.succeeded("full");
    this.#newestFull = record;
    this.#oldestFull ??= record.toTime;
    this.#stored.full += 1;
    const coverage = { revision: record.toRevision, at: record.toTime };
    if (this.#needsFull || this.#recorder === undefined) {
      this.#needsFull = false;
      this.#chainEnd = { ...coverage, backup: record.id, seenRevision: record.toRevision };
      this.#enqueue(() => this.#stopRecorder());
    }
    await this.#updateStatus({ latest: { full: record }, coverage });
    enqueueEvent(backupCreatedEvent(record));
    this.#reconcileRecorder();
    await this.#applyRetention();
    return record;
  }

  #reconcileRecorder(): void {
    const wanted = this.#options.config().backup.delta.enabled && !this.#needsFull && !this.#stopped();
    if (wanted === (this.#recorder !== undefined) || (this.#needsFull && this.#recorder !== undefined)) return;
    this.#enqueue(async () => {
      if (!wanted) {
        await this.#stopRecorder();
      } else if (this.#chainEnd !== undefined && !this.#stopped()) {
        this.#recorder ??= this.#startRecorder(this.#chainEnd);
      }
    });
  }

  #stopped(): boolean {
    return this.#stop.signal.aborted;
  }

  async #stopRecorder(): Promise<void> {
    await this.#recorder?.close();
    this.#recorder = undefined;
  }

  #startRecorder({ seenRevision, ...stored }: ChainEnd & { seenRevision: number }): DeltaRecorder {
    const { source, repository, config, store, failures, log } = this.#options;
    return new DeltaRecorder({
      source,
      repository,
      writer: this.#writer,
      stored,
      seenRevision,
      intervalMilliseconds: () => parseDuration(config().backup.delta.interval),
      retries: () => getRetryPolicy(config()),
      currentRevision: async () => (await readCurrentStatus(store)).revision,
      onStored: async (coverage, record) => {
        failures.succeeded("delta");
        if (record !== null) this.#stored.delta += 1;
        const before = this.#chainEnd ?? stored;
        // A newer full backup may have been created in the meantime.
        if (coverage.revision >= before.revision) {
          // If no delta was written, the state has not changed and the next delta starts where the last backup ended.
          this.#chainEnd = {
            ...(record === null ? before : { ...coverage, backup: record.id }),
            seenRevision: coverage.revision,
          };
        }
        const latest = record === null ? {} : { delta: record };
        await this.#updateStatus({ latest, coverage });
        await this.#requireFull().catch((error: unknown) => {
          failures.failed("delta", error);
        });
      },
      onFailure: (error) => {
        failures.failed("delta", error);
      },
      onCompacted: () => {
        this.#restartChain(
          "the store compacted changes that were not backed up yet: times between the last incremental backup and the next full backup cannot be restored",
        );
      },
      onWatchError: logFirstFailure(log, "cannot watch the store for incremental backups; retrying"),
    });
  }

  /**
   * Ends the session if its newest full backup is gone. The location may now be a different file system with its own key, so
   * the next session must open it again.
   * @throws BackupError
   */
  async #requireFull(): Promise<void> {
    const { repository } = this.#options;
    const full = this.#newestFull;
    if (full === undefined || (await repository.has(full.id).catch(() => true))) return;
    // An emptied location gets the same key again, which also decrypts the earlier backups if they return.
    await repository.context.restoreKey?.();
    this.#isReplaced = true;
    throw new BackupError(
      "backup-gap",
      `the full backup ${full.id} is missing from ${repository.location}, so the incremental backups after it cannot be used; starting a full backup`,
    );
  }

  async #startSeparateSet(missing: MissingBackup): Promise<void> {
    const { repository, failures } = this.#options;
    this.#needsFull = true;
    failures.failed("full", new BackupError("backup-gap", describeMissingBackup(missing, repository.location)));
    await this.#status.update({ missing });
  }

  /** Forces a full backup because the stored chain cannot be continued. */
  #restartChain(reason: string): void {
    this.#options.failures.failed("delta", new BackupError("backup-gap", `${reason}; starting a full backup`));
    this.#needsFull = true;
    this.tick();
  }

  /** Removes expired backups. Never throws. */
  async #applyRetention(): Promise<void> {
    const { repository, config, author, store, deletionPause, failures, log } = this.#options;
    try {
      const [{ backups, problems }, { record }] = await Promise.all([repository.list(), readCurrentStatus(store)]);
      const own = getLineage(backups, this.#writer);
      const policy = retentionPolicy(config().backup);
      const retention = { policy, now: new Date(author.now()), verified: record?.verified ?? null };
      // After a restore, the operator may need an earlier restore point.
      const expired = (await deletionPause.isActive()) ? [] : expiredBackups({ backups: own, problems }, retention);
      if (expired.length > 0) {
        await repository.remove(expired);
        log.info({ removed: expired }, "removed old backups");
      }
      await repository.removeUnusedFiles(this.#writer);
      failures.succeeded("retention");
      const kept = own.filter(({ id }) => !expired.includes(id));
      this.#stored = countKinds(kept);
      this.#oldestFull = kept.find(isFull)?.toTime ?? this.#oldestFull;
      const revisions = [...kept.filter(isFull), ...unreadableFullBackups(problems)].map(
        ({ toRevision }) => toRevision,
      );
      await this.#updateStatus({ oldestRevision: revisions.length === 0 ? undefined : Math.min(...revisions) });
    } catch (error) {
      if (!this.#stop.signal.aborted) failures.failed("retention", error);
    }
  }

  #updateStatus(update: Parameters<StatusWriter["update"]>[0]): Promise<void> {
    // Every change to the repository updates the status.
    for (const copier of this.#copiers) copier.wake();
    const storedRevision = this.#chainEnd?.revision;
    return this.#status.update({
      ...update,
      stored: { ...this.#stored },
      ...(storedRevision === undefined ? {} : { storedRevision }),
    });
  }

  #enqueue(work: () => Promise<void>): void {
    this.#queue = this.#queue.then(work).catch((error: unknown) => {
      this.#options.log.error({ err: error }, "recording of changes did not stop cleanly");
    });
  }
}
