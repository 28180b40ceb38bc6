/**
 * Compacts history before it fills the quota. etcd retains a fixed number of revisions regardless of their size, and once
 * the quota is exceeded it rejects all writes until it is repaired.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { logFirstFailure, Loop } from "../common/loop.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { isCompacted, createUnresponsiveError } from "../store/etcd/failures.ts";
import type { MemberMonitor, MemberView } from "../store/etcd/monitor.ts";
import { isAtSizeLimit } from "../store/etcd/size-limit.ts";

interface HistoryCompactorOptions {
  client: Pick<EtcdClient, "compact">;
  monitor: Pick<MemberMonitor, "current" | "poll">;
  /** Revisions to retain while there is enough space. */
  keptRevisions: number;
  /** Number of live keys. */
  countKeys: () => Promise<number>;
  log: Pick<Logger, "info" | "warn">;
  /** Monotonic clock, in milliseconds. */
  elapsed?: () => number;
  /** Default: derived from the quota. */
  intervalMilliseconds?: number;
}

/** Fraction of the quota in use that triggers compaction. */
const compactionThresholdRatio = 0.5;
/** If live data alone exceeds the threshold, compact again after usage has grown by this fraction of the quota. */
const thresholdStepRatio = 0.05;
/** Always retained, so that nodes can resume after a lost connection. */
const minKeptRevisions = 10;
/** Compaction blocks writes, so each step targets this many bytes and covers at most this fraction of the revisions. */
const stepBytes = 32 * 1024 * 1024;
const maxStepRatio = 0.75;
/** Bytes of quota per millisecond of check interval, capped at one second. Writes can fill a small quota faster than that. */
const bytesPerMillisecond = 1024 * 1024;
/** Minimum bytes in use at which compacting the values of deleted keys is worthwhile. */
const minBytesForDeleteCompaction = 64 * 1024 * 1024;
const keyCountIntervalMilliseconds = 10_000;
/** Time for watchers to receive the delete events. */
const graceMilliseconds = 30_000;
/** The same for a full store, where clients are waiting for the space. */
const fullGraceMilliseconds = 3_000;
const logIntervalMilliseconds = 60_000;
/** etcd frees compacted pages at its next commit. */
const commitDelayMilliseconds = 200;
const compactTimeoutMilliseconds = 60_000;

export class HistoryCompactor {
  readonly #options: HistoryCompactorOptions;
  readonly #loop: Loop;
  /** Bytes in use that trigger compaction; 0 before the first check. */
  #thresholdBytes = 0;
  #compacted = 0;
  #closed = false;
  /** The revision at the previous check. */
  #lastRevision = 0;
  #loggedAt = -Infinity;
  #countedAt = -Infinity;
  /** Highest key count since the last compaction of deleted keys. */
  #peakKeyCount = 0;
  /** When the key count fell below half of its peak. */
  #halved: { readonly revision: number; readonly at: number } | undefined;
  /** The next compaction of a full store. */
  #full: { readonly revision: number; readonly at: number } | undefined;

