/** Merges rankings with the formulas of Qdrant. */
import { sortScores } from "../ranking.ts";
import type { Fusion, Ranked } from "./types.ts";

/** @param rankings each with the best first */
export function fuseRankings(rankings: readonly (readonly Ranked[])[], { method, k = 2, weights }: Fusion): Ranked[] {
  const scores = new Map<string, number>();
  for (const [at, hits] of rankings.entries()) {
    const weight = weights?.[at] ?? 1;
    const parts =
      method === "rrf"
        ? hits.map((_, position) => (weight === 0 ? 0 : 1 / ((position + 1) / weight + k - 1)))
        : standardize(hits).map((score) => weight * score);
    for (const [position, { id }] of hits.entries()) scores.set(id, (scores.get(id) ?? 0) + (parts[position] ?? 0));
  }
  return sortScores(scores).map(({ key, score }) => ({ id: key, score }));
}

/** Distribution-based score fusion maps the mean ± 3 standard deviations to the range 0 to 1. */
function standardize(hits: readonly Ranked[]): number[] {
  // The score for Euclidean distance is not linear.
  const scores = hits.map(({ score, distance }) => (distance === undefined ? score : -distance));
  if (scores.every((score) => score === scores[0])) return scores.map(() => 0.5);
  const mean = scores.reduce((sum, score) => sum + score, 0) / scores.length;
  const variance = scores.reduce((sum, score) => sum + (score - mean) ** 2, 0) / (scores.length - 1);
  return scores.map((score) => 0.5 + (score - mean) / (6 * Math.sqrt(variance)));
}
