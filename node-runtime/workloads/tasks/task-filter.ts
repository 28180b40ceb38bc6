/** The conditions by which tasks are listed and changed in bulk. */
import * as z from "zod";
import { time } from "./route-common.ts";
import { errorReasons, type Task } from "./task.ts";

export const taskFilter = z.strictObject({
  error_reason: z.enum(errorReasons).optional(),
  error_contains: z.string().min(1).max(1_000).optional().describe("Part of the error message; case-sensitive"),
  finished_after: time.optional().describe("Inclusive"),
  finished_before: time.optional().describe("Exclusive"),
});

export interface TaskFilter extends z.output<typeof taskFilter> {
  readonly labels?: readonly (readonly [name: string, value: string])[];
}

/** Returns undefined if the filter has no conditions. */
export function compileFilter(filter: TaskFilter): ((task: Task) => boolean) | undefined {
  const { error_reason: reason, error_contains: text, finished_after: after, finished_before: before } = filter;
  const conditions: ((task: Task) => boolean)[] = [];
  for (const [name, value] of filter.labels ?? []) conditions.push(({ labels }) => labels[name] === value);
  if (reason !== undefined) conditions.push(({ error }) => error?.reason === reason);
  if (text !== undefined) conditions.push(({ error }) => error?.message.includes(text) === true);
  if (after !== undefined) conditions.push(({ finishedAt }) => finishedAt !== null && finishedAt >= Date.parse(after));
  if (before !== undefined) conditions.push(({ finishedAt }) => finishedAt !== null && finishedAt < Date.parse(before));
  return conditions.length === 0 ? undefined : (task) => conditions.every((condition) => condition(task));
}
