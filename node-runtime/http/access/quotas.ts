/**
 * API key quotas, counted cluster-wide per UTC day. Each node leases part of the day's remainder from the store and counts
 * against it in memory, so a quota is never exceeded, however many nodes there are. A node that stops without releasing its
 * unused lease loses it: at most a sixteenth of the remainder, and never more than 1000. Lowering a quota during the day does
 * not affect existing leases.
 */
import * as z from "zod";
import type { Store } from "../../store/store.ts";
import { ApiProblem } from "../problem.ts";
import { StoreError } from "../../store/errors.ts";
import type { QuotaKind } from "./keyring.ts";
import { dayMilliseconds, SharedCounter, toUtcDay } from "./shared-counter.ts";

export interface Quota {
  /** Name of the API key. */
  key: string;
  kind: QuotaKind;
  /** Per day. */
  limit: number;
}

/** Keys of the counters: `quota/<API key>/<day>/<kind>`. */
const prefix = "quota/";
const maxLease = 1_000;
const leaseDivisor = 16;

/** This node's view of one counter. */
interface LocalCounter {
  day: string;
  /** Leased but not yet used. */
  credit: number;
  /** Used or leased by all nodes. */
  shared: SharedCounter<{ used: number }>;
  leasing: Promise<void> | undefined;
  /** Spent but not yet deducted. */
  owed: number;
  settling: Promise<void> | undefined;
}

const counterSchema = z.object({ used: z.int().min(0) });

export class Quotas {
  readonly #store: Pick<Store, "txn">;
  readonly #now: () => number;
  readonly #counters = new Map<string, LocalCounter>();

  constructor(store: Pick<Store, "txn">, now: () => number) {
    this.#store = store;
    this.#now = now;
  }

  /**
   * Takes the whole amount or nothing.
   * @returns whether it was available; synchronously if this node can decide locally
   * @throws store errors (as a rejection), in which case nothing was taken
   */
  take(quota: Quota, amount = 1): boolean | Promise<boolean> {
    const counter = this.#getCounter(quota);
    if (counter.credit >= amount) {
      counter.credit -= amount;
      return true;
    }
    return mayBeAvailable(counter, quota, amount) && this.#leaseAndTake(counter, quota, amount);
  }

  /**
   * Takes the amount for a request, if its API key has a quota.
   * @returns a function that refunds the unused part
   * @throws ApiProblem `quota-exceeded`, store errors
   */
  async reserve(quota: Quota | undefined, amount: number): Promise<(unused: number) => void> {
    if (quota === undefined) return () => undefined;
    const takenAt = this.#now();
    if (!(await this.take(quota, amount))) throw quotaExceeded(quota, this.resetsAt(), this.#now());
    return (unused) => {
      this.refund(quota, takenAt, unused);
    };
  }

  /** Refunds an amount for work that was not done. Has no effect if it was taken on another day. */
  refund(quota: Quota, takenAt: number, amount = 1): void {
    if (toUtcDay(takenAt) === toUtcDay(this.#now())) this.#getCounter(quota).credit += amount;
  }

  /**
   * Whether anything is left of a quota that is counted after use ({@link spend}). Synchronous if this node can decide
   * locally. If the store is unavailable, the node decides from its own view.
   */
  hasLeft(quota: Quota): boolean | Promise<boolean> {
    const counter = this.#getCounter(quota);
    if (counter.credit > counter.owed) return true;
    return mayBeAvailable(counter, quota, 1 + counter.owed) && this.#hasLeftInStore(counter, quota);
  }

  async #hasLeftInStore(counter: LocalCounter, quota: Quota): Promise<boolean> {
    try {
      await counter.settling;
      if (!(await this.take(quota))) return false;
    } catch (error) {
      if (error instanceof StoreError) return true;
      throw error;
    }
    counter.credit += 1;
    return true;
  }

  /** Records usage, even beyond the quota, which then leaves nothing. If the store is unavailable, it stays owed. */
  spend(quota: Quota, amount: number): void {
    const counter = this.#getCounter(quota);
    counter.owed += amount;
    if (counter.credit >= counter.owed) {
      counter.credit -= counter.owed;
      counter.owed = 0;
      return;
    }
    counter.settling ??= this.#settle(counter, quota).finally(() => {
      counter.settling = undefined;
    });
  }

  /** Resolves when the amount that a key owes has been deducted, or cannot be deducted now. */
  async settled(quota: Quota): Promise<void> {
    await this.#getCounter(quota).settling;
  }

