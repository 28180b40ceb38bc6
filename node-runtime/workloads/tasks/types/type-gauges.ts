/** The gauges by task type. All nodes label the same types, so that queries can take the maximum over the nodes. */
import { taskMetrics } from "@quorumkit/schema";
import { type Metrics, oncePerScrape } from "../../../metrics/metrics.ts";
import type { TaskContext } from "../context.ts";
import { getPendingSeconds } from "../health.ts";
import { ignoreStoreErrors, maxTypeLabels, otherTypes } from "../metrics.ts";
import { taskStatuses } from "../task.ts";
import { getQueueShare } from "./shares.ts";
import { isHeld, type TypePolicy } from "./type-policy.ts";
import { getHistoryBytes, sumUsage, type TypeUsage } from "./usage.ts";

/** How long a scrape waits for the counts by type. */
const scrapeWaitMilliseconds = 5_000;

/** One type, or all others. */
interface Row {
  readonly type: string;
  readonly usage: TypeUsage;
  readonly held: boolean;
  readonly heldTasks: number;
  readonly queueRatio: number;
  readonly oldestSeconds: number;
}

export function registerTypeGauges(metrics: Metrics, deps: TaskContext): void {
  const read = oncePerScrape(() => readRows(deps));
  const collect = (gauge: { reset: () => void }, set: (row: Row) => void): Promise<void> =>
    ignoreStoreErrors(async () => {
      // A scrape must not wait for the scan after a start.
      const rows = deps.counts.isComplete ? await read() : undefined;
      if (rows !== undefined) gauge.reset();
      rows?.forEach(set);
    });
  metrics.gauge(taskMetrics.byType, (gauge) =>
    collect(gauge, ({ type, usage }) => {
      for (const status of taskStatuses) gauge.set({ type, status }, usage[status]);
    }),
  );
  metrics.gauge(taskMetrics.typeBytes, (gauge) =>
    collect(gauge, ({ type, usage }) => {
      gauge.set({ type, state: "unfinished" }, usage.openBytes);
      gauge.set({ type, state: "finished" }, getHistoryBytes(usage));
    }),
  );
  for (const [definition, select] of [
    [taskMetrics.deadLetters, (row: Row) => row.usage.deadLetters],
    [taskMetrics.typeHeld, (row: Row) => Number(row.held)],
    [taskMetrics.typeQueueUsage, (row: Row) => row.queueRatio],
    [taskMetrics.oldestPending, (row: Row) => row.oldestSeconds],
  ] as const) {
    metrics.gauge(definition, (gauge) =>
      collect(gauge, (row) => {
        gauge.set({ type: row.type }, select(row));
      }),
    );
  }
  metrics.gauge(taskMetrics.held, (gauge) =>
    ignoreStoreErrors(async () => {
      if (deps.counts.isComplete) gauge.set((await read()).reduce((sum, { heldTasks }) => sum + heldTasks, 0));
    }),
  );
}

async function readRows(deps: TaskContext): Promise<Row[]> {
  const { counts, policies, settings } = deps;
  const stored = await policies.all();
  const getPolicy = (type: string): TypePolicy => stored.get(type) ?? {};
  const current = await counts.current(undefined, scrapeWaitMilliseconds);
  const all = [...current];
  const rank = ([type, { pending, running, scheduled }]: [string, TypeUsage]): number =>
    getPolicy(type).declared === undefined ? pending + running + scheduled : Number.MAX_SAFE_INTEGER;
  all.sort((a, b) => rank(b) - rank(a) || (a[0] < b[0] ? -1 : 1));
  const { maxQueued: limit, keyTypes } = settings();
  const total = all.reduce((sum, [, { queued }]) => sum + queued, 0);
  const waiting = { total, get: (type: string) => current.get(type)?.queued ?? 0, getPolicy };
  const getQueueRatio = ([type, { queued, openBytes }]: [string, TypeUsage]): number => {
    const { maxQueued = Infinity, maxQueuedBytes = Infinity } = getPolicy(type);
    const keys = [undefined, ...[...keyTypes.values()].filter((types) => types.includes(type))];
    const shares = keys.map((types) => getQueueShare(limit, type, types, waiting));
    return Math.max(queued / Math.max(1, Math.min(maxQueued, ...shares)), openBytes / maxQueuedBytes);
  };
  const toRow = async ([type, members]: [string, typeof all]): Promise<Row> => {
    const usage = sumUsage(members.map(([, each]) => each));
    const held = members.filter(([name]) => isHeld(getPolicy(name)));
    const heldTasks = held.reduce((sum, [, { pending }]) => sum + pending, 0);
    const queueRatio = members.map(getQueueRatio).reduce((a, b) => Math.max(a, b));
    const names = new Set(members.flatMap(([name]) => (isHeld(getPolicy(name)) ? [] : name)));
    const selection = type === otherTypes ? (name: string) => names.has(name) : type;
    const oldestSeconds = usage.pending === 0 ? 0 : ((await getPendingSeconds(deps, selection)) ?? 0);
    return { type, usage, held: names.size === 0, heldTasks, queueRatio, oldestSeconds };
  };
  const hasLabel = (type: string, index: number): boolean => index < maxTypeLabels || !!getPolicy(type).declared;
  return Promise.all([...Map.groupBy(all, ([type], index) => (hasLabel(type, index) ? type : otherTypes))].map(toRow));
}
