/**
 * Allows one disruption at a time in the whole cluster. The node that creates the lock key may act until its lease expires
 * (recovery_timeout). The key then remains for healing_interval so that the cluster can settle. The key's revision is a
 * fencing token: the holder can check at any time whether it still holds the budget.
 */
import * as z from "zod";
import { LeaseNotFoundError } from "../store/errors.ts";
import type { Entry, Store } from "../store/store.ts";
import { parseRecord } from "./presence/records.ts";

export const disruptionKey = "fault-tolerance/disruption";

const recordSchema = z.object({
  state: z.enum(["held", "resting"]),
  node: z.string(),
  target: z.string(),
  since: z.iso.datetime(),
});

/** The current or most recent holder. */
export type DisruptionRecord = z.output<typeof recordSchema>;

export type BudgetStore = Pick<Store, "get" | "txn" | "grantLease" | "revokeLease">;

interface AcquireRequest {
  readonly target: string;
  /** The hold expires after this time. */
  readonly holdMilliseconds: number;
  /** Cooldown after the disruption. */
  readonly cooldownMilliseconds: number;
}

type AcquireResult =
  | { readonly granted: true; readonly hold: DisruptionHold }
  | { readonly granted: false; readonly holder: DisruptionRecord | null };

interface DisruptionBudgetOptions {
  readonly nodeId: string;
  readonly now: () => number;
}

export class DisruptionBudget {
  readonly #options: DisruptionBudgetOptions;

  constructor(options: DisruptionBudgetOptions) {
    this.#options = options;
  }

  /**
   * Acquires the budget if it is free.
   * @throws StoreError if the outcome is unknown; any hold then expires with its lease
   */
  async acquire(store: BudgetStore, request: AcquireRequest): Promise<AcquireResult> {
    const { nodeId, now } = this.#options;
    const currentHolder = await this.holder(store);
    if (currentHolder !== null) return { granted: false, holder: currentHolder };
    const { id: lease } = await store.grantLease(request.holdMilliseconds);
    const since = new Date(now()).toISOString();
    const record = { node: nodeId, target: request.target, since } as const;
    try {
      const { succeeded, revision, results } = await store.txn({
        compare: [{ key: disruptionKey, target: "modRevision", operator: "=", value: 0 }],
        then: [{ operation: "put", key: disruptionKey, value: JSON.stringify({ state: "held", ...record }), lease }],
        else: [{ operation: "get", key: disruptionKey }],
      });
      if (succeeded) {
        const hold = new DisruptionHold({ store, lease, record, revision, rest: request.cooldownMilliseconds });
        return { granted: true, hold };
      }
      const [found] = results;
      await revokeLeaseIfExists(store, lease);
      return { granted: false, holder: found?.operation === "get" ? parseDisruptionRecord(found.entry) : null };
    } catch (error) {
      await revokeLeaseIfExists(store, lease).catch(() => undefined);
      throw error;
    }
  }

  /** Returns the current holder, or the previous one during the cooldown. Returns null if the budget is free. */
  async holder(store: Pick<BudgetStore, "get">): Promise<DisruptionRecord | null> {
    return parseDisruptionRecord(await store.get(disruptionKey));
  }
}

interface HoldOptions {
  store: BudgetStore;
  lease: string;
  record: Omit<DisruptionRecord, "state">;
  revision: number;
  rest: number;
}

export class DisruptionHold {
  readonly #options: HoldOptions;

  constructor(options: HoldOptions) {
    this.#options = options;
  }

  /** The key's revision. It increases from one holder to the next. */
  get revision(): number {
    return this.#options.revision;
  }

  /**
   * Checks that the budget is still held. Call it before every disruptive step.
   * @throws StoreError
   */
  async isHeld(): Promise<boolean> {
    const entry = await this.#options.store.get(disruptionKey);
    return entry?.modRevision === this.#options.revision;
  }

  /**
   * Releases the budget and starts the cooldown.
   * @throws StoreError; the budget is then freed when its lease expires
   */
  async release(): Promise<void> {
    const { store, lease, record, revision, rest } = this.#options;
    const { id: cooldownLease } = await store.grantLease(rest);
    const { succeeded } = await store.txn({
      compare: [{ key: disruptionKey, target: "modRevision", operator: "=", value: revision }],
      then: [
        {
          operation: "put",
          key: disruptionKey,
          value: JSON.stringify({ state: "resting", ...record }),
          lease: cooldownLease,
        },
      ],
    });
    await revokeLeaseIfExists(store, lease);
    if (!succeeded) await revokeLeaseIfExists(store, cooldownLease);
  }
}

async function revokeLeaseIfExists(store: BudgetStore, lease: string): Promise<void> {
  try {
    await store.revokeLease(lease);
  } catch (error) {
    if (!(error instanceof LeaseNotFoundError)) throw error;
  }
}

function parseDisruptionRecord(entry: Entry | null): DisruptionRecord | null {
  if (entry === null) return null;
  // Treat an unparsable record as held.
  const unknown = { state: "held", node: "unknown", target: "unknown", since: new Date(0).toISOString() } as const;
  return parseRecord(recordSchema, entry.value) ?? unknown;
}
