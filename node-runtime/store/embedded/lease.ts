/**
 * Lease expiry. Leases and their TTLs are stored in the database, but deadlines only in memory, so a restart resets every
 * lease to its full TTL.
 */
import { LeaseNotFoundError, StoreClosedError } from "../errors.ts";
import { checkPositiveInteger, maximumLeaseMilliseconds } from "../validate.ts";
import type { Lease, LeaseId } from "../store.ts";
import type { Committer } from "./committer.ts";
import type { OpenedState } from "./write-thread.ts";

/** The maximum delay of a Node.js timer. Longer waits are split. */
const maxTimerMilliseconds = 2 ** 31 - 1;
/** Retry delay if an expiry could not be committed. */
const retryMilliseconds = 1000;

interface TrackedLease {
  readonly ttlMilliseconds: number;
  /** On the monotonic clock (performance.now). */
  deadline: number;
  /** Settles when the deletion of the expired lease has been committed or has failed. */
  ending: Promise<void> | null;
}

export class LeaseClock {
  readonly #committer: Committer;
  readonly #leases = new Map<LeaseId, TrackedLease>();
  #timer: NodeJS.Timeout | null = null;
  #timerAt = Infinity;
  #closed = false;

  constructor(committer: Committer) {
    this.#committer = committer;
  }

  /** Synchronizes with the leases in the database, for example after opening it. */
  load(state: OpenedState): void {
    const known = new Set(state.leases.map(({ lease }) => lease));
    for (const lease of this.#leases.keys()) {
      if (!known.has(lease)) this.#leases.delete(lease);
    }
    for (const { lease, ttlMilliseconds } of state.leases) {
      if (!this.#leases.has(lease)) this.#track(lease, ttlMilliseconds);
    }
  }

  async grant(ttlMilliseconds: number): Promise<Lease> {
    checkPositiveInteger("ttlMilliseconds", ttlMilliseconds, maximumLeaseMilliseconds);
    const { lease } = await this.#committer.submit({ kind: "grant", ttlMilliseconds });
    this.#track(lease, ttlMilliseconds);
    return { id: lease, ttlMilliseconds };
  }

  async keepAlive(id: LeaseId): Promise<Lease> {
    if (this.#closed) throw new StoreClosedError();
    const tracked = this.#leases.get(id);
    if (tracked === undefined) throw new LeaseNotFoundError(id);
    if (tracked.ending !== null || tracked.deadline <= performance.now()) {
      // The lease has expired. Report that only after its keys are deleted.
      await (tracked.ending ?? this.#expire(id, tracked));
      throw new LeaseNotFoundError(id);
    }
    tracked.deadline = performance.now() + tracked.ttlMilliseconds;
    return { id, ttlMilliseconds: tracked.ttlMilliseconds };
  }

  async revoke(id: LeaseId): Promise<{ revision: number }> {
    const { revision } = await this.#committer.submit({ kind: "revoke", lease: id });
    this.#leases.delete(id);
    return { revision };
  }

  close(): void {
    this.#closed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #track(lease: LeaseId, ttlMilliseconds: number): void {
    const deadline = performance.now() + ttlMilliseconds;
    this.#leases.set(lease, { ttlMilliseconds, deadline, ending: null });
    this.#wakeAt(deadline);
  }

  #wakeAt(time: number): void {
    if (this.#closed || time >= this.#timerAt) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerAt = time;
    const milliseconds = Math.ceil(Math.max(0, time - performance.now()));
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        this.#timerAt = Infinity;
        this.#revokeExpired();
      },
      Math.min(milliseconds, maxTimerMilliseconds),
    );
    this.#timer.unref();
  }

  /** Revokes expired leases. A keep-alive never resets the timer; this method sees the later deadline and reschedules. */
  #revokeExpired(): void {
    const now = performance.now();
    let next = Infinity;
    for (const [id, tracked] of this.#leases) {
      if (tracked.ending !== null) continue;
      if (tracked.deadline > now) {
        next = Math.min(next, tracked.deadline);
        continue;
      }
      // The store reports the failure, and #expire has scheduled a retry.
      this.#expire(id, tracked).catch(() => undefined);
    }
    if (next !== Infinity) this.#wakeAt(next);
  }

  #expire(id: LeaseId, tracked: TrackedLease): Promise<void> {
    tracked.ending = this.revoke(id)
      .then(() => undefined)
      .catch((error: unknown) => {
        tracked.ending = null;
        if (error instanceof LeaseNotFoundError) {
          this.#leases.delete(id);
          return;
        }
        this.#wakeAt(performance.now() + retryMilliseconds);
        throw error;
      });
    return tracked.ending;
  }
}
