/** Decides whether the queue has room for more tasks: within the total, and within each type's limits or shares. */
import { formatSize } from "../../common/format-size.ts";
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { summarize } from "./layout.ts";
import { taskProblem } from "./problems.ts";
import type { Task } from "./task.ts";
import { getShare } from "./types/shares.ts";
import { isDeclared } from "./types/type-policy.ts";

type AdmissionDeps = Pick<TaskContext, "settings" | "metrics" | "space">;

interface Amount {
  tasks: number;
  bytes: number;
}

/** A limit that new tasks would exceed. */
interface Excess {
  readonly limit: number;
  readonly option: string;
  /** Completes "type … would have". */
  readonly description: string;
}

/**
 * @param tasks would become pending or scheduled
 * @throws ApiProblem `queue-full`
 */
export function assertCapacity(deps: AdmissionDeps, queue: QueueState, tasks: readonly Task[]): void {
  const all: Amount = { tasks: 0, bytes: 0 };
  const byType = new Map<string, Amount>();
  for (const task of tasks) {
    const { type, source = type, bytes } = summarize(task);
    const own = byType.get(source) ?? { tasks: 0, bytes: 0 };
    byType.set(source, own);
    for (const amount of [own, all]) {
      amount.tasks += 1;
      amount.bytes += bytes;
    }
  }
  for (const [type, own] of byType) {
    const excess = checkCount(deps, queue, type, own, all) ?? checkSize(deps, queue, type, own, all);
    if (excess === undefined) continue;
    const { limit, option, description } = excess;
    deps.metrics.reject("queue-full", type);
    throw taskProblem("queue-full", `type ${type} is rejected, because ${description} (${option}); try again later`, {
      headers: { "retry-after": "1" },
      members: { task_type: type, limit, option },
    });
  }
}

function checkCount(
  deps: AdmissionDeps,
  queue: QueueState,
  type: string,
  own: Amount,
  all: Amount,
): Excess | undefined {
  const { maxQueued } = deps.settings();
  const policy = queue.limits.getPolicy(type);
  const total = queue.counts.pending + queue.counts.scheduled;
  const option = "tasks.max_queued";
  if (total + all.tasks > maxQueued) {
    const description = `${total} tasks of all types are waiting, and ${all.tasks} more would exceed the limit of ${maxQueued}`;
    return { limit: maxQueued, option, description };
  }
  const free = maxQueued - total - (all.tasks - own.tasks);
  // This needs no counts by type, which a node lacks just after its start.
  if (policy.maxQueued === undefined && total + own.tasks <= getShare(free, total)) return undefined;
  const { queued, deadLetters } = queue.usage.get(type);
  const state = `${queued} of its tasks are waiting${deadLetters === 0 ? "" : `, including ${deadLetters} dead letters`}`;
  const exceeds = (limit: number, name: string, option: string): Excess | undefined =>
    queued + own.tasks > limit
      ? { limit, option, description: `${state}, and ${own.tasks} more would exceed ${name}` }
      : undefined;
  const share = isDeclared(policy, "maxQueued") ? Infinity : getShare(free, queued);
  return (
    exceeds(policy.maxQueued ?? Infinity, `its limit of ${policy.maxQueued}`, "max_queued of the type") ??
    exceeds(share, `its share of ${share} of the ${maxQueued} that all types may have`, option)
  );
}

function checkSize(
  { space }: AdmissionDeps,
  queue: QueueState,
  type: string,
  own: Amount,
  all: Amount,
): Excess | undefined {
  const policy = queue.limits.getPolicy(type);
  if (policy.maxQueuedBytes === undefined && !queue.isCounted) return undefined;
  const { openBytes } = queue.usage.get(type);
  const free = space.getFreeBytes(queue.usage) - (all.bytes - own.bytes);
  const exceeds = (limit: number, name: string, option: string): Excess | undefined => {
    if (openBytes + own.bytes <= limit) return undefined;
    const state = `its unfinished tasks have ${formatSize(openBytes)}`;
    return {
      limit,
      option,
      description: `${state}, and ${own.bytes} more bytes would exceed ${name} of ${formatSize(limit)}`,
    };
  };
  // A full store rejects the tasks itself, with advice that fits all types.
  const hasShare = !isDeclared(policy, "maxQueuedBytes") && openBytes > space.capacityBytes / 100;
  return (
    exceeds(policy.maxQueuedBytes ?? Infinity, "its limit", "max_queued_size of the type") ??
    exceeds(
      hasShare ? getShare(free, openBytes) : Infinity,
      "its share of the store",
      "storage.max_size, consensus.quota",
    )
  );
}
