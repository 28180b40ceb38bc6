/** The metrics of the workload. */
import { taskMetrics } from "@quorumkit/schema";
import { type Metrics, oncePerScrape, type TypedCounter, type TypedHistogram } from "../../metrics/metrics.ts";
import { StoreError } from "../../store/errors.ts";
import { getPendingSeconds } from "./health.ts";
import type { TaskComponents } from "./index.ts";
import { keptRecords, readLedgers } from "./ledger.ts";
import { errorReasons, taskStatuses, type TaskState } from "./task.ts";
import type { Transition } from "./transitions.ts";
import type { StatusCounts } from "./types/type-counts.ts";

/** How long a scrape waits for the counts by type. */
const scrapeWaitMilliseconds = 5_000;

/** Clients choose the types, so their number must be bounded here. */
const maxTypeLabels = 100;

/** Not a valid type. */
const otherTypes = "(other)";

export class TaskMetrics {
  readonly #labelledTypes = new Set<string>();
  readonly #transitions: TypedCounter<"type" | "action">;
  readonly #missedSlots: TypedCounter<never>;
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
    this.#transitions = metrics.counter(taskMetrics.transitions);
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
    this.#transitions.inc({ type: this.#getTypeLabel((before ?? after).task.type), action });
    if (action === "dead-letter") this.#failed.inc({ reason: action });
    else if (after.task.status === "failed") this.#failed.inc({ reason: after.task.error?.reason ?? "error" });
    if (action === "claim") this.#queueSeconds.observe(Math.max(0, now - after.task.queuedAt) / 1000);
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

  missSlots(): void {
    this.#missedSlots.inc();
  }

  #getTypeLabel(type: string): string {
    if (this.#labelledTypes.size < maxTypeLabels) this.#labelledTypes.add(type);
    return this.#labelledTypes.has(type) ? type : otherTypes;
  }
}

/** Registers the gauges. While the store is down, they keep their last values and the other metrics are still served. */
export function registerGauges(metrics: Metrics, deps: TaskComponents): void {
  const { store, maintenance, dispatcher, settings } = deps;
  registerTypeGauges(metrics, deps);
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

function registerTypeGauges(metrics: Metrics, deps: TaskComponents): void {
  // All nodes label the same types, so that queries can take the maximum over the nodes.
  const readTypes = oncePerScrape(async () => {
    const unfinished = ({ pending, running, scheduled }: StatusCounts): number => pending + running + scheduled;
    return [...(await deps.counts.current(undefined, scrapeWaitMilliseconds))].sort(
      ([a, left], [b, right]) => unfinished(right) - unfinished(left) || (a < b ? -1 : 1),
    );
  });
  const collect = (read: (types: [string, StatusCounts][]) => void | Promise<void>): Promise<void> =>
    ignoreStoreErrors(async () => {
      // A scrape must not wait for the scan after a start.
      if (deps.counts.isComplete) await read(await readTypes());
    });
  metrics.gauge(taskMetrics.byType, (gauge) =>
    collect((types) => {
      gauge.reset();
      const rest = types.slice(maxTypeLabels);
      for (const status of taskStatuses) {
        for (const [type, counts] of types.slice(0, maxTypeLabels)) gauge.set({ type, status }, counts[status]);
        if (rest.length > 0)
          gauge.set(
            { type: otherTypes, status },
            rest.reduce((sum, [, counts]) => sum + counts[status], 0),
          );
      }
    }),
  );
  metrics.gauge(taskMetrics.oldestPending, (gauge) =>
    collect(async (types) => {
      const labelled = types.slice(0, maxTypeLabels);
      const ages = await Promise.all(
        labelled.map(async ([type, { pending }]) => (pending === 0 ? 0 : getPendingSeconds(deps, type))),
      );
      gauge.reset();
      for (const [index, [type]] of labelled.entries()) gauge.set({ type }, ages[index] ?? 0);
    }),
  );
  metrics.gauge(taskMetrics.held, (gauge) =>
    collect(async (types) => {
      const held = await deps.policies.held();
      gauge.set(types.reduce((sum, [type, { pending }]) => sum + (held.has(type) ? pending : 0), 0));
    }),
  );
}

async function ignoreStoreErrors(read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}
