/** Ranks documents by vector, by keyword or by both, in the same way on every engine. */
import type { IndexQuery } from "./local-index/protocol.ts";
import { hasExactString } from "./tokenizer.ts";
import type { KeywordMatch } from "./types.ts";

export interface Hit<Key> {
  readonly key: Key;
  readonly score: number;
  readonly distance?: number;
}

/** Each function returns at least the `depth` best documents if there are that many, the best first. */
interface Rankers<Key> {
  byVector: (vector: Float32Array, depth: number) => Promise<Hit<Key>[]>;
  /** `match` can differ from that of the query. */
  byKeyword: (text: string, depth: number, match: KeywordMatch) => Promise<Hit<Key>[]> | Hit<Key>[];
}

/** A hybrid search fuses at least this many results of each kind. */
const minFusionDepth = 100;

/** The depth of the search for the pages after the first. Each further search is ten times as deep. */
const pagingDepth = 1_000;

/**
 * A deeper search is more exact, and scales hybrid scores differently. So the ranking always starts with the results of the
 * unpaged search, and later pages continue with the documents that those left out, from searches of fixed depths.
 */
export async function rank<Key>(query: IndexQuery, rankers: Rankers<Key>): Promise<Hit<Key>[]> {
  const { vector, text, limit, offset, depth } = query;
  let hits = await rankTo(limit, query, rankers);
  let ranked = vector !== null && text !== null ? Math.max(limit, minFusionDepth) : limit;
  while (ranked < Math.min(offset + limit, depth) && hits.length >= ranked) {
    const head = hits.slice(0, ranked);
    const known = new Set(head.map(({ key }) => key));
    ranked = Math.min(depth, ranked < pagingDepth ? pagingDepth : 10 * ranked);
    const rest = (await rankTo(ranked, query, rankers)).filter(({ key }) => !known.has(key));
    const ceiling = text === null ? Infinity : (head.at(-1)?.score ?? 0);
    hits = [...head, ...rest.map((hit) => (hit.score > ceiling ? { ...hit, score: ceiling } : hit))];
  }
  return hits;
}

async function rankTo<Key>(
  wanted: number,
  { vector, text, match, alpha }: IndexQuery,
  { byVector, byKeyword }: Rankers<Key>,
): Promise<Hit<Key>[]> {
  if (vector === null) return rankKeywords(text ?? "", wanted, match, byKeyword);
  if (text === null) return byVector(vector, wanted);
  const depth = Math.max(wanted, minFusionDepth);
  return fuse([
    { hits: (await byVector(vector, depth)).slice(0, depth), weight: alpha },
    { hits: await rankKeywords(text, depth, match, byKeyword), weight: 1 - alpha },
  ]);
}

/**
 * BM25 ranks a short document with `CVE-2024-1` above a long one with the requested `CVE-2024-3094`. So if the query has an
 * exact string, the documents that match all of it come first: their scores are raised by the best score.
 */
async function rankKeywords<Key>(
  text: string,
  wanted: number,
  match: KeywordMatch,
  byKeyword: Rankers<Key>["byKeyword"],
): Promise<Hit<Key>[]> {
  if (match !== "any" || !hasExactString(text)) return byKeyword(text, wanted, match);
  const depth = Math.max(wanted, minFusionDepth);
  const partial = await byKeyword(text, depth, "any");
  const scores = new Map(partial.map(({ key, score }) => [key, score]));
  for (const { key, score } of await byKeyword(text, depth, "all")) {
    scores.set(key, (partial[0]?.score ?? 0) + (scores.get(key) ?? score));
  }
  return sortScores(scores).slice(0, wanted);
}

export function byScore(left: Hit<number>, right: Hit<number>): number {
  return right.score - left.score || left.key - right.key;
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
  return sortScores(scores);
}

export function sortScores<Key>(scores: ReadonlyMap<Key, number>): Hit<Key>[] {
  return [...scores].map(([key, score]) => ({ key, score })).sort((left, right) => right.score - left.score);
}
