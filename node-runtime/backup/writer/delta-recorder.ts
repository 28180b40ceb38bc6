/** Writes incremental backups: watches the store and flushes the buffered changes at every interval. */
import { aborted } from "node:util";
import { Mutex } from "../../common/mutex.ts";
import { Loop } from "../../common/loop.ts";
import { RevisionCompactedError } from "../../store/errors.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { EncodedChanges } from "../repository/lines.ts";
import type { BackupRecord, BackupWriter, DeltaContent, ChangeBatch, StateSource } from "../types.ts";
import { withRetries, type RetryPolicy } from "./failures.ts";

export interface ChainEnd extends Coverage {
  /** Id of the last backup. */
  readonly backup: string;
}

/** Buffers the changes that are not stored yet, and tracks how far they reach. */
class ChangeBuffer {
  #stored: ChainEnd;
  #seenRevision: number;
  /** Every write that was acknowledged before this time has been seen. */
  #completeUntil: number;
  /** Changes that are being uploaded or will be uploaded next. */
  #sealed: EncodedChanges[] = [];
  /** Buffers of the last stored changes, kept for reuse. */
  readonly #spare: Buffer[] = [];
  #open = new EncodedChanges(this.#spare);
  /** The latest time of a buffered change. It is a maximum because the clock may have been set back. */
  #recordedAt = { sealed: 0, open: 0 };

  /** @param seenRevision the last revision observed; the state is unchanged between `stored` and it */
  constructor(stored: ChainEnd, seenRevision: number) {
    this.#stored = stored;
    this.#seenRevision = Math.max(seenRevision, stored.revision);
    this.#completeUntil = stored.at.getTime();
  }

  /** Encoded size before compression. */
  get bytes(): number {
    return this.#sealed.reduce((sum, { bytes }) => sum + bytes, this.#open.bytes);
  }

  get seenRevision(): number {
    return this.#seenRevision;
  }

