/** The store of a lone node: SQLite in its own process. Opened by `openEmbeddedStore`, at the end. */
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { StoreClosedError, StoreFullError } from "../errors.ts";
import { selectionInterval } from "../keys.ts";
import type {
  Checksum,
  Entry,
  Lease,
  LeaseId,
  RangeOptions,
  RangeResult,
  ReadOptions,
  Store,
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
  storeLimits,
} from "../validate.ts";
import { Committer, type StoreFailure } from "./committer.ts";
import type { StoredRevisions } from "./history.ts";
import { LeaseClock } from "./lease.ts";
import { type DirectoryLock, lockDirectory } from "./lock.ts";
import { computeChecksum, Reader, type Snapshot, writeSnapshot } from "./reader.ts";
import { openForReading } from "./schema.ts";
import { usedShare } from "./space.ts";
import { WatchHub } from "./watch.ts";
import type { Additions, Changes, CommittedState } from "./write-thread.ts";

interface EmbeddedParts {
  readonly file: string;
  readonly lock: DirectoryLock;
  readonly committer: Committer;
  readonly reader: Reader;
  readonly hub: WatchHub;
  readonly leases: LeaseClock;
  /** Of the database; the committer sends it along with each batch. */
  readonly limit: { bytes: number };
  readonly onHealthChange: EmbeddedStoreOptions["onHealthChange"];
}

/** Between two steps of tidying, which leaves most of the write thread to writes. */
const tidyPauseMilliseconds = 20;

async function fileSize(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}

/** The store of one machine; see `openEmbeddedStore`. */
class EmbeddedStore implements Store {
  readonly limits = storeLimits;
  readonly #parts: EmbeddedParts;
  #state: CommittedState;
  /** Set while live data is at the limit. */
  #full: StoreFailure | null = null;
  /** The next step of tidying, until it is done. */
  #tidying: NodeJS.Timeout | undefined;
  #closing: Promise<void> | null = null;
  /** Checksums and snapshots being made; closing waits for them. */
  readonly #copies = new Set<Promise<unknown>>();

  constructor(parts: EmbeddedParts, opened: CommittedState) {
    this.#parts = parts;
    this.#state = opened;
    this.committed(opened);
  }

  /** Called after each commit, before its writers are answered. */
  committed(state: CommittedState, changes?: Changes): void {
    this.#state = state;
    this.#parts.hub.advance(state.revision, changes);
    this.#judgeRoom();
    if (state.untidy) this.#tidy();
  }

  /** False for a file of an earlier release that could not be written anew: it uses its empty pages again, and keeps them. */
  get canShrink(): boolean {
    return this.#state.canShrink;
  }

  /** Changes the limit of the database. */
  limitTo(bytes: number): void {
    this.#parts.limit.bytes = bytes;
    this.#judgeRoom();
    this.#tidy();
  }

