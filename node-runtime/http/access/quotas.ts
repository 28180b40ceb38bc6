/**
 * API key quotas, counted cluster-wide per UTC day. Each node leases part of the day's remainder from the store and counts
 * against it in memory, so a quota is never exceeded, however many nodes there are. A node that stops loses its unused
 * lease: at most a sixteenth of the remainder, and never more than 1000. Lowering a quota during the day does not affect
 * existing leases.
 */
import { z } from "zod";
import type { Compare, Operation, Store } from "../../store/store.ts";
import { ApiProblem } from "../problem.ts";
import { StoreError } from "../../store/errors.ts";
import type { QuotaKind } from "./keyring.ts";

export interface Quota {
  /** Name of the API key. */
  key: string;
  kind: QuotaKind;
  /** Per day. */
  limit: number;
}

/** Keys of the counters: `quota/<API key>/<day>/<kind>`. */
const prefix = "quota/";
const dayMilliseconds = 86_400_000;
const largestLease = 1_000;
const leasedShare = 16;

/** This node's view of one counter. */
interface Count {
  day: string;
  /** Leased but not yet used. */
  credit: number;
  /** The last value read from the store: used or leased by all nodes. */
  used: number;
  /** The revision of that value. 0 if the counter did not exist. */
  revision: number;
  leasing: Promise<void> | undefined;
  /** Spent but not yet deducted. */
  owed: number;
  settling: Promise<void> | undefined;
}

const counterText = z.object({ used: z.int().min(0) });

export class Quotas {
  readonly #store: Pick<Store, "txn">;
  readonly #now: () => number;
  readonly #counts = new Map<string, Count>();

  constructor(store: Pick<Store, "txn">, now: () => number) {
    this.#store = store;
    this.#now = now;
  }

  /**
   * Takes the whole amount or nothing. @returns whether it was available; synchronously if this node can decide locally
   * @throws store errors (as a rejection), in which case nothing was taken
   */
  take(quota: Quota, amount = 1): boolean | Promise<boolean> {
    const count = this.#countOf(quota);
    if (count.credit >= amount) {
      count.credit -= amount;
      return true;
    }
    return isPossible(count, quota, amount) && this.#takeLater(count, quota, amount);
  }

