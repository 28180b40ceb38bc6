/** Runs a search on a collection's index, and renders the results. */
import { toScores } from "../distance.ts";
import { searchTimedOut } from "../problems.ts";
import { rank, renderScores } from "../ranking.ts";
import { DocumentList, renderDocument } from "../render.ts";
import type { CollectionIndex } from "./collection-index.ts";
import { NearestSearch, NeedsLock, type SearchOptions } from "./nearest.ts";
import type { IndexQuery } from "./protocol.ts";

/** @returns a JSON array @throws NeedsLock */
export async function runQuery(index: CollectionIndex, query: IndexQuery, options: SearchOptions): Promise<string> {
  if (Date.now() > query.deadline) throw searchTimedOut();
  const { offset, limit, view, filter } = query;
  const hits = await rank(query, {
    byKeyword: (text, depth) => index.table.searchKeywords(text, filter, depth).map(([key, score]) => ({ key, score })),
    byVector: async (vector, depth) => {
      const neighbors = await new NearestSearch(index, { ...query, depth }, vector, options).run();
      return neighbors.map(({ key, distance }) => ({ key, ...toScores(distance, index.collection.distance) }));
    },
  });
  const results = new DocumentList();
  let missing = false;
  for (const hit of hits.slice(offset)) {
    const row = index.table.read(hit.key, view.includeVector);
    if (row === undefined) {
      missing = true;
      continue;
    }
    results.add(renderDocument(row.id, row.document, view, renderScores(hit)));
    if (results.size === limit) return results.toString();
  }
  if (missing && !options.locked) throw new NeedsLock();
  return results.toString();
}
