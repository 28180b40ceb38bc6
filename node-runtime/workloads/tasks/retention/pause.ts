/**
 * Applies the deletion pause to finished tasks and the operations log. They grow with every task, so a busy cluster could
 * fill its store during the pause and reject new work. Retention therefore runs while the store is nearly full.
 */
import type { HealthCheck } from "../../../common/health-check.ts";
import type { NodeServices } from "../context.ts";

/** Leaves the sweep time to catch up before the store rejects tasks. */
const nearlyFullPercent = 90;

const overrideReason =
  `the store has reached ${nearlyFullPercent}% of its capacity, so task retention applies despite the deletion pause; ` +
  "raise the store's quota, or recover the deleted tasks from a clone";

type RetentionPauseDeps = Pick<NodeServices, "deletionPause" | "store" | "log">;

export class RetentionPause {
  readonly #deps: RetentionPauseDeps;
  /** Stays set until the pause ends, because retention soon brings the store back below the threshold. */
  #wasOverridden = false;

  constructor(deps: RetentionPauseDeps) {
    this.#deps = deps;
  }

  /** @throws StoreError */
  async isActive(): Promise<boolean> {
    const { deletionPause, store, log } = this.#deps;
    if (!(await deletionPause.isActive())) {
      this.#wasOverridden = false;
      return false;
    }
    const { capacityShare = 0 } = await store.status();
    if (capacityShare * 100 < nearlyFullPercent) return true;
    if (!this.#wasOverridden) log.warn(overrideReason);
    this.#wasOverridden = true;
    return false;
  }

  health(): HealthCheck[] {
    return this.#wasOverridden ? [{ name: "task_retention", status: "degraded", reason: overrideReason }] : [];
  }
}
