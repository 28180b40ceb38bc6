/** Decides whether the queue has room for more tasks: within the total, and within each type's limits or shares. */
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { summarize, type TaskSummary } from "./layout.ts";
import { taskProblem } from "./problems.ts";
import { spaceLimits } from "./store-space.ts";
import type { Task } from "./task.ts";
import { getShare } from "./types/shares.ts";
import { isDeclared } from "./types/type-policy.ts";
import { noUsage } from "./types/usage.ts";

type AdmissionDeps = Pick<TaskContext, "settings" | "metrics" | "space">;

/** What the new tasks would use in all, and the most that they may. */
type Limit = readonly [needed: number, limit: number, description: string, option: string];

/**
 * @param tasks would become pending or scheduled
 * @throws ApiProblem `queue-full`
 */
export function assertCapacity(deps: AdmissionDeps, queue: QueueState, tasks: readonly Task[]): void {
  const all = tasks.map(summarize);
  for (const [type, own] of Map.groupBy(all, (task) => task.source ?? task.type)) {
    const exceeded = listLimits(deps, queue, type, { own, all }).find(([needed, limit]) => needed > limit);
    if (exceeded === undefined) continue;
    const [needed, limit, description, option] = exceeded;
    const { deadLetters } = queue.isCounted ? queue.usage.get(type) : noUsage;
    const excess = `${description} is ${limit} (${option}), and this would need ${needed}`;
    const cause = deadLetters === 0 ? "" : `, including its ${deadLetters} dead letters`;
    deps.metrics.reject("queue-full", type);
    throw taskProblem("queue-full", `type ${type} is rejected: ${excess}${cause}; try again later`, {
      headers: { "retry-after": "1" },
      members: { task_type: type, limit, option },
    });
  }
}

function listLimits(
  { settings, space }: AdmissionDeps,
  queue: QueueState,
  type: string,
  { own, all }: Record<"own" | "all", readonly TaskSummary[]>,
): Limit[] {
  const { maxQueued } = settings();
  const policy = queue.limits.getPolicy(type);
  const total = queue.counts.pending + queue.counts.scheduled + all.length;
  // A node that has just started waits for its counts by type only if a limit may be near.
  const isNearLimit = (policy.maxQueued ?? policy.maxQueuedBytes) !== undefined || total > getShare(maxQueued, 0);
  const { queued, openBytes } = queue.isCounted || isNearLimit ? queue.usage.get(type) : noUsage;
  const tasks = queued + own.length;
  const bytes = openBytes + sumBytes(own);
  const share = isDeclared(policy, "maxQueued") ? Infinity : getShare(maxQueued, total - tasks);
  const others = space.liveBytes + sumBytes(all) - bytes;
  const { capacityBytes: capacity } = space;
  const storeShare = Math.floor(Math.max(spaceLimits.work * capacity - others, spaceLimits.littleWork * capacity));
  const hasDeclaredSize = isDeclared(policy, "maxQueuedBytes");
  const sizeOption = `${hasDeclaredSize ? "max_queued_size" : "max_queued_bytes"} of the type`;
  return [
    [total, maxQueued, "the limit of waiting tasks for all types", "tasks.max_queued"],
    [tasks, policy.maxQueued ?? Infinity, "its limit of waiting tasks", "max_queued of the type"],
    [tasks, share, "its share of the waiting tasks", "tasks.max_queued"],
    [bytes, policy.maxQueuedBytes ?? Infinity, "its limit of queued bytes", sizeOption],
    [
      bytes,
      hasDeclaredSize || openBytes === 0 ? Infinity : storeShare,
      "its share of the store's bytes",
      "storage.max_size, consensus.quota",
    ],
  ];
}

function sumBytes(tasks: readonly TaskSummary[]): number {
  return tasks.reduce((sum, { bytes }) => sum + bytes, 0);
}