  /** Starts the checks. They run on every member, but only the leader compacts. */
  constructor(options: HistoryCompactorOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: async () => {
        await this.check();
        return options.intervalMilliseconds ?? computeCheckInterval(options.monitor.current);
      },
      onError: logFirstFailure(options.log, "cannot compact the history"),
    });
  }

  async check(): Promise<void> {
    const { monitor } = this.#options;
    let view = monitor.current;
    if (view === undefined || view.leaderId !== view.memberId || view.quotaBytes === 0) return;
    // While writes are arriving, the monitor's cached view may be stale.
    if (view.revision !== this.#lastRevision) view = (await monitor.poll()) ?? view;
    this.#lastRevision = view.revision;
    await this.#compactIfOverThreshold(view);
    await this.#compactAfterDeletes(view);
    await this.#compactIfFull(view);
  }

  /** Compacts the history before a revision, in steps so that writes can proceed in between. */
  async compactBefore(revision: number): Promise<void> {
    const view = await this.#options.monitor.poll();
    if (view === undefined) throw createUnresponsiveError();
    await this.#compactInSteps(view, revision, 0);
  }

  close(): Promise<void> {
    this.#closed = true;
    return this.#loop.close();
  }

  async #compactIfOverThreshold(before: MemberView): Promise<void> {
    const baseThreshold = before.quotaBytes * compactionThresholdRatio;
    const headroom = before.quotaBytes * thresholdStepRatio;
    this.#thresholdBytes = Math.max(baseThreshold, Math.min(this.#thresholdBytes, before.sizeInUseBytes + headroom));
    if (before.sizeInUseBytes < this.#thresholdBytes) return;
    const after = await this.#compactInSteps(before, Infinity, baseThreshold);
    this.#thresholdBytes = Math.max(baseThreshold, after.sizeInUseBytes + headroom);
    this.#logCompaction(before, after, "compacted the history because it was filling the quota");
  }

  /** etcd does not distinguish history from live data. Without further writes it would keep deleted values forever. */
  async #compactAfterDeletes(view: MemberView): Promise<void> {
    const now = this.#now();
    if (this.#halved !== undefined && now - this.#halved.at >= graceMilliseconds) {
      const after = await this.#compactInSteps(view, this.#halved.revision, 0);
      this.#halved = undefined;
      this.#logCompaction(view, after, "compacted the history because most keys were deleted");
    }
    if (view.sizeInUseBytes < minBytesForDeleteCompaction) this.#peakKeyCount = 0;
    else if (this.#peakKeyCount === 0 || now - this.#countedAt >= keyCountIntervalMilliseconds) {
      this.#countedAt = now;
      const keys = await this.#options.countKeys();
      const halved = keys < this.#peakKeyCount / 2;
      if (halved) this.#halved = { revision: view.revision, at: now };
      this.#peakKeyCount = halved ? keys : Math.max(keys, this.#peakKeyCount);
    }
  }

  /** Frees the space of deleted keys in a full store, which no longer grows. Even its latest revision may be a large deletion. */
  async #compactIfFull(view: MemberView): Promise<void> {
    if (!isAtSizeLimit(view) || view.revision <= this.#compacted) {
      this.#full = undefined;
      return;
    }
    const { revision, at } = (this.#full ??= { revision: view.revision, at: this.#now() });
    if (this.#now() - at < fullGraceMilliseconds) return;
    this.#full = undefined;
    await this.#compact(revision);
  }

  /** Compacts in steps, up to revision `last` at most, until fewer than `bytes` bytes are in use. */
  async #compactInSteps(first: MemberView, last: number, bytes: number): Promise<MemberView> {
    let view = first;
    let kept = Math.min(view.revision - this.#compacted, this.#options.keptRevisions);
    let targetBytes = stepBytes;
    while (kept > minKeptRevisions && view.sizeInUseBytes >= bytes && this.#compacted < last && !this.#closed) {
      const { revision, sizeInUseBytes } = view;
      kept = Math.max(minKeptRevisions, Math.floor(kept * (1 - Math.min(maxStepRatio, targetBytes / sizeInUseBytes))));
      if (!(await this.#compact(Math.min(last, revision - kept)))) continue;
      await delay(commitDelayMilliseconds);
      view = (await this.#options.monitor.poll()) ?? view;
      // Each compaction scans all live data, so take larger steps if the revisions turn out to be small.
      targetBytes = sizeInUseBytes - view.sizeInUseBytes < stepBytes / 4 ? targetBytes * 2 : stepBytes;
    }
    return view;
  }

  /** @returns false if the revision was already compacted */
  async #compact(revision: number): Promise<boolean> {
    let done = true;
    try {
      await this.#options.client.compact(revision, { physical: true, timeoutMilliseconds: compactTimeoutMilliseconds });
    } catch (error) {
      if (!isCompacted(error)) throw error;
      done = false;
    }
    this.#compacted = Math.max(this.#compacted, revision);
    return done;
  }

  #logCompaction(before: MemberView, after: MemberView, message: string): void {
    if (this.#now() - this.#loggedAt < logIntervalMilliseconds) return;
    this.#loggedAt = this.#now();
    const { revision, sizeInUseBytes: bytes, quotaBytes: quota } = after;
    const kept = revision - this.#compacted;
    this.#options.log.info({ kept, bytes_before: before.sizeInUseBytes, bytes, quota }, message);
  }

  #now(): number {
    return this.#options.elapsed?.() ?? performance.now();
  }
}

function computeCheckInterval(view: MemberView | undefined): number {
  if (view === undefined || view.leaderId !== view.memberId || view.quotaBytes === 0) return 1_000;
  return Math.min(1_000, view.quotaBytes / bytesPerMillisecond);
}
