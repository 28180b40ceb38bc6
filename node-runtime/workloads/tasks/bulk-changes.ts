/** Changes all tasks that match a query, a page at a time. */
import { ApiProblem } from "../../http/problem.ts";
import type { TaskContext } from "./context.ts";
import type { Task } from "./task.ts";
import type { TaskQuery } from "./task-reader.ts";

/** Each task of a page is read with its payload. */
const tasksPerPage = 50;

export type BulkQuery = Omit<TaskQuery, "limit" | "order"> & { readonly limit?: number };

export interface BulkOutcome {
  readonly changed: number;
  /** Tasks that matched, but whose change was rejected as a conflict, or that no longer exist. */
  readonly skipped: number;
  /** Null if all tasks have been visited. */
  readonly nextCursor: string | null;
}

/**
 * @param change gets the task without its payload and result
 * @param signal stops it after the current page
 * @throws the first error of a change; earlier changes stay
 */
export async function changeAll(
  { reader }: Pick<TaskContext, "reader">,
  { limit = Infinity, ...query }: BulkQuery,
  change: (task: Task) => Promise<unknown>,
  signal: AbortSignal,
): Promise<BulkOutcome> {
  let { cursor } = query;
  let changed = 0;
  let skipped = 0;
  do {
    signal.throwIfAborted();
    const size = Math.min(tasksPerPage, limit - changed - skipped);
    const { tasks, nextCursor } = await reader.list({ ...query, cursor, limit: size, order: "ascending" });
    for (const outcome of await Promise.allSettled(tasks.map(({ task }) => change(task)))) {
      if (outcome.status === "fulfilled") changed += 1;
      else if (outcome.reason instanceof ApiProblem && ["conflict", "not-found"].includes(outcome.reason.code))
        skipped += 1;
      else throw outcome.reason;
    }
    cursor = nextCursor ?? undefined;
  } while (cursor !== undefined && changed + skipped < limit);
  return { changed, skipped, nextCursor: cursor ?? null };
}
