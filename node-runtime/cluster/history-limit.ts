/**
 * Compacts history before it fills the quota. etcd retains a fixed number of revisions regardless of their size, and once
 * the quota is exceeded it rejects all writes until it is repaired.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import type { EtcdClient } from "../store/etcd/client.ts";
import { isCompacted, noAnswer } from "../store/etcd/failures.ts";
import type { MemberMonitor, MemberView } from "../store/etcd/monitor.ts";

interface HistoryLimitOptions {
  client: Pick<EtcdClient, "compact">;
  monitor: Pick<MemberMonitor, "current" | "look">;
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
const usualShare = 0.5;
/** If live data alone exceeds the threshold, compact again after usage has grown by this fraction of the quota. */
const furtherShare = 0.05;
/** Always retained, so that nodes can resume after a lost connection. */
const fewestRevisions = 10;
/** Compaction blocks writes, so each step targets this many bytes and covers at most this fraction of the revisions. */
const stepBytes = 32 * 1024 * 1024;
const largestStep = 0.75;
/** Bytes of quota per millisecond of check interval, capped at one second. Writes can fill a small quota faster than that. */
const bytesPerMillisecond = 1024 * 1024;
/** Minimum bytes in use at which compacting the values of deleted keys is worthwhile. */
const notableBytes = 64 * 1024 * 1024;
const countMilliseconds = 10_000;
/** Time for watchers to receive the delete events. */
const graceMilliseconds = 30_000;
const logMilliseconds = 60_000;
/** etcd frees compacted pages at its next commit. */
const commitMilliseconds = 200;
const compactMilliseconds = 60_000;

export class HistoryLimit {
  readonly #options: HistoryLimitOptions;
  readonly #loop: Loop;
  /** Bytes in use that trigger compaction; 0 before the first check. */
  #limit = 0;
  #compacted = 0;
  #closed = false;
  /** The revision at the previous check. */
  #seen = 0;
  #loggedAt = -Infinity;
  #countedAt = -Infinity;
  /** Highest key count since the last compaction of deleted keys. */
  #mostKeys = 0;
  /** When the key count fell below half of its peak. */
  #halved: { readonly revision: number; readonly at: number } | undefined;

  /** Starts the checks. They run on every member, but only the leader compacts. */
  constructor(options: HistoryLimitOptions) {
    this.#options = options;
    this.#loop = new Loop({
      round: async () => {
        await this.look();
        return options.intervalMilliseconds ?? pauseFor(options.monitor.current);
      },
      onError: (error, row) => {
        if (row === 1) options.log.warn({ err: error }, "history can't be dropped now");
      },
    });
  }

  /** Compacts if usage is above the threshold or many keys were deleted. */
  async look(): Promise<void> {
    const { monitor } = this.#options;
    let view = monitor.current;
    if (view === undefined || view.leaderId !== view.memberId || view.quotaBytes === 0) return;
    // While writes are arriving, the monitor's cached view may be stale.
    if (view.revision !== this.#seen) view = (await monitor.look()) ?? view;
    this.#seen = view.revision;
    await this.#keepRoom(view);
    await this.#forgetDeleted(view);
  }

  /** Compacts the history before a revision, in steps so that writes can proceed in between. */
  async dropBefore(revision: number): Promise<void> {
    const view = await this.#options.monitor.look();
    if (view === undefined) throw noAnswer();
    await this.#drop(view, revision, 0);
  }

  close(): Promise<void> {
    this.#closed = true;
    return this.#loop.close();
  }

  async #keepRoom(before: MemberView): Promise<void> {
    const usual = before.quotaBytes * usualShare;
    const further = before.quotaBytes * furtherShare;
    this.#limit = Math.max(usual, Math.min(this.#limit, before.sizeInUseBytes + further));
    if (before.sizeInUseBytes < this.#limit) return;
    const after = await this.#drop(before, Infinity, usual);
    this.#limit = Math.max(usual, after.sizeInUseBytes + further);
    this.#tell(before, after, "history was dropped, since it filled the quota");
  }

  /** etcd does not distinguish history from live data. Without further writes it would keep deleted values forever. */
  async #forgetDeleted(view: MemberView): Promise<void> {
    const now = this.#now();
    if (this.#halved !== undefined && now - this.#halved.at >= graceMilliseconds) {
      const after = await this.#drop(view, this.#halved.revision, 0);
      this.#halved = undefined;
      this.#tell(view, after, "history was dropped, since most keys were deleted");
    }
    if (view.sizeInUseBytes < notableBytes) this.#mostKeys = 0;
    else if (this.#mostKeys === 0 || now - this.#countedAt >= countMilliseconds) {
      this.#countedAt = now;
      const keys = await this.#options.countKeys();
      const halved = keys < this.#mostKeys / 2;
      if (halved) this.#halved = { revision: view.revision, at: now };
      this.#mostKeys = halved ? keys : Math.max(keys, this.#mostKeys);
    }
  }

  /** Compacts in steps, up to revision `last` at most, until fewer than `bytes` bytes are in use. */
  async #drop(first: MemberView, last: number, bytes: number): Promise<MemberView> {
    let view = first;
    let kept = Math.min(view.revision - this.#compacted, this.#options.keptRevisions);
    let aim = stepBytes;
    while (kept > fewestRevisions && view.sizeInUseBytes >= bytes && this.#compacted < last && !this.#closed) {
      const { revision, sizeInUseBytes } = view;
      kept = Math.max(fewestRevisions, Math.floor(kept * (1 - Math.min(largestStep, aim / sizeInUseBytes))));
      if (!(await this.#compact(Math.min(last, revision - kept)))) continue;
      await delay(commitMilliseconds);
      view = (await this.#options.monitor.look()) ?? view;
      // Each compaction scans all live data, so take larger steps if the revisions turn out to be small.
      aim = sizeInUseBytes - view.sizeInUseBytes < stepBytes / 4 ? aim * 2 : stepBytes;
    }
    return view;
  }

  /** @returns false if the revision was already compacted */
  async #compact(revision: number): Promise<boolean> {
    let done = true;
    try {
      await this.#options.client.compact(revision, { physical: true, timeoutMilliseconds: compactMilliseconds });
    } catch (error) {
      if (!isCompacted(error)) throw error;
      done = false;
    }
    this.#compacted = Math.max(this.#compacted, revision);
    return done;
  }

  #tell(before: MemberView, after: MemberView, message: string): void {
    if (this.#now() - this.#loggedAt < logMilliseconds) return;
    this.#loggedAt = this.#now();
    const { revision, sizeInUseBytes: bytes, quotaBytes: quota } = after;
    const kept = revision - this.#compacted;
    this.#options.log.info({ kept, bytes_before: before.sizeInUseBytes, bytes, quota }, message);
  }

  #now(): number {
    return this.#options.elapsed?.() ?? performance.now();
  }
}

function pauseFor(view: MemberView | undefined): number {
  if (view === undefined || view.leaderId !== view.memberId || view.quotaBytes === 0) return 1_000;
  return Math.min(1_000, view.quotaBytes / bytesPerMillisecond);
}
