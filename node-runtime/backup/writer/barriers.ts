/**
 * Computes the earliest time at which an etcd revision can have been acknowledged. etcd stores no commit times, and a watch
 * can lag by any amount. But a linearizable read proves that no later revision was acknowledged before the read began.
 */
import { resolutionMilliseconds } from "../repository/point-in-time.ts";

/** Interval between reads while clients are writing, and while they are idle. */
const busyMilliseconds = 20;
const idleMilliseconds = 200;
/** Limits memory while the watch is stalled. Fewer barriers only make the bounds wider. */
const maxPending = 1_000;

export class ReadBarriers {
  readonly #readRevision: () => Promise<number>;
  readonly #now: () => number;
  /** Barriers that the watch has not passed yet, by ascending revision. */
  readonly #pending: { readonly revision: number; at: number }[] = [];
  #passed: number | null = null;
  #busyUntil = 0;
  /** Undefined while a read is in flight. */
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  /**
   * Starts reading immediately.
   * @param readRevision a linearizable read of the store's revision
   */
  constructor(readRevision: () => Promise<number>, now: () => number) {
    this.#readRevision = readRevision;
    this.#now = now;
    void this.#read();
  }

  /** The earliest time at which this revision can have been acknowledged; null if unknown. Call it in revision order. */
  earliest(revision: number): number | null {
    while (this.#pending[0] !== undefined && this.#pending[0].revision < revision) {
      this.#passed = this.#pending[0].at;
      this.#pending.shift();
    }
    const wasIdle = performance.now() > this.#busyUntil;
    this.#busyUntil = performance.now() + resolutionMilliseconds;
    if (wasIdle && this.#timer !== undefined) this.#schedule();
    return this.#passed;
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
  }

  async #read(): Promise<void> {
    this.#timer = undefined;
    const at = this.#now();
    // Without a quorum there is no barrier, and a restore rejects target times in that period.
    const revision = await this.#readRevision().catch(() => undefined);
    const last = this.#pending.at(-1);
    if (last !== undefined && last.revision === revision) last.at = at;
    else if (revision !== undefined && this.#pending.length < maxPending) this.#pending.push({ revision, at });
    this.#schedule();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (this.#closed) return;
    const pause = performance.now() < this.#busyUntil ? busyMilliseconds : idleMilliseconds;
    this.#timer = setTimeout(() => void this.#read(), pause).unref();
  }
}