  /** Adds a batch from the watch, unless it was already added. */
  add(changes: ChangeBatch): void {
    const { revision, at, earliest, count } = changes;
    if (revision <= this.#seenRevision) return;
    this.#open.add(changes);
    this.#seenRevision = revision;
    this.#completeUntil = earliest ?? this.#completeUntil;
    if (count > 0) this.#recordedAt.open = Math.max(this.#recordedAt.open, at);
  }

  /**
   * Returns all buffered changes. They stay buffered until {@link markStored} is called.
   * @param coveredAt all writes acknowledged up to this time have been seen; undefined if unknown
   */
  content(coveredAt?: number): DeltaContent {
    if (this.#open.count > 0) {
      this.#open.trim();
      this.#sealed.push(this.#open);
      this.#open = new EncodedChanges(this.#spare);
      this.#recordedAt = { sealed: Math.max(this.#recordedAt.sealed, this.#recordedAt.open), open: 0 };
    }
    // Release the buffers that went unused for an entire round.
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

  /** Marks the latest {@link content} as stored. It must not be read afterwards. */
  markStored({ id, toRevision, toTime }: BackupRecord): void {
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

interface DeltaRecorderOptions {
  source: Pick<StateSource, "changes">;
  repository: Pick<BackupRepository, "writeDelta" | "markCovered">;
  writer: BackupWriter;
  stored: ChainEnd;
  /** The state is unchanged up to this revision. Must be at least the revision of `stored`. */
  seenRevision: number;
  intervalMilliseconds: () => number;
  retries: () => RetryPolicy;
  /**
   * Returns the store's revision, which includes all previously acknowledged writes.
   * @throws StoreError
   */
  currentRevision: () => Promise<number>;
  /** Called when coverage advances, with the new backup if one was written. Must not throw. */
  onStored: (coverage: Coverage, record: BackupRecord | null) => Promise<void>;
  /** Called for each failed round. The changes are kept, and the next round retries. */
  onFailure: (error: unknown) => void;
  /** Called if the required history has been compacted. Only a full backup can resume the chain. */
  onCompacted: () => void;
  /** Called if the watch fails; it is retried. The failure count starts at 1. */
  onWatchError: (error: unknown, consecutiveFailures: number) => void;
  /** Buffer size that triggers an immediate flush. Default: 8 MiB. The watch pauses at twice this size. */
  flushBytes?: number;
}

const defaultFlushBytes = 8 * 1024 * 1024;
/** How long a round waits for the watch to deliver the writes acknowledged before the round began. */
const catchUpTimeoutMilliseconds = 5_000;
/** Time limit for the final flush on close. */
const finalFlushMilliseconds = 5_000;

export class DeltaRecorder {
  readonly #options: DeltaRecorderOptions;
  readonly #buffer: ChangeBuffer;
  readonly #stop = new AbortController();
  /** Aborts uploads, which get a grace period on close. */
  readonly #abortUploads = new AbortController();
  readonly #watchLoop: Loop;
  readonly #writeLoop: Loop;
  readonly #flushBytes: number;
  /** Resolved when changes are received or written, or the recorder stops. */
  #progress: PromiseWithResolvers<void> | undefined;
  readonly #writeMutex = new Mutex();
  /** Whether an early flush was requested since the last successful one. None is requested while flushes fail. */
  #flushRequested = false;

  /** Starts immediately. */
  constructor(options: DeltaRecorderOptions) {
    this.#options = options;
    this.#flushBytes = options.flushBytes ?? defaultFlushBytes;
    this.#buffer = new ChangeBuffer(options.stored, options.seenRevision);
    this.#watchLoop = new Loop({ round: () => this.#watch(), onError: options.onWatchError });
    this.#writeLoop = new Loop({
      round: async () => {
        await this.flush();
        return options.intervalMilliseconds();
      },
      onError: options.onFailure,
      backoffMilliseconds: { initial: 1_000, max: 30_000 },
    });
  }

  /** Call this when the interval has changed. */
  wake(): void {
    this.#writeLoop.wake();
  }

  /**
   * Writes the changes received so far. They stay buffered on failure.
   * @throws BackupError
   */
  flush(): Promise<void> {
    return this.#writeMutex.runExclusive(() => this.#write());
  }

  /** Stops after a final flush that is limited to a few seconds. */
  async close(): Promise<void> {
    const timer = setTimeout(() => {
      this.#abortUploads.abort();
    }, finalFlushMilliseconds);
    try {
      await Promise.race([this.flush().catch(() => undefined), aborted(this.#abortUploads.signal, this)]);
    } finally {
      clearTimeout(timer);
    }
    this.#abortUploads.abort();
    this.#stop.abort();
    this.#notifyProgress();
    await Promise.all([this.#watchLoop.close(), this.#writeLoop.close()]);
  }

  async #watch(): Promise<number> {
    const { source, onCompacted } = this.#options;
    const { signal } = this.#stop;
    try {
      for await (const changes of source.changes(this.#buffer.seenRevision + 1, signal)) {
        this.#buffer.add(changes);
        this.#notifyProgress();
        if (this.#buffer.bytes >= this.#flushBytes) await this.#applyBackpressure();
      }
    } catch (error) {
      if (!(error instanceof RevisionCompactedError)) throw error;
      onCompacted();
    }
    return Infinity;
  }

  /** Pausing the watch is safe: the store keeps the history, and writers do not wait for the recorder. */
  async #applyBackpressure(): Promise<void> {
    if (!this.#flushRequested) this.#writeLoop.wake();
    this.#flushRequested = true;
    while (this.#buffer.bytes >= 2 * this.#flushBytes && !this.#stop.signal.aborted) await this.#waitForProgress();
  }

  async #write(): Promise<void> {
    const { repository, writer, retries, onStored } = this.#options;
    const coveredAt = await this.#catchUp();
    const content = this.#buffer.content(coveredAt);
    const coverage: Coverage = { revision: content.toRevision, at: content.toTime };
    if (content.changes.length === 0) {
      if (coveredAt === undefined) return;
      this.#buffer.idleUntil(coverage.at);
      const { cluster, system, timeline } = writer;
      const stored = { ...coverage, cluster, system, timeline, storedRevision: content.fromRevision - 1 };
      await withRetries(() => repository.markCovered(stored), retries(), this.#abortUploads.signal);
      await onStored(coverage, null);
      return;
    }
    const record = await withRetries(
      () => repository.writeDelta(content, writer),
      retries(),
      this.#abortUploads.signal,
    );
    this.#buffer.markStored(record);
    this.#flushRequested = false;
    this.#notifyProgress();
    await onStored(coverage, record);
  }

  /**
   * Waits until the watch has delivered all writes acknowledged up to now.
   * @returns that time, or undefined on timeout or if the store's revision is unavailable; coverage is then limited to what
   * was seen
   */
  async #catchUp(): Promise<number | undefined> {
    const { writer, currentRevision } = this.#options;
    const begin = writer.now();
    const deadline = AbortSignal.any([
      this.#stop.signal,
      this.#abortUploads.signal,
      AbortSignal.timeout(catchUpTimeoutMilliseconds),
    ]);
    const revision = await currentRevision().catch(() => undefined);
    if (revision === undefined) return undefined;
    const timedOut = aborted(deadline, this);
    while (this.#buffer.seenRevision < revision) {
      if (deadline.aborted || this.#buffer.bytes >= this.#flushBytes) return undefined;
      await Promise.race([this.#waitForProgress(), timedOut]);
    }
    return begin;
  }

  #waitForProgress(): Promise<void> {
    return (this.#progress ??= Promise.withResolvers()).promise;
  }

  #notifyProgress(): void {
    this.#progress?.resolve();
    this.#progress = undefined;
  }
}
