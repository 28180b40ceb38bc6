/** Decides which finished tasks of each type must go. Pure. */
import type { TaskSettings } from "../settings.ts";
import type { FinalStatus } from "../task.ts";
import { splitExcess } from "../types/shares.ts";
import { isDeclared, type PolicyField, type TypePolicy } from "../types/type-policy.ts";
import { getHistoryBytes, type TypeUsage } from "../types/usage.ts";

/** Statuses that share their limits. Failed tasks have their own, so that successful ones cannot evict them. */
export const retentionGroups = [
  { statuses: ["completed", "cancelled"], period: "finishedRetention", count: "maxFinishedTasks" },
  { statuses: ["failed"], period: "failedRetention", count: "maxFailedTasks" },
] as const satisfies readonly { statuses: readonly FinalStatus[]; period: PolicyField; count: PolicyField }[];

export type RetentionGroup = (typeof retentionGroups)[number];

/** The oldest tasks of a type go until none of these applies. */
export interface Removal {
  /** Tasks that finished up to this time. */
  readonly through: number;
  tasks: number;
  bytes: number;
}

export interface RetentionInput {
  readonly retention: TaskSettings["retention"];
  readonly usage: ReadonlyMap<string, TypeUsage>;
  readonly getPolicy: (type: string) => TypePolicy;
  /** The bytes that each type must free, because the store is filling up. */
  readonly forSpace: ReadonlyMap<string, number>;
  /** During the deletion pause, only `forSpace` applies. */
  readonly isPaused: boolean;
  readonly now: number;
}

/** Returns a removal for each type that has tasks in the group. */
export function planRemovals(input: RetentionInput, group: RetentionGroup): Map<string, Removal> {
  const { retention, usage, getPolicy, forSpace, isPaused, now } = input;
  const isFailed = group.count === "maxFailedTasks";
  const count = (each: TypeUsage): number => group.statuses.reduce((sum, status) => sum + each[status], 0);
  const excessTasks = findExcess(input, count, group.count, retention[group.count]);
  const excessBytes = findExcess(input, getHistoryBytes, "maxRetainedBytes", retention.maxBytes);
  const removals = new Map<string, Removal>();
  for (const [type, own] of usage) {
    if (count(own) === 0) continue;
    const period = getPolicy(type)[group.period] ?? (isFailed ? retention.failedTasks : retention.finishedTasks);
    const rule = { through: now - period, tasks: excessTasks.get(type) ?? 0, bytes: excessBytes.get(type) ?? 0 };
    const removal = isPaused ? { through: -Infinity, tasks: 0, bytes: 0 } : rule;
    const bytes = Math.max(removal.bytes, forSpace.get(type) ?? 0);
    // Failed tasks are the last to go.
    removals.set(type, { ...removal, bytes: isFailed ? bytes - own.finishedBytes : bytes });
  }
  return removals;
}

/** Returns what each type has above its own limit, and its part of what all types have above the total. */
function findExcess(
  { usage, getPolicy }: RetentionInput,
  measure: (usage: TypeUsage) => number,
  field: RetentionGroup["count"] | "maxRetainedBytes",
  total: number,
): Map<string, number> {
  const excess = new Map<string, number>();
  const sharing = new Map<string, number>();
  const declared = new Map<string, number>();
  let left = -total;
  for (const [type, own] of usage) {
    const policy = getPolicy(type);
    const kept = Math.min(measure(own), policy[field] ?? Infinity);
    if (kept < measure(own)) excess.set(type, measure(own) - kept);
    (isDeclared(policy, field) ? declared : sharing).set(type, kept);
    left += kept;
  }
  for (const amounts of [sharing, declared]) {
    for (const [type, part] of splitExcess(amounts, left)) {
      excess.set(type, (excess.get(type) ?? 0) + part);
      left -= part;
    }
  }
  return excess;
}
