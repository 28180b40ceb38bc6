/** Maximal marginal relevance: picks results that are near the query and far from each other. */
import { measureDistance, prepareVector } from "../distance.ts";
import type { Pacer } from "../pacer.ts";
import type { Distance } from "../types.ts";

interface MmrOptions {
  /** From 0, only relevance, to 1. */
  readonly diversity: number;
  readonly count: number;
  readonly metric: Distance;
  readonly pacer: Pacer;
}

/** @param candidates the nearest first */
export async function diversify<Item extends { readonly vector: Float32Array | null }>(
  query: Float32Array,
  candidates: readonly Item[],
  { diversity, count, metric, pacer }: MmrOptions,
): Promise<Item[]> {
  const target = prepareVector(query, metric);
  // The cosine of unit vectors is their dot product.
  const measure = (left: Float32Array, right: Float32Array): number =>
    measureDistance(left, right, metric === "cosine" ? "dot" : metric);
  const pending = candidates.flatMap((item) => {
    const vector = item.vector && prepareVector(item.vector, metric);
    return vector === null ? [] : { item, vector, toQuery: measure(target, vector), toSelected: Infinity };
  });
  const selected: Item[] = [];
  for (let best = 0; selected.length < count;) {
    const [chosen] = pending.splice(best, 1);
    if (chosen === undefined) break;
    selected.push(chosen.item);
    let bestScore = -Infinity;
    for (const [at, each] of pending.entries()) {
      each.toSelected = Math.min(each.toSelected, measure(chosen.vector, each.vector));
      const score = diversity * each.toSelected - (1 - diversity) * each.toQuery;
      if (score > bestScore) {
        best = at;
        bestScore = score;
      }
    }
    if (pacer.isDue) await pacer.pause();
  }
  return selected;
}
