/** What a bulk operation does to one task. */
import { ApiProblem } from "../../../http/problem.ts";
import { assertCapacity } from "../admission.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import type { StoredTask } from "../task-codec.ts";
import { compileFilter } from "../task-filter.ts";
import { getEnqueueTime, isOfType, type Task, type TaskStatus } from "../task.ts";
import { cancel, changeDeadline, redrive, retry } from "../transitions.ts";
import { type BulkAction, type BulkOperation, saveBulkOperation } from "./bulk-operation.ts";

export type ActionDeps = Pick<TaskContext, "settings" | "metrics" | "space" | "now">;

/** A task that changes its status during a scan moves only to a later one of these, unless it is claimed. */
export const openStatuses = ["running", "scheduled", "pending"] as const;

/** What each action can change, in the order in which it scans. */
export const actionStatuses: Readonly<Record<BulkAction, readonly TaskStatus[]>> = {
  cancel: openStatuses,
  delete: [...openStatuses, "failed", "cancelled", "completed"],
  retry: ["failed", "cancelled"],
  redrive: ["pending"],
  "set-retention": openStatuses,
};

/** Whether it changes each task before the task is claimed or expires. The others keep the order of their tasks. */
export function isEager({ action }: BulkOperation): boolean {
  return action !== "retry" && action !== "redrive";
}

/**
 * @returns whether it has changed the task
 * @throws ApiProblem `conflict` if the task matches but cannot be changed; `queue-full`
 */
export function applyOperation(deps: ActionDeps, queue: QueueState, operation: BulkOperation, id: string): boolean {
  const stored = queue.find(id);
  if (stored === null || !matches(operation, stored.task)) return false;
  const { action, actor } = operation;
  if (action === "delete") {
    queue.remove(stored, actor);
    return true;
  }
  const now = deps.now();
  const transition = {
    // With one finish time, they sort by submission, which is the order in which a retry requeues them.
    cancel: () => cancel(stored, undefined, operation.began),
    retry: () => retry(stored, operation.deadline, now),
    redrive: () => {
      const type = getDestination(queue, operation, stored);
      return redrive(stored, type, queue.limits.getPolicy(type).queue?.retention, now);
    },
    "set-retention": () => {
      const retention = queue.limits.getPolicy(stored.task.type).queue?.retention;
      if (retention === undefined || stored.task.message === undefined) return null;
      return changeDeadline(stored, getEnqueueTime(stored.task) + retention);
    },
  }[action]();
  if (transition === null) return false;
  // A dead letter already counts towards its source.
  const { task } = transition.after;
  if (!isEager(operation) && (action === "retry" || task.type !== stored.task.deadLetter?.source))
    assertCapacity(deps, queue, [task], actor);
  queue.write(stored, transition, actor);
  return true;
}

/** Applies the running operations that have not reached a task yet, before it is claimed or expires. Returns the task. */
export function catchUp(deps: ActionDeps, queue: QueueState, id: string): StoredTask | null {
  for (const operation of queue.bulkOperations.values())
    if (operation.state === "running" && isEager(operation) && applyOperation(deps, queue, operation, id))
      saveBulkOperation(queue, { ...operation, changed: operation.changed + 1 });
  return queue.find(id);
}

function matches(
  { action, types, statuses = actionStatuses[action], filter = {}, began }: BulkOperation,
  task: Task,
): boolean {
  const since = task.finishedAt ?? (action === "redrive" ? task.queuedAt : getEnqueueTime(task));
  const isCandidate = since <= began && isOfType(types, task.type) && statuses.includes(task.status);
  return isCandidate && compileFilter(filter)?.(task) !== false;
}

function getDestination(queue: QueueState, operation: BulkOperation, { task }: StoredTask): string {
  const { destination = task.deadLetter?.source, allowedTypes = [] } = operation;
  const skip = (reason: string): ApiProblem => new ApiProblem("conflict", `task ${task.id} ${reason}`);
  if (destination === undefined) throw skip("is not a dead letter, so it needs a destination");
  // Moving the first task of a group would reorder the rest of the scan.
  if (task.orderKey !== undefined && task.deadLetter === undefined) throw skip("is ordered, and not a dead letter");
  if (destination === task.type) throw skip("already has the destination's type");
  if (!isOfType(allowedTypes, destination)) throw skip("came from a type that this credential may not use");
  if (task.message !== undefined && queue.limits.getPolicy(destination).queue === undefined)
    throw skip(`would move to the queue ${destination}, which does not exist`);
  return destination;
}
