/** Runs one query. */
import type { JsonParts } from "../../../http/send-json.ts";
import { toBytes } from "../layout.ts";
import { Pacer } from "../pacer.ts";
import { collectionNotFound, invalidBody } from "../problems.ts";
import { DocumentList } from "../render.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import type { Collection } from "../types.ts";
import { allOf } from "./filter.ts";
import { requireVectorName } from "./input.ts";
import { diversify } from "./mmr.ts";
import { PointReader, type ReadRequest } from "./point-reader.ts";
import { createRenderer, type FoundPoint, type Point, readPoints, toDocumentView } from "./points.ts";
import type { Query } from "./query-input.ts";
import { Scroll } from "./scroll.ts";

type QueryDeps = Pick<VectorRouteDeps, "reader" | "searcher" | "settings">;

interface Matches<Item> {
  readonly collection: Collection;
  readonly points: readonly Item[];
}

/** @returns a JSON array of scored points */
export async function runQuery(deps: QueryDeps, request: ReadRequest, query: Query): Promise<JsonParts> {
  const { target, mmr, offset, limit, view } = query;
  const { maxResults, timeout } = deps.settings().search;
  using pacer = new Pacer(Date.now() + timeout, false);
  // Clients send a huge limit to get all matches, which is an error only if there are too many.
  const wanted = mmr?.candidates ?? offset + limit;
  const depth = Math.max(1, Math.min(wanted, maxResults));
  const resolved = Array.isArray(target)
    ? await lookUp(deps, request, target)
    : { vector: target, excluded: undefined };
  const { vector, excluded } = resolved;
  const filter = allOf([
    query.filter,
    excluded === undefined ? null : { operator: "not", filter: { operator: "ids", ids: [excluded] } },
  ]);
  const { collection, points } = await (vector === null
    ? list(deps, request, query, depth)
    : search(deps, request, { ...query, filter }, vector, depth));
  if (points.length === depth && wanted > depth) {
    const field = mmr === undefined ? "limit" : "query.mmr.candidates_limit";
    throw invalidBody(field, `asks for ${wanted} points, more than vectors.search.max_results (${maxResults})`);
  }
  let ranked = points.slice(0, wanted);
  if (mmr !== undefined && vector !== null) {
    ranked = await diversify(vector, ranked, { ...mmr, count: offset + limit, metric: collection.distance, pacer });
  }
  const render = createRenderer(collection, view);
  const results = new DocumentList();
  for (const point of ranked.slice(offset)) {
    results.add(render(point, point.score));
    if (pacer.isDue) await pacer.pause();
  }
  return results.finish();
}

async function lookUp(
  deps: QueryDeps,
  request: ReadRequest,
  ids: string[],
): Promise<{ vector: Float32Array; excluded: string }> {
  const reader = await PointReader.open(deps.reader, request);
  const point = await reader.get(ids);
  if (point.vector === null) throw invalidBody("query", "names a point that has no vector");
  return { vector: point.vector, excluded: point.id };
}

async function list(
  deps: QueryDeps,
  request: ReadRequest,
  query: Query,
  depth: number,
): Promise<Matches<Point & { score: number }>> {
  if (query.threshold !== undefined) throw invalidBody("score_threshold", "needs a query");
  const reader = await PointReader.open(deps.reader, request);
  const points: (Point & { score: number })[] = [];
  for await (const point of new Scroll(reader, query.filter, depth).run(null, query.view.includeVector))
    points.push({ ...point, score: 1 });
  return { collection: reader.collection, points };
}

async function search(
  { searcher }: QueryDeps,
  { scope, name, level }: ReadRequest,
  query: Query,
  vector: Float32Array,
  limit: number,
): Promise<Matches<FoundPoint>> {
  const { filter, ef, threshold } = query;
  const view = toDocumentView(query.view.includeVector || query.mmr !== undefined);
  const options = { filter, ef, limit, view };
  // No native request has such a body, so the two APIs cannot share a cached result by accident.
  const identity = Buffer.concat([Buffer.from(`${JSON.stringify(options)}\0`), toBytes(vector)]);
  const fixed = { collection: name, text: null, mode: "vector", match: "any", alpha: 1, offset: undefined } as const;
  const { collection, results } = await searcher.search(
    scope,
    name,
    { ...fixed, ...options, vector, consistency: level },
    identity,
  );
  if (collection === undefined) throw collectionNotFound(name);
  requireVectorName("using", query.using, collection);
  const found = await readPoints(results);
  // Qdrant's score for Euclid is the distance, so lower is better.
  const isDistance = collection.distance === "l2";
  const points = isDistance ? found.map((point) => ({ ...point, score: point.distance })) : found;
  if (threshold === undefined) return { collection, points };
  return { collection, points: points.filter(({ score }) => (isDistance ? score < threshold : score > threshold)) };
}
