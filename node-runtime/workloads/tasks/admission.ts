/** Decides whether the queue has room for more tasks: within the total, and within each type's limits or shares. */
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { summarize, type TaskSummary } from "./layout.ts";
import { taskProblem } from "./problems.ts";
import { spaceLimits } from "./store-space.ts";
import type { Task } from "./task.ts";
import { getQueueShare } from "./types/shares.ts";
import { isDeclared, type TypePolicy } from "./types/type-policy.ts";
import { noUsage, type TypeUsage } from "./types/usage.ts";

type AdmissionDeps = Pick<TaskContext, "settings" | "metrics" | "space">;

/** What the new tasks would use in all, and the most that they may. */
type Limit = readonly [needed: number, limit: number, description: string, option: string];

/**
 * @param tasks would become pending or scheduled
 * @throws ApiProblem `queue-full`
 */
export function assertCapacity(deps: AdmissionDeps, queue: QueueState, tasks: readonly Task[], actor: string): void {
  const byType = Map.groupBy(tasks.map(summarize), (task) => task.source ?? task.type);
  const added = { byType, tasks: tasks.length, bytes: sumBytes([...byType.values()].flat()) };
  for (const type of byType.keys()) {
    const exceeded = listLimits(deps, queue, type, actor, added).find(([needed, limit]) => needed > limit);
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
  actor: string,
  added: { byType: ReadonlyMap<string, readonly TaskSummary[]>; tasks: number; bytes: number },
): Limit[] {
  const { maxQueued } = settings();
  const keyTypes = settings().keyTypes.get(actor);
  const getPolicy = (name: string): TypePolicy => queue.limits.getPolicy(name);
  const policy = getPolicy(type);
  const total = queue.counts.pending + queue.counts.scheduled + added.tasks;
  // A node that has just started waits for its counts by type only if a limit may be near.
  const isNearLimit = (policy.maxQueued ?? policy.maxQueuedBytes) !== undefined || total > 0.8 * maxQueued;
  const getUsage = (name: string): TypeUsage => (queue.isCounted || isNearLimit ? queue.usage.get(name) : noUsage);
  const get = (name: string): number => getUsage(name).queued + (added.byType.get(name)?.length ?? 0);
  const tasks = get(type);
  const share = getQueueShare(maxQueued, type, keyTypes, { total, get, getPolicy });
  const { openBytes } = getUsage(type);
  const bytes = openBytes + sumBytes(added.byType.get(type) ?? []);
  const others = space.liveBytes + added.bytes - bytes;
  const { capacityBytes: capacity } = space;
  const littleBytes = (spaceLimits.littleWork * capacity) / (keyTypes?.length ?? 1);
  const storeShare = Math.floor(Math.max(spaceLimits.work * capacity - others, littleBytes));
  const ofKey = keyTypes === undefined ? "" : `, within that of API key ${actor},`;
  const hasDeclaredSize = isDeclared(policy, "maxQueuedBytes");
  const sizeOption = `${hasDeclaredSize ? "max_queued_size" : "max_queued_bytes"} of the type`;
  return [
    [total, maxQueued, "the limit of waiting tasks for all types", "tasks.max_queued"],
    [tasks, policy.maxQueued ?? Infinity, "its limit of waiting tasks", "max_queued of the type"],
    [tasks, share, `its share of the waiting tasks${ofKey}`, "tasks.max_queued"],
    [bytes, policy.maxQueuedBytes ?? Infinity, "its limit of queued bytes", sizeOption],
    [
      bytes,
      hasDeclaredSize || openBytes === 0 ? Infinity : storeShare,
      `its share of the store's bytes${ofKey}`,
      "storage.max_size, consensus.quota",
    ],
  ];
}

function sumBytes(tasks: readonly TaskSummary[]): number {
  return tasks.reduce((sum, { bytes }) => sum + bytes, 0);
}
