/** How the types share a limit: the one that takes the most gives way first. Pure. */
import { isDeclared, type TypePolicy } from "./type-policy.ts";

/**
 * Returns how much one type may have. The types fill 90% of a limit freely. Beyond that, a type may have half of what the
 * others leave, so that room remains even if many of them flood.
 */
export function getShare(limit: number, others: number): number {
  // The additional unit lets a type use a very small limit entirely.
  return Math.max(Math.floor(0.9 * (limit + 1)) - others, Math.ceil((limit - others) / 2));
}

/**
 * Returns how many tasks a type may queue. An API key with several types gets one share, which those divide in the same way, so
 * that a team cannot take more by using more types.
 * @param queued the waiting tasks of all types, and of each
 */
export function getQueueShare(
  limit: number,
  type: string,
  keyTypes: readonly string[] | undefined,
  queued: { total: number; get: (type: string) => number; getPolicy: (type: string) => TypePolicy },
): number {
  const isSharing = (name: string): boolean => !isDeclared(queued.getPolicy(name), "maxQueued");
  const others = queued.total - queued.get(type);
  if (!isSharing(type)) return limit - others;
  const siblings = [...new Set(keyTypes)].filter((name) => name !== type && isSharing(name));
  if (siblings.length === 0) return getShare(limit, others);
  const sameKey = siblings.reduce((sum, name) => sum + queued.get(name), 0);
  return Math.max(0, getShare(getShare(limit, others - sameKey), sameKey));
}

/** Returns how much each type gives up, so that the largest ones are level. The sum is at most `excess`. */
export function splitExcess(amounts: ReadonlyMap<string, number>, excess: number): Map<string, number> {
  const sorted = excess > 0 ? [...amounts].sort(([, a], [, b]) => b - a) : [];
  let sum = 0;
  let level = 0;
  for (const [index, [, amount]] of sorted.entries()) {
    sum += amount;
    level = Math.max(0, (sum - excess) / (index + 1));
    if (level >= (sorted[index + 1]?.[1] ?? 0)) break;
  }
  const parts = new Map<string, number>();
  let left = excess;
  for (const [type, amount] of sorted) {
    const part = Math.min(left, Math.ceil(amount - level));
    if (part <= 0) break;
    parts.set(type, part);
    left -= part;
  }
  return parts;
}