  async #settle(counter: LocalCounter, quota: Quota): Promise<void> {
    while (counter.owed > 0) {
      const part = Math.min(counter.credit, counter.owed);
      counter.credit -= part;
      counter.owed -= part;
      if (counter.owed === 0) return;
      const wanted = Math.min(counter.owed, quota.limit - counter.shared.value.used);
      if (wanted <= 0) {
        counter.owed = 0;
        return;
      }
      try {
        counter.leasing ??= this.#lease(counter, quota, wanted).finally(() => {
          counter.leasing = undefined;
        });
        await counter.leasing;
      } catch (error) {
        if (error instanceof StoreError) return;
        throw error;
      }
    }
  }

  /**
   * Returns how much of today's quota all nodes have used or leased.
   * @throws store errors
   */
  async readLeased(quota: Quota): Promise<number> {
    await this.settled(quota);
    return (await this.#getCounter(quota).shared.read()).used;
  }

  /**
   * Returns this node's unused leases to the cluster. Call it after the last request.
   * @throws store errors
   */
  async releaseLeases(): Promise<void> {
    const today = toUtcDay(this.#now());
    const release = async (counter: LocalCounter): Promise<void> => {
      await Promise.allSettled([counter.settling, counter.leasing]);
      const unused = counter.credit - counter.owed;
      if (counter.day !== today || unused <= 0) return;
      counter.credit -= unused;
      await counter.shared.update(({ used }) => ({ used: Math.max(0, used - unused) }));
    };
    await Promise.all(Array.from(this.#counters.values(), release));
  }

  resetsAt(): Date {
    return new Date((Math.floor(this.#now() / dayMilliseconds) + 1) * dayMilliseconds);
  }

  #getCounter({ key, kind }: Quota): LocalCounter {
    const day = toUtcDay(this.#now());
    const name = `${key}/${kind}`;
    const existing = this.#counters.get(name);
    if (existing?.day === day) return existing;
    const start = `${prefix}${key}/`;
    const shared = new SharedCounter({
      store: this.#store,
      key: `${start}${day}/${kind}`,
      schema: counterSchema,
      initial: { used: 0 },
      // Keeps yesterday's counters, which a node with a slow clock may still use.
      prune: { operation: "deleteRange", start, end: start + toUtcDay(Date.parse(day) - dayMilliseconds) },
    });
    const counter = { day, credit: 0, shared, leasing: undefined, owed: 0, settling: undefined };
    this.#counters.set(name, counter);
    return counter;
  }

  async #leaseAndTake(counter: LocalCounter, quota: Quota, amount: number): Promise<boolean> {
    while (counter.credit < amount) {
      if (!mayBeAvailable(counter, quota, amount)) return false;
      // Waiting requests share one lease. A request that still lacks credit then requests the next.
      counter.leasing ??= this.#lease(counter, quota, amount).finally(() => {
        counter.leasing = undefined;
      });
      await counter.leasing;
    }
    counter.credit -= amount;
    return true;
  }

  /** Adds credit, or finds that too little is left. */
  async #lease(counter: LocalCounter, quota: Quota, amount: number): Promise<void> {
    let lease = 0;
    const leased = await counter.shared.update(({ used }) => {
      if (counter.credit >= amount || !mayBeAvailable(counter, quota, amount)) return undefined;
      lease = computeLeaseSize(quota.limit - used, amount - counter.credit);
      return { used: used + lease };
    });
    if (leased) counter.credit += lease;
  }
}

/** Whether an amount may still be available in this node's view. A day's counter decreases only if a node stops. */
function mayBeAvailable({ shared, credit }: LocalCounter, { limit }: Quota, amount: number): boolean {
  return shared.value.used + amount - credit <= limit;
}

export function quotaExceeded({ key, kind, limit }: Quota, resetsAt: Date, now: number): ApiProblem {
  const seconds = Math.ceil((resetsAt.getTime() - now) / 1000);
  return new ApiProblem(
    "quota-exceeded",
    `the API key ${key} has used up its quota of ${limit} ${kind} per day (UTC)`,
    {
      headers: { "retry-after": String(seconds) },
      members: { quota: kind, limit, resets_at: resetsAt.toISOString() },
    },
  );
}

function computeLeaseSize(left: number, wanted: number): number {
  return Math.min(left, Math.max(wanted, Math.min(maxLease, Math.floor(left / leaseDivisor))));
}
