/** Ranks documents by vector, by keyword or by both, in the same way on every engine. */
import type { IndexQuery } from "./local-index/protocol.ts";

export interface Hit<Key> {
  readonly key: Key;
  readonly score: number;
  readonly distance?: number;
}

/** Each function returns at least the `depth` best documents if there are that many, the best first. */
interface Rankers<Key> {
  byVector: (vector: Float32Array, depth: number) => Promise<Hit<Key>[]>;
  byKeyword: (text: string, depth: number) => Promise<Hit<Key>[]> | Hit<Key>[];
}

/** A hybrid search fuses at least this many results of each kind. */
const minFusionDepth = 100;

export async function rank<Key>(query: IndexQuery, { byVector, byKeyword }: Rankers<Key>): Promise<Hit<Key>[]> {
  const { vector, text, alpha } = query;
  if (vector === null) return byKeyword(text ?? "", query.depth);
  if (text === null) return byVector(vector, query.depth);
  const depth = Math.max(query.depth, minFusionDepth);
  return fuse([
    { hits: (await byVector(vector, depth)).slice(0, depth), weight: alpha },
    { hits: await byKeyword(text, depth), weight: 1 - alpha },
  ]);
}

/** Returns JSON members, each followed by a comma. */
export function renderScores({ score, distance }: Hit<unknown>): string {
  return `"score":${score},${distance === undefined ? "" : `"distance":${distance},`}`;
}

/** Relative score fusion: scales the scores of each ranking to the range 0 to 1, and adds them up by weight. */
function fuse<Key>(rankings: readonly { hits: readonly Hit<Key>[]; weight: number }[]): Hit<Key>[] {
  const scores = new Map<Key, number>();
  for (const { hits, weight } of rankings) {
    if (weight === 0) continue;
    const lowest = hits.at(-1)?.score ?? 0;
    const spread = (hits[0]?.score ?? 0) - lowest;
    for (const { key, score } of hits) {
      scores.set(key, (scores.get(key) ?? 0) + weight * (spread === 0 ? 1 : (score - lowest) / spread));
    }
  }
  return [...scores].map(([key, score]) => ({ key, score })).sort((left, right) => right.score - left.score);
}
