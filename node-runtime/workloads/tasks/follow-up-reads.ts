/** Reads that follow a linearizable read within the same operation. */
import type { Entry, ReadOptions, Store } from "../../store/store.ts";

/** Reads from one store are monotonic, so these see everything that the first read saw, without another quorum round trip. */
export const followUpRead = { consistency: "stale" } as const satisfies ReadOptions;

/**
 * Reads the entry of each key with a single range request.
 * @param keys ASCII keys with few or no other keys between them in the store
 */
export async function readKeysByRange(store: Store, keys: readonly string[]): Promise<(Entry | null)[]> {
  const sorted = keys.toSorted();
  const first = sorted.at(0);
  const last = sorted.at(-1);
  if (first === undefined || last === undefined) return [];
  const { entries } = await store.range({ start: first, end: `${last}\u0000`, ...followUpRead });
  const found = new Map(entries.map((entry) => [entry.key, entry]));
  return keys.map((key) => found.get(key) ?? null);
}
