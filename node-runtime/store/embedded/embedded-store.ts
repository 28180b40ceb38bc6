/** The single-node store: in-process SQLite. See `openEmbeddedStore` at the end of this file. */
import { stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { StoreClosedError, StoreFullError } from "../errors.ts";
import type { GrowthRestrictions } from "../growth.ts";
import { toKeyInterval } from "../keys.ts";
import type {
  Checksum,
  Entry,
  Lease,
  LeaseId,
  RangeOptions,
  RangeResult,
  ReadOptions,
  Store,
  StoreFailure,
  StoreStatus,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from "../store.ts";
import {
  checkKey,
  checkLeaseId,
  checkPositiveInteger,
  checkRangeShape,
  checkSelection,
  checkTransaction,
  checkWatchOptions,
  storeLimits,
} from "../validate.ts";
import { Committer } from "./committer.ts";
import type { StoredRevisions } from "./history.ts";
import { LeaseClock } from "./lease.ts";
import { ensureDatabaseFile } from "./location.ts";
import { type DirectoryLock, lockDirectory, lockLinkedDatabase } from "./lock.ts";
import { computeChecksum, Reader } from "./reader.ts";
import { defaultPragmas, openForReading, type Pragmas } from "./schema.ts";
import { getCapacityBytes, usedShare } from "./space.ts";
import { WatchHub } from "./watch.ts";
import type { CommitChanges, CommittedState, OpenedState } from "./write-thread.ts";

interface EmbeddedStoreComponents {
  readonly file: string;
  readonly lock: DirectoryLock;
  readonly committer: Committer;
  readonly reader: Reader;
  readonly hub: WatchHub;
  readonly leases: LeaseClock;
  /** The database size limit. The committer sends it with each batch. */
  readonly limit: { bytes: number };
  readonly onHealthChange: EmbeddedStoreOptions["onHealthChange"];
}

/** Delay between cleanup steps, which leaves most of the write thread's time for writes. */
const cleanupDelayMilliseconds = 20;

async function getFileSize(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}

class EmbeddedStore implements Store {
  readonly limits = storeLimits;
  readonly file: string;
  /** As the write connection reports them. */
  readonly pragmas: Pragmas;
  readonly #components: EmbeddedStoreComponents;
  #state: CommittedState;
  /** Set while live data is at the limit. */
  #full: StoreFailure | null = null;
  /** Set from scheduling a cleanup step until that step completes. */
  #cleanupTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | null = null;
  /** Checksums in progress. `close` waits for them. */
  readonly #activeScans = new Set<Promise<unknown>>();

  constructor(components: EmbeddedStoreComponents, opened: OpenedState) {
    this.file = components.file;
    this.pragmas = opened.pragmas;
    this.#components = components;
    this.#state = opened;
    this.committed(opened);
  }

  /** Called after each commit, before its writes are acknowledged. */
  committed(state: CommittedState, changes?: CommitChanges): void {
    this.#state = state;
    this.#components.hub.advance(state.revision, changes);
    this.#updateFullState();
    if (state.needsCleanup) this.#scheduleCleanup();
  }

  /**
   * False for a file from an earlier release that could not be vacuumed. Such a file reuses its free pages but never
   * releases them.
   */
  get canShrink(): boolean {
    return this.#state.canShrink;
  }

  setSizeLimit(bytes: number): void {
    this.#components.limit.bytes = bytes;
    this.#updateFullState();
    this.#scheduleCleanup();
  }

  /**
   * All reads are up to date. A stale read usually follows another read, so it skips waiting for the end of the event loop
   * iteration.
   */
  get(key: string, { consistency }: ReadOptions = {}): Promise<Entry | null> {
    return this.#run(() => {
      checkKey("key", key);
      const { reader } = this.#components;
      return consistency === "stale" ? reader.get(key) : reader.getBatched(key);
    });
  }

  range(options: RangeOptions): Promise<RangeResult> {
    return this.#run(() => {
      checkSelection("", options);
      checkRangeShape("", options);
      return this.#components.reader.range(toKeyInterval(options), options);
    });
  }

  txn(request: TxnRequest): Promise<TxnResult> {
    return this.#run(async () => {
      const bytes = checkTransaction(request);
      const { result } = await this.#components.committer.submit({ kind: "txn", request }, bytes);
      return result;
    });
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    this.#assertOpen();
    checkWatchOptions(options);
    return this.#components.hub.watch(options);
  }

  /** Watches all keys and yields raw history rows, for backups. */
  revisions(
    fromRevision: number,
    signal: AbortSignal,
    now: () => number = Date.now,
  ): AsyncIterable<WatchBatch<StoredRevisions>> {
    this.#assertOpen();
    checkPositiveInteger("fromRevision", fromRevision);
    return this.#components.hub.revisions(fromRevision, signal, now);
  }

  grantLease(ttlMilliseconds: number): Promise<Lease> {
    return this.#run(() => this.#components.leases.grant(ttlMilliseconds));
  }

  keepAliveLease(id: LeaseId): Promise<Lease> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#components.leases.keepAlive(id);
    });
  }

  revokeLease(id: LeaseId): Promise<{ readonly revision: number }> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#components.leases.revoke(id);
    });
  }

  compact(revision: number): Promise<void> {
    return this.#run(async () => {
      checkPositiveInteger("revision", revision);
      await this.#components.committer.submit({ kind: "compact", revision });
    });
  }

  checksum(): Promise<Checksum> {
    return this.#run(() => {
      const scan = computeChecksum(this.#components.file);
      this.#activeScans.add(scan);
      return scan.finally(() => this.#activeScans.delete(scan));
    });
  }

  status(): Promise<StoreStatus> {
    return this.#run(async () => {
      const { committer, reader, file } = this.#components;
      const { revision, compactRevision, keys } = reader.state();
      const [sizeBytes, walBytes] = await Promise.all([getFileSize(file), getFileSize(`${file}-wal`)]);
      const share = usedShare(this.#state.liveBytes, this.#components.limit.bytes);
      return {
        engine: "embedded",
        revision,
        compactRevision,
        keys,
        sizeBytes,
        walBytes,
        usedShare: share,
        capacityShare: share,
        capacityBytes: getCapacityBytes(this.#components.limit.bytes),
        healthy: committer.healthy && this.#full === null,
        lastError: (committer.healthy ? this.#full : null) ?? committer.lastFailure,
        commitLatency: committer.latency.summary(),
      };
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { leases, committer, hub, reader, lock } = this.#components;
    clearTimeout(this.#cleanupTimer);
    leases.close();
    const written = committer.drain();
    hub.close();
    await Promise.allSettled(this.#activeScans);
    await written;
    // Close the reader first: only the last connection to close removes the WAL, and a read-only one cannot.
    reader.close();
    await committer.close();
    lock.release();
  }

  #assertOpen(): void {
    if (this.#closing !== null) throw new StoreClosedError();
  }

  async #run<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    this.#assertOpen();
    return work();
  }

  #updateFullState(): void {
    const full = usedShare(this.#state.liveBytes, this.#components.limit.bytes) >= 1;
    if (full === (this.#full !== null)) return;
    const { committer, onHealthChange } = this.#components;
    const { message } = new StoreFullError(this.#components.limit.bytes);
    this.#full = full ? { code: "no_space", message, at: new Date() } : null;
    if (committer.healthy) onHealthChange?.(!full, this.#full);
  }

  /** Every batch trims the history. This continues trimming while no writes arrive, and releases free pages. */
  #scheduleCleanup(): void {
    if (this.#closing !== null) return;
    this.#cleanupTimer ??= setTimeout(() => {
      this.#components.committer.submit({ kind: "cleanup" }).then(
        () => {
          this.#cleanupTimer = undefined;
          if (this.#state.needsCleanup) this.#scheduleCleanup();
        },
        // The committer reports the failure, and its recovery triggers the next attempt.
        () => {
          this.#cleanupTimer = undefined;
        },
      );
    }, cleanupDelayMilliseconds);
  }
}

export interface EmbeddedStoreOptions {
  /** The store's dedicated data directory. Created with owner-only access if missing. */
  readonly directory: string;
  /** Where to create the database if the directory has none yet. See location.ts. */
  readonly path?: string | undefined;
  readonly pragmas?: Pragmas;
  /** Number of revisions retained for watches, fewer if they are large (see space.ts). Default 10000. */
  readonly historyLimit?: number;
  /** Database size limit, excluding the WAL. Default: none. */
  readonly maximumBytes?: number;
  /** The writes to reject at that limit. Default: all writes that add data. */
  readonly additions?: GrowthRestrictions;
  /** Interval of progress notifications for idle watches. Default 5000. */
  readonly progressIntervalMilliseconds?: number;
  /** Files up to this size get a full integrity check on open, larger files only of the small tables. Default 256 MiB. */
  readonly quickCheckLimitBytes?: number;
  /** Called when writes fail or the store is full, and again on recovery. */
  readonly onHealthChange?: (healthy: boolean, error: StoreFailure | null) => void;
}

async function openReader(file: string, committer: Committer, { cachePages }: Pragmas): Promise<Reader> {
  try {
    return new Reader(openForReading(file, cachePages));
  } catch (error) {
    await committer.close();
    throw error;
  }
}

/**
 * Opens or creates the store in a directory, using node:sqlite. Commits run in a worker thread, reads on this thread.
 * @throws StoreLockedError if the directory is in use; StoreCorruptError if a file is corrupted; StoreFormatError if it is
 * from a newer version or not a store; StoreUnavailableError if it cannot be read or written
 */
export async function openEmbeddedStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore> {
  const { historyLimit = 10000, progressIntervalMilliseconds = 5000 } = options;
  const { quickCheckLimitBytes = 256 * 1024 * 1024, onHealthChange, pragmas = defaultPragmas } = options;
  const { maximumBytes = Number.MAX_SAFE_INTEGER, additions = { keys: [""], values: [""] } } = options;
  checkPositiveInteger("historyLimit", historyLimit);
  checkPositiveInteger("progressIntervalMilliseconds", progressIntervalMilliseconds);
  const directory = resolve(options.directory);
  const locks = [lockDirectory(directory)];
  const lock: DirectoryLock = {
    release: () => {
      for (const each of locks) each.release();
    },
  };
  const limit = { bytes: maximumBytes };
  try {
    const file = await ensureDatabaseFile(directory, options.path);
    if (dirname(file) !== directory) locks.push(lockLinkedDatabase(file));
    const committer: Committer = new Committer(
      () => ({ file, pragmas, quickCheckLimitBytes, historyLimit, additions, maximumBytes: limit.bytes }),
      {
        committed: (state, changes) => {
          store.committed(state, changes);
        },
        recovered: (state) => {
          leases.load(state);
          store.committed(state);
        },
        healthChanged: (healthy, error) => onHealthChange?.(healthy, error),
      },
    );
    const opened = await committer.open();
    const reader = await openReader(file, committer, pragmas);
    const hub = new WatchHub(reader, opened.revision, progressIntervalMilliseconds);
    const leases = new LeaseClock(committer);
    leases.load(opened);
    const store = new EmbeddedStore({ file, lock, committer, reader, hub, leases, limit, onHealthChange }, opened);
    return store;
  } catch (error) {
    lock.release();
    throw error;
  }
}
