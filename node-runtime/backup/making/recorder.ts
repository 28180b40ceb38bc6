/** Brings what changes to the storage: follows the store, and writes what has come every interval. */
import { aborted } from "node:util";
import { Loop } from "../../common/loop.ts";
import { RevisionCompactedError } from "../../store/errors.ts";
import { EncodedChanges } from "../repository/lines.ts";
import type { BackupRecord, BackupRepository, BackupWriter, DeltaContent, SeenChanges, StateSource } from "../types.ts";
import { retried, type RetryRules } from "./failures.ts";

/** Where the backups in the storage end. */
export interface ChainEnd extends Coverage {
  /** Id of the last backup. */
  readonly backup: string;
}

/** Changes that are not in the storage yet, and how far they reach. */
class ChangeBuffer {
  #stored: ChainEnd;
  #seenRevision: number;
  /** Every write that was acknowledged before this time has been seen. */
  #completeUntil: number;
  /** What the storage was given, or shall be given next. */
  #sealed: EncodedChanges[] = [];
  /** Memory of the changes that were stored last, for the next ones. */
  readonly #spare: Buffer[] = [];
  #open = new EncodedChanges(this.#spare);
  /** The latest time of a change in here. It is the maximum, because the clock may have been set back. */
  #recordedAt = { sealed: 0, open: 0 };

  /** @param seenRevision what was seen before; it changed nothing since `stored` */
  constructor(stored: ChainEnd, seenRevision: number) {
    this.#stored = stored;
    this.#seenRevision = Math.max(seenRevision, stored.revision);
    this.#completeUntil = stored.at.getTime();
  }

  /** As they go to the storage, before they are compressed. */
  get bytes(): number {
    return this.#sealed.reduce((sum, { bytes }) => sum + bytes, this.#open.bytes);
  }

  get seenRevision(): number {
    return this.#seenRevision;
  }