  /** Refunds an amount for work that was not done. Has no effect if it was taken on another day. */
  giveBack(quota: Quota, takenAt: number, amount = 1): void {
    if (dayOf(takenAt) === dayOf(this.#now())) this.#countOf(quota).credit += amount;
  }

  /**
   * Whether anything is left of a quota that is counted after use ({@link spend}). Synchronous if this node can decide
   * locally. If the store is unavailable, the node decides from its own view.
   */
  hasLeft(quota: Quota): boolean | Promise<boolean> {
    const count = this.#countOf(quota);
    if (count.credit > count.owed) return true;
    return isPossible(count, quota, 1 + count.owed) && this.#hasLeftLater(count, quota);
  }

  async #hasLeftLater(count: Count, quota: Quota): Promise<boolean> {
    try {
      await count.settling;
      if (!(await this.take(quota))) return false;
    } catch (error) {
      if (error instanceof StoreError) return true;
      throw error;
    }
    count.credit += 1;
    return true;
  }

  /** Records usage, even beyond the quota, which then leaves nothing. If the store is unavailable, it stays owed. */
  spend(quota: Quota, amount: number): void {
    const count = this.#countOf(quota);
    count.owed += amount;
    if (count.credit >= count.owed) {
      count.credit -= count.owed;
      count.owed = 0;
      return;
    }
    count.settling ??= this.#settle(count, quota).finally(() => {
      count.settling = undefined;
    });
  }

  /** Resolves when the amount that a key owes has been deducted, or cannot be deducted now. */
  async settled(quota: Quota): Promise<void> {
    await this.#countOf(quota).settling;
  }

  async #settle(count: Count, quota: Quota): Promise<void> {
    while (count.owed > 0) {
      const part = Math.min(count.credit, count.owed);
      count.credit -= part;
      count.owed -= part;
      if (count.owed === 0) return;
      const wanted = Math.min(count.owed, quota.limit - count.used);
      if (wanted <= 0) {
        count.owed = 0;
        return;
      }
      try {
        count.leasing ??= this.#lease(count, quota, wanted).finally(() => {
          count.leasing = undefined;
        });
        await count.leasing;
      } catch (error) {
        if (error instanceof StoreError) return;
        throw error;
      }
    }
  }

  /** Returns when today's quotas reset. */
  resetsAt(): Date {
    return new Date((Math.floor(this.#now() / dayMilliseconds) + 1) * dayMilliseconds);
  }

  #countOf({ key, kind }: Quota): Count {
    const day = dayOf(this.#now());
    const name = `${key}/${kind}`;
    const known = this.#counts.get(name);
    if (known?.day === day) return known;
    const count = { day, credit: 0, used: 0, revision: 0, leasing: undefined, owed: 0, settling: undefined };
    this.#counts.set(name, count);
    return count;
  }

  async #takeLater(count: Count, quota: Quota, amount: number): Promise<boolean> {
    while (count.credit < amount) {
      if (!isPossible(count, quota, amount)) return false;
      // Waiting requests share one lease. A request that still lacks credit then requests the next.
      count.leasing ??= this.#lease(count, quota, amount).finally(() => {
        count.leasing = undefined;
      });
      await count.leasing;
    }
    count.credit -= amount;
    return true;
  }

  /** Adds credit, or finds that too little is left. Every failed compare means that another node made progress. */
  async #lease(count: Count, quota: Quota, amount: number): Promise<void> {
    const key = `${prefix}${quota.key}/${count.day}/${quota.kind}`;
    while (count.credit < amount && isPossible(count, quota, amount)) {
      const lease = leaseOf(quota.limit - count.used, amount - count.credit);
      const used = count.used + lease;
      const compare: Compare[] = [{ key, target: "modRevision", operator: "=", value: count.revision }];
      const then: Operation[] = [{ operation: "put", key, value: JSON.stringify({ used }) }];
      if (count.revision === 0) then.push(this.#forgetOldDays(quota, count.day));
      const { succeeded, revision, results } = await this.#store.txn({
        compare,
        then,
        else: [{ operation: "get", key }],
      });
      if (succeeded) {
        Object.assign(count, { used, revision, credit: count.credit + lease });
        return;
      }
      const found = results[0];
      const entry = found?.operation === "get" ? found.entry : null;
      count.used = entry === null ? 0 : counterText.parse(JSON.parse(entry.value)).used;
      count.revision = entry?.modRevision ?? 0;
    }
  }

  /** Keeps yesterday's counters, which a node with a slow clock may still use. */
  #forgetOldDays(quota: Quota, day: string): Operation {
    const start = `${prefix}${quota.key}/`;
    return { operation: "deleteRange", start, end: `${start}${dayOf(Date.parse(day) - dayMilliseconds)}` };
  }
}

/** Whether an amount may still be available in this node's view. A day's counter only increases. */
function isPossible({ used, credit }: Count, { limit }: Quota, amount: number): boolean {
  return used + amount - credit <= limit;
}

/** Returns the error for a request whose API key has exhausted its quota. */
export function quotaExceeded({ key, kind, limit }: Quota, resetsAt: Date, now: number): ApiProblem {
  const seconds = Math.ceil((resetsAt.getTime() - now) / 1000);
  return new ApiProblem(
    "quota-exceeded",
    `the API key ${key} may use ${limit} ${kind} in a day (UTC), and they are used up`,
    {
      headers: { "retry-after": String(seconds) },
      members: { quota: kind, limit, resets_at: resetsAt.toISOString() },
    },
  );
}

function leaseOf(left: number, wanted: number): number {
  return Math.min(left, Math.max(wanted, Math.min(largestLease, Math.floor(left / leasedShare))));
}

function dayOf(milliseconds: number): string {
  return new Date(milliseconds).toISOString().slice(0, 10);
}
