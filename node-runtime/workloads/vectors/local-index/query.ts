/** Runs a search or a list on a collection's index, and renders the results. */
import type { JsonParts } from "../../../http/send-json.ts";
import { readContent, type StoredDocument } from "../layout.ts";
import { Pacer } from "../pacer.ts";
import type { DocumentView } from "../types.ts";
import { toScores } from "../distance.ts";
import { type Hit, rank, renderScores } from "../ranking.ts";
import { DocumentList, renderDocument, renderHit } from "../render.ts";
import { createContentTest } from "../tokenizer.ts";
import { KeywordSearch } from "./keywords.ts";
import { Matcher } from "./matching.ts";
import type { CollectionIndex } from "./collection-index.ts";
import { NearestSearch, NeedsLock, type SearchOptions } from "./nearest.ts";
import type { IndexQuery, ListQuery } from "./protocol.ts";

/**
 * @returns a JSON array
 * @throws NeedsLock
 */
export async function runQuery(index: CollectionIndex, query: IndexQuery, options: SearchOptions): Promise<JsonParts> {
  using pacer = new Pacer(query.deadline, !options.locked);
  const { offset, limit, view, filter } = query;
  const { table } = index;
  const { changes } = table;
  const matcher = new Matcher(table, filter, pacer);
  const hits = query.sparse
    ? await rankSparse(index, query.sparse, Math.min(offset + limit, query.depth), matcher, pacer)
    : await rank(query, {
        byKeyword: (text, depth, match) => new KeywordSearch(table, matcher, pacer).run(text, depth, match),
        byVector: async (vector, depth) => {
          const neighbors = await new NearestSearch(index, { ...query, depth }, vector, {
            threads: options.threads,
            matcher,
            pacer,
          }).run();
          return neighbors.map(({ key, distance }) => ({ key, ...toScores(distance, index.collection.distance) }));
        },
      });
  let hasKeywords: ((content: string) => boolean) | undefined;
  const stillMatches = ({ id, document }: { id: string; document: StoredDocument }): boolean => {
    if (matcher.recheck(id) === undefined) return false;
    if (query.vector !== null || query.sparse !== undefined) return true;
    hasKeywords ??= createContentTest(query.text ?? "", query.match);
    return hasKeywords(readContent(document.content) ?? "");
  };
  const results = new DocumentList();
  let missing = false;
  for (const hit of hits.slice(offset)) {
    if (pacer.isDue) await pacer.pause();
    const row = table.read(hit.key, view.includeVector);
    // A document whose metadata or content has changed keeps its key.
    if (row === undefined || (table.changes !== changes && !stillMatches(row))) {
      missing = true;
      continue;
    }
    const scores = renderScores(hit);
    results.add(view.omitsBody ? renderHit(row.id, scores) : renderDocument(row.id, row.document, view, scores));
    if (results.size === limit) return results.finish();
  }
  if (missing && !options.locked) throw new NeedsLock();
  return results.finish();
}

/** @throws NeedsLock, because a score could combine two revisions of a document */
async function rankSparse(
  { table, collection }: CollectionIndex,
  vector: NonNullable<IndexQuery["sparse"]>,
  depth: number,
  matcher: Matcher,
  pacer: Pacer,
): Promise<Hit<number>[]> {
  const { changes } = table.sparse;
  const scored = await table.sparse.score(vector, collection.sparseVectors?.[vector.name]?.modifier === "idf", pacer);
  const hits = await matcher.select(scored, ({ key }) => key, depth);
  if (table.sparse.changes !== changes) throw new NeedsLock();
  return hits;
}

/** @returns a JSON array, and the ID to continue after if there are more documents */
export async function runList(
  { table }: CollectionIndex,
  query: ListQuery,
  view: DocumentView,
): Promise<{ documents: JsonParts; last: string | null }> {
  using pacer = new Pacer(query.deadline);
  const { changes } = table;
  const matcher = new Matcher(table, query.filter, pacer);
  const rows = await matcher.list({ ...query, limit: query.limit + 1 });
  const documents = new DocumentList();
  for (const listed of rows.slice(0, query.limit)) {
    if (pacer.isDue) await pacer.pause();
    const current = table.changes === changes ? listed : matcher.recheck(listed[1]);
    const row = current && table.read(current[0], view.includeVector);
    if (row !== undefined) documents.add(renderDocument(row.id, row.document, view));
  }
  return { documents: documents.finish(), last: rows.length > query.limit ? (rows.at(-2)?.[1] ?? null) : null };
}
