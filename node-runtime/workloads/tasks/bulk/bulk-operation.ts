/** A stored change of all tasks that match a filter. */
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Store } from "../../../store/store.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { endedBulkPrefix, runningBulkPrefix } from "../layout.ts";
import type { TaskFilter } from "../task-filter.ts";
import type { TaskStatus } from "../task.ts";

export const bulkActions = ["cancel", "delete", "retry", "redrive", "set-retention"] as const;
export type BulkAction = (typeof bulkActions)[number];

export const bulkStates = ["running", "completed", "cancelled", "failed"] as const;

export interface BulkRequest {
  readonly action: BulkAction;
  readonly actor: string;
  /** Empty means all types. */
  readonly types: readonly string[];
  /** Default: all that the action can change. */
  readonly statuses?: readonly TaskStatus[] | undefined;
  readonly filter?: TaskFilter;
  /** Of retried tasks. Undefined keeps each task's own. */
  readonly deadline?: number | null | undefined;
  /** Of a redrive. Default: each dead letter's source. */
  readonly destination?: string | undefined;
  /** The types to which a redrive may move tasks. Empty means all. */
  readonly allowedTypes?: readonly string[];
  /** It ends after this many tasks, and fails instead of waiting if the queue is full. */
  readonly limit?: number;
  /** Set if it deletes the messages of a deleted SQS queue. */
  readonly deletesQueue?: true;
  /** It leaves alone what has happened to a task after this time. Default: when it is stored. */
  readonly began?: number | undefined;
  /** Where it continues in the index of its first status. */
  readonly position?: string | undefined;
}

export interface BulkOperation extends BulkRequest {
  readonly id: string;
  readonly began: number;
  /** Those that it has not finished, starting with the current one. */
  readonly remaining: readonly TaskStatus[];
  readonly state: (typeof bulkStates)[number];
  /** How many tasks had its types and statuses at its start. Null if they were not counted yet. */
  readonly candidates: number | null;
  readonly changed: number;
  readonly skipped: number;
  /** Why it last skipped a task, waits or has failed. */
  readonly reason?: string | undefined;
  /** The end of the deletion pause at its start or latest step, or 0. */
  readonly pauseEnd?: number;
  readonly endedAt?: number;
}

/** Returns them oldest first. */
export async function readBulkOperations(store: Store, prefix: string): Promise<BulkOperation[]> {
  const operations: BulkOperation[] = [];
  for await (const { entries } of pagesWithPrefix(store, prefix))
    operations.push(...entries.map(({ value }) => JSON.parse(value) as BulkOperation));
  return operations;
}

/** A restore starts a new deletion pause. It must not resume the deletion that it may be meant to undo. */
export function stopIfRestored(operation: BulkOperation, pauseEnd: number): BulkOperation {
  const isRestored = pauseEnd !== 0 && pauseEnd !== operation.pauseEnd;
  if (!isRestored || (operation.action !== "delete" && operation.action !== "cancel")) return operation;
  return { ...operation, state: "cancelled", reason: "the cluster was restored, or its deletion pause was extended" };
}

export function saveBulkOperation(queue: QueueState, operation: BulkOperation): BulkOperation {
  const { id, state } = operation;
  const value = JSON.stringify(operation);
  if (state === "running") {
    queue.bulkOperations.set(id, operation);
    queue.stage({ operations: [{ operation: "put", key: runningBulkPrefix + id, value }] });
    return operation;
  }
  queue.bulkOperations.delete(id);
  const removal = { operation: "delete", key: runningBulkPrefix + id } as const;
  queue.stage({ operations: [removal, { operation: "put", key: endedBulkPrefix + id, value }] });
  return operation;
}

/** Returns a time after the start of every running operation, so that none affects a later task, whatever the clocks say. */
export function getSubmissionTime(queue: QueueState, now: number): number {
  let time = now;
  for (const { began } of queue.bulkOperations.values()) time = Math.max(time, began + 1);
  return time;
}