  /** Takes what the watch gives; what is there already is left out. */
  add(changes: SeenChanges): void {
    const { revision, at, earliest, count } = changes;
    if (revision <= this.#seenRevision) return;
    this.#open.add(changes);
    this.#seenRevision = revision;
    this.#completeUntil = earliest ?? this.#completeUntil;
    if (count > 0) this.#recordedAt.open = Math.max(this.#recordedAt.open, at);
  }

  /**
   * All there is now. It stays until it is {@link stored}.
   * @param coveredAt everything that was acknowledged up to this time was seen; undefined where that is not known
   */
  content(coveredAt?: number): DeltaContent {
    if (this.#open.count > 0) {
      this.#open.trim();
      this.#sealed.push(this.#open);
      this.#open = new EncodedChanges(this.#spare);
      this.#recordedAt = { sealed: Math.max(this.#recordedAt.sealed, this.#recordedAt.open), open: 0 };
    }
    // What a whole round didn't need is let go.
    this.#spare.length = 0;
    this.#completeUntil = coveredAt ?? this.#completeUntil;
    return {
      parent: this.#stored.backup,
      fromRevision: this.#stored.revision + 1,
      toRevision: this.#seenRevision,
      fromTime: this.#stored.at,
      toTime: new Date(this.#completeUntil),
      recordedAt: new Date(this.#recordedAt.sealed),
      changes: [...this.#sealed],
    };
  }

  /** The latest {@link content} is in the storage now; nobody may read it any more. */
  stored({ id, toRevision, toTime }: BackupRecord): void {
    this.#stored = { backup: id, revision: toRevision, at: toTime };
    this.#spare.push(...this.#sealed.splice(0).flatMap((changes) => changes.release()));
    this.#recordedAt.sealed = 0;
  }

  /** The latest {@link content} had no changes, so the next delta has none from before this time. */
  idleUntil(at: Date): void {
    this.#stored = { ...this.#stored, at };
  }
}

/** The storage has every write up to this revision, and every write that was acknowledged before this time. */
export interface Coverage {
  readonly revision: number;
  readonly at: Date;
}

interface RecorderOptions {
  source: Pick<StateSource, "changes">;
  repository: Pick<BackupRepository, "writeDelta" | "markCovered">;
  maker: BackupWriter;
  stored: ChainEnd;
  /** Up to here nothing more has changed; not below that of `stored`. */
  seenRevision: number;
  intervalMilliseconds: () => number;
  retries: () => RetryRules;
  /** The store's revision, with all that was acknowledged before. @throws StoreError */
  currentRevision: () => Promise<number>;
  /** Told when the storage has more, with the backup where one was needed for that. Does not throw. */
  onStored: (coverage: Coverage, record: BackupRecord | null) => Promise<void>;
  /** Told of each round that failed; the changes are kept, and the next round tries again. */
  onFailure: (error: unknown) => void;
  /** Told when the store does not know any more what has changed: only a full backup goes on from there. */
  onCompacted: () => void;
  /** Told when the store can't be followed now; it is tried again. `row` from 1. */
  onWatchError: (error: unknown, row: number) => void;
  /** From so many bytes on changes are written at once. Default 8 MiB; with twice as many the store isn't read further. */
  flushBytes?: number;
}

const usualFlushBytes = 8 * 1024 * 1024;
/** How long a round waits to have seen what was acknowledged before it began. */
const patienceMilliseconds = 5_000;
/** What a last round may take. */
const farewellMilliseconds = 5_000;

export class Recorder {
  readonly #options: RecorderOptions;
  readonly #buffer: ChangeBuffer;
  readonly #stop = new AbortController();
  /** Aborts uploads, later than the rest. */
  readonly #cut = new AbortController();
  readonly #watching: Loop;
  readonly #writing: Loop;
  readonly #flushBytes: number;
  /** Called when something was seen, written or stopped. */
  #progress: (() => void)[] = [];
  #writingNow: Promise<void> = Promise.resolve();
  /** Whether a round was asked for since the last one that went well: none is hurried while they fail. */
  #urged = false;

  /** Starts at once. */
  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#flushBytes = options.flushBytes ?? usualFlushBytes;
    this.#buffer = new ChangeBuffer(options.stored, options.seenRevision);
    this.#watching = new Loop({
      round: () => this.#watch(),
      onError: (error, row) => {
        options.onWatchError(error, row);
      },
    });
    this.#writing = new Loop({
      round: async () => {
        await this.flush();
        return options.intervalMilliseconds();
      },
      onError: (error) => {
        options.onFailure(error);
      },
      backoffMilliseconds: { first: 1_000, most: 30_000 },
    });
  }

  /** The interval has changed. */
  wake(): void {
    this.#writing.wake();
  }

  /** Writes what has come by now. @throws BackupError; then it is kept */
  async flush(): Promise<void> {
    const before = this.#writingNow;
    const mine = before.catch(() => undefined).then(() => this.#write());
    this.#writingNow = mine;
    await mine;
  }

  /** Stops, after a last round that has a few seconds. */
  async close(): Promise<void> {
    const cut = setTimeout(() => {
      this.#cut.abort();
    }, farewellMilliseconds);
    try {
      await Promise.race([this.flush().catch(() => undefined), aborted(this.#cut.signal, this)]);
    } finally {
      clearTimeout(cut);
    }
    this.#cut.abort();
    this.#stop.abort();
    this.#moved();
    await Promise.all([this.#watching.close(), this.#writing.close()]);
  }

  async #watch(): Promise<number> {
    const { source, onCompacted } = this.#options;
    const { signal } = this.#stop;
    try {
      for await (const changes of source.changes(this.#buffer.seenRevision + 1, signal)) {
        this.#buffer.add(changes);
        this.#moved();
        if (this.#buffer.bytes >= this.#flushBytes) await this.#makeRoom();
      }
    } catch (error) {
      if (!(error instanceof RevisionCompactedError)) throw error;
      onCompacted();
    }
    return Infinity;
  }

  /** Not reading on is no harm: the store keeps the history, and nobody who writes waits for this. */
  async #makeRoom(): Promise<void> {
    if (!this.#urged) this.#writing.wake();
    this.#urged = true;
    while (this.#buffer.bytes >= 2 * this.#flushBytes && !this.#stop.signal.aborted) await this.#nextMove();
  }

  async #write(): Promise<void> {
    const { repository, maker, retries, onStored } = this.#options;
    const coveredAt = await this.#catchUp();
    const content = this.#buffer.content(coveredAt);
    const coverage: Coverage = { revision: content.toRevision, at: content.toTime };
    if (content.changes.length === 0) {
      if (coveredAt === undefined) return;
      this.#buffer.idleUntil(coverage.at);
      const { cluster, system, timeline } = maker;
      const stored = { ...coverage, cluster, system, timeline, storedRevision: content.fromRevision - 1 };
      await retried(() => repository.markCovered(stored), retries(), this.#cut.signal);
      await onStored(coverage, null);
      return;
    }
    const record = await retried(() => repository.writeDelta(content, maker), retries(), this.#cut.signal);
    this.#buffer.stored(record);
    this.#urged = false;
    this.#moved();
    await onStored(coverage, record);
  }

  /**
   * Waits until all that was acknowledged up to now has been seen.
   * @returns that time; undefined where it took too long, or the store can't tell: then only what was seen is known
   */
  async #catchUp(): Promise<number | undefined> {
    const { maker, currentRevision } = this.#options;
    const begin = maker.now();
    const patience = AbortSignal.any([this.#stop.signal, this.#cut.signal, AbortSignal.timeout(patienceMilliseconds)]);
    const revision = await currentRevision().catch(() => undefined);
    if (revision === undefined) return undefined;
    const late = aborted(patience, this);
    while (this.#buffer.seenRevision < revision) {
      if (patience.aborted || this.#buffer.bytes >= this.#flushBytes) return undefined;
      await Promise.race([this.#nextMove(), late]);
    }
    return begin;
  }

  #nextMove(): Promise<void> {
    return new Promise((resolve) => {
      this.#progress.push(resolve);
    });
  }

  #moved(): void {
    if (this.#progress.length === 0) return;
    const waiting = this.#progress;
    this.#progress = [];
    for (const resolve of waiting) resolve();
  }
}
