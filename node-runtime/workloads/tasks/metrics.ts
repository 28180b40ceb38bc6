/** The metrics of the workload. */
import { taskMetrics } from "@quorumkit/schema";
import type { TypedCounter, TypedHistogram, Metrics } from "../../metrics/metrics.ts";
import { StoreError } from "../../store/errors.ts";
import type { TaskComponents } from "./index.ts";
import { keptRecords } from "./ledger.ts";
import { taskStatuses, type TaskState } from "./task.ts";
import type { Transition } from "./transitions.ts";

export class TaskMetrics {
  readonly #counters: Partial<Record<Transition["action"], TypedCounter<never>>>;
  readonly #rejected: TypedCounter<"reason">;
  readonly #failed: TypedCounter<"reason">;
  readonly #conflicts: TypedCounter<never>;
  readonly #queueSeconds: TypedHistogram<never>;
  readonly #runSeconds: TypedHistogram<"outcome">;

  constructor(metrics: Metrics) {
    this.#counters = {
      submit: metrics.counter(taskMetrics.submitted),
      claim: metrics.counter(taskMetrics.claimed),
      complete: metrics.counter(taskMetrics.completed),
      fail: metrics.counter(taskMetrics.attemptsFailed),
      expire: metrics.counter(taskMetrics.expired),
      cancel: metrics.counter(taskMetrics.cancelled),
      retry: metrics.counter(taskMetrics.retried),
    };
    this.#rejected = metrics.counter(taskMetrics.rejected);
    this.#failed = metrics.counter(taskMetrics.failed);
    this.#conflicts = metrics.counter(taskMetrics.claimConflicts);
    this.#queueSeconds = metrics.histogram(taskMetrics.queueSeconds);
    this.#runSeconds = metrics.histogram(taskMetrics.runSeconds);
    // Initialize the series so that rate() sees their first increase.
    for (const reason of ["maintenance", "queue-full"]) this.#rejected.inc({ reason }, 0);
    for (const reason of ["error", "claim-expired", "deadline-exceeded"]) this.#failed.inc({ reason }, 0);
    for (const outcome of ["complete", "fail", "release", "expire", "cancel"]) this.#runSeconds.zero({ outcome });
  }

  /** Counts a transition that this node has committed. */
  observe(before: TaskState | null, { action, after }: Transition, now: number): void {
    this.#counters[action]?.inc();
    if (action === "claim") this.#queueSeconds.observe(Math.max(0, now - after.task.queuedAt) / 1000);
    if (after.task.status === "failed") this.#failed.inc({ reason: after.task.error?.reason ?? "error" });
    if (before !== null && before.claim !== null && after.claim === null) {
      this.#runSeconds.observe({ outcome: action }, Math.max(0, now - before.claim.claimedAt) / 1000);
    }
  }

  reject(reason: "maintenance" | "queue-full"): void {
    this.#rejected.inc({ reason });
  }

  conflict(): void {
    this.#conflicts.inc();
  }
}

/** Registers the gauges. While the store is down, they keep their last values and the other metrics are still served. */
export function registerGauges(metrics: Metrics, { ledgers, maintenance, dispatcher, settings }: TaskComponents): void {
  metrics.gauge(taskMetrics.tasks, (gauge) =>
    ignoreStoreErrors(async () => {
      const { counts } = await ledgers.sum();
      for (const status of taskStatuses) gauge.set({ status }, counts[status]);
    }),
  );
  metrics.gauge(taskMetrics.logEntries, (gauge) =>
    ignoreStoreErrors(async () => {
      gauge.set(keptRecords((await ledgers.sum()).log));
    }),
  );
  metrics.gauge(taskMetrics.maintenance, (gauge) =>
    ignoreStoreErrors(async () => {
      gauge.set((await maintenance.read()) === null ? 0 : 1);
    }),
  );
  metrics.gauge(taskMetrics.queueLimit, (gauge) => {
    gauge.set(settings().maxQueued);
  });
  metrics.gauge(taskMetrics.claimsWaiting, (gauge) => {
    gauge.set(dispatcher.waiting);
  });
}

async function ignoreStoreErrors(read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}
