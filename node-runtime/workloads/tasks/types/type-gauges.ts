/** The gauges by task type. All nodes label the same types, so that queries can take the maximum over the nodes. */
import { taskMetrics } from "@quorumkit/schema";
import { type Metrics, oncePerScrape } from "../../../metrics/metrics.ts";
import type { TaskContext } from "../context.ts";
import { ignoreStoreErrors, maxTypeLabels, otherTypes } from "../metrics.ts";
import { taskStatuses } from "../task.ts";
import { getShare } from "./shares.ts";
import { isDeclared, isHeld, type TypePolicy } from "./type-policy.ts";
import { getHistoryBytes, type TypeUsage } from "./usage.ts";

/** How long a scrape waits for the counts by type. */
const scrapeWaitMilliseconds = 5_000;

interface TypeState {
  readonly type: string;
  readonly usage: TypeUsage;
  readonly policy: TypePolicy;
}

export function registerTypeGauges(metrics: Metrics, deps: TaskContext): void {
  const { counts, policies, reader, settings, now } = deps;
  const readLabels = oncePerScrape(async () => {
    const stored = await policies.all();
    const all = [...(await counts.current(undefined, scrapeWaitMilliseconds))].map(([type, usage]): TypeState => ({
      type,
      usage: { ...usage },
      policy: stored.get(type) ?? {},
    }));
    const rank = ({ usage, policy }: TypeState): number =>
      policy.declared === undefined ? usage.pending + usage.running + usage.scheduled : Number.MAX_SAFE_INTEGER;
    all.sort((a, b) => rank(b) - rank(a) || (a.type < b.type ? -1 : 1));
    const getLabel = ({ type, policy }: TypeState, index: number): string =>
      index < maxTypeLabels || policy.declared !== undefined ? type : otherTypes;
    return { all, byLabel: Map.groupBy(all, getLabel) };
  });
  const collect = (
    gauge: { reset: () => void },
    set: (type: string, states: TypeState[], all: TypeState[]) => unknown,
  ) =>
    ignoreStoreErrors(async () => {
      // A scrape must not wait for the scan after a start.
      if (!counts.isComplete) return;
      const { all, byLabel } = await readLabels();
      gauge.reset();
      await Promise.all([...byLabel].map(([type, states]) => set(type, states, all)));
    });
  metrics.gauge(taskMetrics.byType, (gauge) =>
    collect(gauge, (type, states) => {
      for (const status of taskStatuses)
        gauge.set(
          { type, status },
          sum(states, (usage) => usage[status]),
        );
    }),
  );
  metrics.gauge(taskMetrics.typeBytes, (gauge) =>
    collect(gauge, (type, states) => {
      gauge.set(
        { type, state: "unfinished" },
        sum(states, (usage) => usage.openBytes),
      );
      gauge.set({ type, state: "finished" }, sum(states, getHistoryBytes));
    }),
  );
  metrics.gauge(taskMetrics.deadLetters, (gauge) =>
    collect(gauge, (type, states) => {
      gauge.set(
        { type },
        sum(states, (usage) => usage.deadLetters),
      );
    }),
  );
  metrics.gauge(taskMetrics.typeHeld, (gauge) =>
    collect(gauge, (type, states) => {
      gauge.set({ type }, Number(states.every(({ policy }) => isHeld(policy))));
    }),
  );
  metrics.gauge(taskMetrics.held, (gauge) =>
    ignoreStoreErrors(async () => {
      if (!counts.isComplete) return;
      const held = (await readLabels()).all.filter(({ policy }) => isHeld(policy));
      gauge.set(sum(held, (usage) => usage.pending));
    }),
  );
  metrics.gauge(taskMetrics.typeQueueUsage, (gauge) =>
    collect(gauge, (type, states, all) => {
      const free = settings().maxQueued - sum(all, (usage) => usage.queued);
      const getRatio = ({ usage: { queued }, policy }: TypeState): number => {
        const share = isDeclared(policy, "maxQueued") ? free + queued : getShare(free, queued);
        return queued / Math.max(1, Math.min(share, policy.maxQueued ?? Infinity));
      };
      gauge.set(
        { type },
        states.map(getRatio).reduce((a, b) => Math.max(a, b)),
      );
    }),
  );
  metrics.gauge(taskMetrics.oldestPending, (gauge) =>
    collect(gauge, async (type, states) => {
      const waiting = states.filter(
        ({ usage, policy }) => usage.pending > 0 && (type !== otherTypes || !isHeld(policy)),
      );
      const types = new Set(waiting.map((state) => state.type));
      const read = () =>
        type === otherTypes ? reader.oldestPending((each) => types.has(each)) : reader.oldestPendingOfType(type);
      const oldest = types.size === 0 ? null : await read();
      gauge.set({ type }, oldest === null ? 0 : Math.max(0, now() - oldest.task.queuedAt) / 1000);
    }),
  );
}

function sum(states: readonly TypeState[], read: (usage: TypeUsage) => number): number {
  return states.reduce((total, { usage }) => total + read(usage), 0);
}
