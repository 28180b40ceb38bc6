/** Reads that follow a linearizable one in the same piece of work. */
import type { Entry, ReadOptions, Store } from "../../store/store.ts";

/** The reads of one store never go back. So these see all that the first one saw, without asking a quorum again. */
export const following = { consistency: "stale" } as const satisfies ReadOptions;

/** The entry of each key, by one range. @param keys of ASCII, with few or no others between them in the store */
export async function readBetween(store: Store, keys: readonly string[]): Promise<(Entry | null)[]> {
  const sorted = keys.toSorted();
  const [first, last] = [sorted.at(0), sorted.at(-1)];
  if (first === undefined || last === undefined) return [];
  const { entries } = await store.range({ start: first, end: `${last}\u0000`, ...following });
  const found = new Map(entries.map((entry) => [entry.key, entry]));
  return keys.map((key) => found.get(key) ?? null);
}
