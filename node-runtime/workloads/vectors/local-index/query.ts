/** Ranks documents by vector, by keyword or by both, and renders the results. */
import { searchTimedOut } from "../problems.ts";
import { DocumentList, renderDocument } from "../render.ts";
import type { CollectionIndex } from "./collection-index.ts";
import { toScores } from "./distance.ts";
import { NearestSearch, NeedsLock, type SearchOptions } from "./nearest.ts";
import type { IndexQuery } from "./protocol.ts";

interface Hit {
  readonly key: number;
  readonly score: number;
  readonly distance?: number;
}

/** A hybrid search fuses at least this many results of each kind. */
const minFusionDepth = 100;

/** @returns a JSON array @throws NeedsLock */
export async function runQuery(index: CollectionIndex, query: IndexQuery, options: SearchOptions): Promise<string> {
  if (Date.now() > query.deadline) throw searchTimedOut();
  const { offset, limit, view } = query;
  const results = new DocumentList();
  let missing = false;
  for (const { key, score, distance } of (await rank(index, query, options)).slice(offset)) {
    const row = index.table.read(key, view.includeVector);
    if (row === undefined) {
      missing = true;
      continue;
    }
    const scores = `"score":${score},${distance === undefined ? "" : `"distance":${distance},`}`;
    results.add(renderDocument(row.id, row.document, view, scores));
    if (results.size === limit) return results.toString();
  }
  if (missing && !options.locked) throw new NeedsLock();
  return results.toString();
}

async function rank(index: CollectionIndex, query: IndexQuery, options: SearchOptions): Promise<Hit[]> {
  const { vector, text, filter, alpha } = query;
  const byKeyword = (depth: number): Hit[] =>
    index.table.searchKeywords(text ?? "", filter, depth).map(([key, score]) => ({ key, score }));
  if (vector === null) return byKeyword(query.depth);
  const depth = text === null ? query.depth : Math.max(query.depth, minFusionDepth);
  const neighbors = await new NearestSearch(index, { ...query, depth }, vector, options).run();
  const byVector = neighbors.map(({ key, distance }) => ({ key, ...toScores(distance, index.collection.distance) }));
  if (text === null) return byVector;
  return fuse([
    { hits: byVector.slice(0, depth), weight: alpha },
    { hits: byKeyword(depth), weight: 1 - alpha },
  ]);
}

/** Relative score fusion: scales the scores of each ranking to the range 0 to 1, and adds them up by weight. */
function fuse(rankings: readonly { hits: readonly Hit[]; weight: number }[]): Hit[] {
  const scores = new Map<number, number>();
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
