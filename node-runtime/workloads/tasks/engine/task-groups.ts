/**
 * Keeps the active tasks with one order key in a doubly linked list, and enforces unique keys. A task that leaves its group
 * unblocks the next one in the same transaction.
 */
import { ApiProblem } from "../../../http/problem.ts";
import { getGroupKey, getUniqueKey } from "../layout.ts";
import type { KeyChange } from "../task-codec.ts";
import { isActive, type Task } from "../task.ts";
import type { QueueState } from "./queue-state.ts";

type Links = Pick<Task, "previous" | "next">;

interface Relinking {
  /** The changed task's new links. Undefined if they stay. */
  readonly links?: Links;
  readonly neighbors: readonly (readonly [id: string, links: Links])[];
  readonly operations: readonly KeyChange[];
}

const unchangedLinks: Relinking = { neighbors: [], operations: [] };

/** @throws ApiProblem `conflict` if a task becomes active while another one has its unique key */
export function assertUnique(queue: QueueState, before: Task | undefined, after: Task): void {
  const key = isActive(after) ? getUniqueKey(after) : undefined;
  if (key === undefined || (before?.type === after.type && isActive(before))) return;
  const holder = queue.getValue(key);
  if (holder === null) return;
  throw new ApiProblem("conflict", `the unfinished task ${holder} has the unique_key of task ${after.id}`, {
    members: { task_id: holder },
  });
}

/** Returns how a change of a task changes the groups. Undefined means that it does not exist. */
export function relink(queue: QueueState, before: Task | undefined, after: Task | undefined): Relinking {
  const [left, joined] = [before, after].map((task) => (task && isActive(task) ? getGroupKey(task) : undefined));
  if (left === joined) return unchangedLinks;
  const neighbors: [string, Links][] = [];
  const operations: KeyChange[] = [];
  if (before !== undefined && left !== undefined) {
    const { previous, next } = before;
    if (previous !== undefined) neighbors.push([previous, { next }]);
    if (next !== undefined) neighbors.push([next, { previous }]);
    else if (previous === undefined) operations.push({ operation: "delete", key: left });
    else operations.push({ operation: "put", key: left, value: previous });
  }
  const last = joined === undefined ? undefined : (queue.getValue(joined) ?? undefined);
  if (after !== undefined && joined !== undefined) {
    if (last !== undefined) neighbors.push([last, { next: after.id }]);
    operations.push({ operation: "put", key: joined, value: after.id });
  }
  return { links: { previous: last, next: undefined }, neighbors, operations };
}
