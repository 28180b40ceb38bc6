/** How the types share a limit: the one that takes the most gives way first. Pure. */

/** A type may take this many times what stays free, which is 90% of what the others leave. */
const shareFactor = 9;

/**
 * Returns how much a type may have in all. Something always stays free for a type that has less.
 * @param free what no type uses
 * @param used by this type
 */
export function getShare(free: number, used: number): number {
  // The additional unit lets a type use a very small limit entirely.
  return Math.max(0, Math.floor(((free + used + 1) * shareFactor) / (shareFactor + 1)));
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
