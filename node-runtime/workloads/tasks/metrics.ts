/** The metrics of the workload. */
import { taskMetrics } from "@quorumkit/schema";
import type { Metrics, TypedCounter, TypedHistogram } from "../../metrics/metrics.ts";
import { StoreError } from "../../store/errors.ts";
import type { TaskComponents } from "./index.ts";
import { keptRecords, readLedgers } from "./ledger.ts";
import type { TaskSettings } from "./settings.ts";
import { errorReasons, taskStatuses, type TaskState } from "./task.ts";
import type { Transition } from "./transitions.ts";

/** Clients choose the types, so their number must be bounded here. */
export const maxTypeLabels = 100;

/** Not a valid type. */
export const otherTypes = "(other)";

export class TaskMetrics {
  readonly #settings: () => TaskSettings;
  readonly #labelledTypes = new Set<string>();
  readonly #transitions: TypedCounter<"type" | "action">;
  readonly #typeRejected: TypedCounter<"type">;
  readonly #typeFailed: TypedCounter<"type">;
  readonly #missedSlots: TypedCounter<never>;
  readonly #counters: Partial<Record<Transition["action"], TypedCounter<never>>>;
  readonly #rejected: TypedCounter<"reason">;
  readonly #failed: TypedCounter<"reason">;
  readonly #conflicts: TypedCounter<never>;
  readonly #queueSeconds: TypedHistogram<never>;
  readonly #runSeconds: TypedHistogram<"outcome">;

  constructor(metrics: Metrics, settings: () => TaskSettings) {
    this.#settings = settings;
    this.#counters = {
      submit: metrics.counter(taskMetrics.submitted),
      claim: metrics.counter(taskMetrics.claimed),
      complete: metrics.counter(taskMetrics.completed),
      fail: metrics.counter(taskMetrics.attemptsFailed),
      expire: metrics.counter(taskMetrics.expired),
      cancel: metrics.counter(taskMetrics.cancelled),
      retry: metrics.counter(taskMetrics.retried),
    };
    this.#transitions = metrics.counter(taskMetrics.transitions);
    this.#typeRejected = metrics.counter(taskMetrics.typeRejected);
    this.#typeFailed = metrics.counter(taskMetrics.typeFailed);
    this.#missedSlots = metrics.counter(taskMetrics.missedSlots);
    this.#rejected = metrics.counter(taskMetrics.rejected);
    this.#failed = metrics.counter(taskMetrics.failed);
    this.#conflicts = metrics.counter(taskMetrics.claimConflicts);
    this.#queueSeconds = metrics.histogram(taskMetrics.queueSeconds);
    this.#runSeconds = metrics.histogram(taskMetrics.runSeconds);
    // Initialize the series so that rate() sees their first increase.
    for (const reason of ["maintenance", "queue-full"]) this.#rejected.inc({ reason }, 0);
    for (const reason of [...errorReasons, "dead-letter"]) this.#failed.inc({ reason }, 0);
    for (const outcome of ["complete", "fail", "release", "expire", "cancel"]) this.#runSeconds.zero({ outcome });
  }

  /** Counts a transition that this node has committed. */
  observe(before: TaskState | null, { action, after }: Transition, now: number): void {
    this.#counters[action]?.inc();
    const type = this.#getTypeLabel((before ?? after).task.type);
    this.#transitions.inc({ type, action });
    const isDeadLetter = after.task.deadLetter !== undefined && after.task.type !== before?.task.type;
    if (isDeadLetter || after.task.status === "failed") {
      this.#failed.inc({ reason: isDeadLetter ? "dead-letter" : (after.task.error?.reason ?? "error") });
      this.#typeFailed.inc({ type });
    }
    if (action === "claim") this.#queueSeconds.observe(Math.max(0, now - after.task.queuedAt) / 1000);
    if (before !== null && before.claim !== null && after.claim === null) {
      this.#runSeconds.observe({ outcome: action }, Math.max(0, now - before.claim.claimedAt) / 1000);
    }
  }

  reject(reason: "maintenance" | "queue-full", type?: string): void {
    this.#rejected.inc({ reason });
    if (type !== undefined) this.#typeRejected.inc({ type: this.#getTypeLabel(type) });
  }

  conflict(): void {
    this.#conflicts.inc();
  }

  missSlots(): void {
    this.#missedSlots.inc();
  }

  #getTypeLabel(type: string): string {
    if (this.#labelledTypes.has(type)) return type;
    // Many short-lived types must not take the labels of the declared ones.
    if (this.#labelledTypes.size >= maxTypeLabels && !this.#settings().declaredTypes.has(type)) return otherTypes;
    this.#labelledTypes.add(type);
    for (const counter of [this.#typeRejected, this.#typeFailed]) counter.inc({ type }, 0);
    return type;
  }
}

/** Registers the gauges. While the store is down, they keep their last values and the other metrics are still served. */
export function registerGauges(metrics: Metrics, deps: TaskComponents): void {
  const { store, maintenance, dispatcher, settings } = deps;
  metrics.gauge(taskMetrics.tasks, (gauge) =>
    ignoreStoreErrors(async () => {
      const { counts } = (await readLedgers(store)).sum;
      for (const status of taskStatuses) gauge.set({ status }, counts[status]);
    }),
  );
  metrics.gauge(taskMetrics.logEntries, (gauge) =>
    ignoreStoreErrors(async () => {
      gauge.set(keptRecords((await readLedgers(store)).sum.log));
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

export async function ignoreStoreErrors(read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}
