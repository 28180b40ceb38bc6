/**
 * Drops history before it fills the quota. etcd itself keeps a number of revisions, however large they are, and once the
 * quota is used up it refuses every write for good.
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
  /** Revisions that are kept while there is room. */
  keptRevisions: number;
  /** Number of live keys. */
  countKeys: () => Promise<number>;
  log: Pick<Logger, "info" | "warn">;
  /** Milliseconds of a clock that is never set back. */
  elapsed?: () => number;
  /** By default as the quota asks for. */
  intervalMilliseconds?: number;
}

/** Share of the quota that may be in use before history goes. */
const usualShare = 0.5;
/** Where live data alone is above that, history goes again when so much more of the quota is in use. */
const furtherShare = 0.05;
/** Kept in any case: nodes go on from there after a broken connection. */
const fewestRevisions = 10;
/** Writes wait while etcd drops history, so a step aims at so many bytes, and takes at most such a share of the revisions. */
const stepBytes = 32 * 1024 * 1024;
const largestStep = 0.75;
/** Bytes of quota for each millisecond between two looks, up to a second: writes fill a small quota sooner than that. */
const bytesPerMillisecond = 1024 * 1024;
/** From so many bytes in use on, the values of deleted keys are worth a compaction. */
const notableBytes = 64 * 1024 * 1024;
const countMilliseconds = 10_000;
/** Time for watches to hear of deleted keys. */
const graceMilliseconds = 30_000;
const logMilliseconds = 60_000;
/** etcd frees the pages of a compaction with its next commit. */
const commitMilliseconds = 200;
const compactMilliseconds = 60_000;

export class HistoryLimit {
  readonly #options: HistoryLimitOptions;
  readonly #loop: Loop;
  /** Bytes in use from which on history goes; 0 before the first look. */
  #limit = 0;
  #compacted = 0;
  #closed = false;
  /** The revision at the look before. */
  #seen = 0;
  #loggedAt = -Infinity;
  #countedAt = -Infinity;
  /** The most keys since history went for deleted ones. */
  #mostKeys = 0;
  /** When half of them were gone. */
  #halved: { readonly revision: number; readonly at: number } | undefined;

  /** Begins to look. Runs on every member; the leader's acts. */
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

  /** Drops history where too much is in use, or much was deleted. */
  async look(): Promise<void> {
    const { monitor } = this.#options;
    let view = monitor.current;
    if (view === undefined || view.leaderId !== view.memberId || view.quotaBytes === 0) return;
    // While writes come, what the monitor saw last may be too old.
    if (view.revision !== this.#seen) view = (await monitor.look()) ?? view;
    this.#seen = view.revision;
    await this.#keepRoom(view);
    await this.#forgetDeleted(view);
  }

  /** Drops the history before a revision, in steps that writes get in between. */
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

  /** etcd doesn't tell history from live data, and without further writes it would keep deleted values for good. */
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

  /** Compacts step by step, up to a revision at most, until less than so many bytes are in use. */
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
      // Small revisions beside much live data: each compaction reads all of that, so few are made.
      aim = sizeInUseBytes - view.sizeInUseBytes < stepBytes / 4 ? aim * 2 : stepBytes;
    }
    return view;
  }

  /** @returns false where another compaction was there before */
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