  /** Every read is up to date. A stale one mostly follows another, and doesn't wait for the end of a turn again. */
  get(key: string, { consistency }: ReadOptions = {}): Promise<Entry | null> {
    return this.#run(() => {
      checkKey("key", key, this.limits);
      const { reader } = this.#parts;
      return consistency === "stale" ? reader.get(key) : reader.getWithOthers(key);
    });
  }

  range(options: RangeOptions): Promise<RangeResult> {
    return this.#run(() => {
      checkSelection("", options, this.limits);
      checkRangeShape("", options);
      return this.#parts.reader.range(selectionInterval(options), options);
    });
  }

  txn(request: TxnRequest): Promise<TxnResult> {
    return this.#run(async () => {
      const bytes = checkTransaction(request, this.limits);
      const { result } = await this.#parts.committer.submit({ kind: "txn", request }, bytes);
      return result;
    });
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    this.#assertOpen();
    if ("key" in options) checkKey("key", options.key, this.limits);
    else checkSelection("", options, this.limits);
    if (options.fromRevision !== undefined) checkPositiveInteger("fromRevision", options.fromRevision);
    return this.#parts.hub.watch(options);
  }

  /** A watch of everything that gives the rows of the history as they are; for backups. */
  revisions(
    fromRevision: number,
    signal: AbortSignal,
    now: () => number = Date.now,
  ): AsyncIterable<WatchBatch<StoredRevisions>> {
    this.#assertOpen();
    checkPositiveInteger("fromRevision", fromRevision);
    return this.#parts.hub.revisions(fromRevision, signal, now);
  }

  grantLease(ttlMilliseconds: number): Promise<Lease> {
    return this.#run(() => this.#parts.leases.grant(ttlMilliseconds));
  }

  keepAliveLease(id: LeaseId): Promise<Lease> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#parts.leases.keepAlive(id);
    });
  }

  revokeLease(id: LeaseId): Promise<{ readonly revision: number }> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#parts.leases.revoke(id);
    });
  }

  compact(revision: number): Promise<void> {
    return this.#run(async () => {
      checkPositiveInteger("revision", revision);
      await this.#parts.committer.submit({ kind: "compact", revision });
    });
  }

  checksum(): Promise<Checksum> {
    return this.#run(() => this.#copy(computeChecksum(this.#parts.file)));
  }

  /**
   * Copies the store, as of one revision, to a new file on the same machine; for backups.
   * @throws InvalidRequestError when the path exists
   */
  snapshotTo(path: string): Promise<Snapshot> {
    return this.#run(() => this.#copy(writeSnapshot(this.#parts.file, path)));
  }

  status(): Promise<StoreStatus> {
    return this.#run(async () => {
      const { committer, reader, file } = this.#parts;
      const { revision, compactRevision, keys } = reader.state();
      const [sizeBytes, walBytes] = await Promise.all([fileSize(file), fileSize(`${file}-wal`)]);
      return {
        engine: "embedded",
        revision,
        compactRevision,
        keys,
        sizeBytes,
        walBytes,
        usedShare: usedShare(this.#state.liveBytes, this.#parts.limit.bytes),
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
    const { leases, committer, hub, reader, lock } = this.#parts;
    clearTimeout(this.#tidying);
    leases.close();
    const written = committer.drain();
    hub.close();
    await Promise.allSettled(this.#copies);
    await written;
    // Before the write connection: only the last one to close removes the log, and a read-only one cannot.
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

  async #copy<Result>(work: Promise<Result>): Promise<Result> {
    this.#copies.add(work);
    try {
      return await work;
    } finally {
      this.#copies.delete(work);
    }
  }

  #judgeRoom(): void {
    const full = usedShare(this.#state.liveBytes, this.#parts.limit.bytes) >= 1;
    if (full === (this.#full !== null)) return;
    const { committer, onHealthChange } = this.#parts;
    const { message } = new StoreFullError(this.#parts.limit.bytes);
    this.#full = full ? { code: "no_space", message, at: new Date() } : null;
    if (committer.healthy) onHealthChange?.(!full, this.#full);
  }

  /** Every batch trims the history; this goes on where none comes, and gives empty pages back. */
  #tidy(): void {
    if (this.#closing !== null) return;
    this.#tidying ??= setTimeout(() => {
      this.#parts.committer.submit({ kind: "tidy" }).then(
        () => {
          this.#tidying = undefined;
          if (this.#state.untidy) this.#tidy();
        },
        // A failure is the committer's to report; its recovery brings the next attempt.
        () => {
          this.#tidying = undefined;
        },
      );
    }, tidyPauseMilliseconds);
  }
}

interface EmbeddedStoreOptions {
  /** Data directory of the store alone; made if missing, with access for its owner only. */
  readonly directory: string;
  /** Revisions that watches can go back, fewer of large ones (see space.ts); default 10000. */
  readonly historyLimit?: number;
  /** Limit of the database, without its log; default: none. */
  readonly maximumBytes?: number;
  /** What is refused at that limit; default: whatever adds. */
  readonly additions?: Additions;
  /** How often a watch that sees no changes learns how far the store is; default 5000. */
  readonly progressIntervalMilliseconds?: number;
  /** Files up to this size are checked for damage as a whole at open, larger ones in part; default 256 MiB. */
  readonly quickCheckLimitBytes?: number;
  /** Told when writing fails or the store is full, and when it works again. */
  readonly onHealthChange?: (healthy: boolean, error: StoreFailure | null) => void;
}

async function openReader(file: string, committer: Committer): Promise<Reader> {
  try {
    return new Reader(openForReading(file));
  } catch (error) {
    await committer.close();
    throw error;
  }
}

/**
 * Opens (or makes) the store in a directory, on node:sqlite. Commits run in a worker thread, reads on this one.
 * @throws StoreLockedError when the directory is in use; StoreCorruptError when a file is damaged; StoreFormatError when
 * it is of a newer version or not a store; StoreUnavailableError when it cannot be read or written.
 */
export async function openEmbeddedStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore> {
  const { historyLimit = 10000, progressIntervalMilliseconds = 5000 } = options;
  const { quickCheckLimitBytes = 256 * 1024 * 1024, onHealthChange } = options;
  const { maximumBytes = Number.MAX_SAFE_INTEGER, additions = { keys: [""], values: [""] } } = options;
  checkPositiveInteger("historyLimit", historyLimit);
  checkPositiveInteger("progressIntervalMilliseconds", progressIntervalMilliseconds);
  const directory = resolve(options.directory);
  const lock = lockDirectory(directory);
  const file = join(directory, "store.sqlite");
  const limit = { bytes: maximumBytes };
  try {
    const committer: Committer = new Committer(
      () => ({ file, quickCheckLimitBytes, historyLimit, additions, maximumBytes: limit.bytes }),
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
    const reader = await openReader(file, committer);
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
