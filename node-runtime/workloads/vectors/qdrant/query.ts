/** Runs one query. */
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { ApiProblem } from "../../../http/problem.ts";
import type { JsonParts } from "../../../http/send-json.ts";
import { toBytes } from "../layout.ts";
import { Pacer } from "../pacer.ts";
import { collectionNotFound, invalidBody } from "../problems.ts";
import { DocumentList } from "../render.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import type { Collection, Filter } from "../types.ts";
import { describeMismatch } from "./errors.ts";
import { requireVectorName } from "./input.ts";
import { diversify } from "./mmr.ts";
import { PointReader, type ReadRequest } from "./point-reader.ts";
import { createRenderer, type FoundPoint, readPoints, toDocumentView } from "./points.ts";
import type { Query } from "./query-input.ts";
import { Scroll } from "./scroll.ts";

type QueryDeps = Pick<VectorRouteDeps, "reader" | "searcher" | "settings">;

/** @returns a JSON array of scored points */
export async function runQuery(deps: QueryDeps, request: ReadRequest, query: Query): Promise<JsonParts> {
  const { target, mmr, offset, limit, view } = query;
  if (target === null) return list(deps, request, query);
  const { maxResults, timeout } = deps.settings().search;
  using pacer = new Pacer(Date.now() + timeout, false);
  const wanted = mmr?.candidates ?? offset + limit;
  const { vector, filter } = Array.isArray(target)
    ? await lookUp(deps, request, target, query.filter)
    : { vector: target, filter: query.filter };
  const depth = Math.max(1, Math.min(wanted, maxResults));
  const { collection, points } = await search(deps, request, { ...query, filter }, vector, depth);
  // Clients send a huge limit to get all matches, which is an error only if there are too many.
  if (points.length === depth && wanted > depth) throw tooManyResults(query, maxResults);
  let ranked = points.slice(0, wanted);
  if (mmr !== undefined) {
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

function tooManyResults({ mmr }: Query, maxResults: number): ApiProblem {
  const subject = mmr === undefined ? "limit plus offset" : "candidates_limit";
  return invalidBody("", `${subject} is more than vectors.search.max_results (${maxResults})`);
}

/** A query by ID finds the neighbors of that point. */
async function lookUp(
  { reader }: QueryDeps,
  request: ReadRequest,
  ids: string[],
  filter: Filter | null,
): Promise<{ vector: Float32Array; filter: Filter | null }> {
  const { id, vector } = await (await PointReader.open(reader, request)).get(ids);
  if (vector === null) throw invalidBody("query", "names a point that has no vector");
  return { vector, filter: allOf([filter, { operator: "not", filter: { operator: "ids", ids: [id] } }]) };
}

/** Without a query, Qdrant lists the points by ID, with the score 1. */
async function list(deps: QueryDeps, request: ReadRequest, query: Query): Promise<JsonParts> {
  const { filter, offset, limit, view } = query;
  const { maxResults, timeout } = deps.settings().search;
  if (query.threshold !== undefined) throw invalidBody("score_threshold", "needs a query");
  using pacer = new Pacer(Date.now() + timeout, false);
  const reader = await PointReader.open(deps.reader, request);
  const render = createRenderer(reader.collection, view);
  const results = new DocumentList();
  let count = 0;
  for await (const point of new Scroll(reader, filter, offset + limit).run(null, view.includeVector)) {
    if ((count += 1) > maxResults) throw tooManyResults(query, maxResults);
    if (count > offset) results.add(render(point, 1));
    if (pacer.isDue) await pacer.pause();
  }
  return results.finish();
}

async function search(
  { searcher }: QueryDeps,
  { scope, name, level }: ReadRequest,
  query: Query,
  vector: Float32Array,
  limit: number,
): Promise<{ collection: Collection; points: FoundPoint[] }> {
  const { filter, ef, threshold } = query;
  const view = toDocumentView(query.view.includeVector || query.mmr !== undefined);
  const options = { filter, ef, limit, view };
  // No native request has such a body, so the two APIs cannot share a cached result by accident.
  const identity = Buffer.concat([Buffer.from(`${JSON.stringify(options)}\0`), toBytes(vector)]);
  const fixed = { collection: name, text: null, mode: "vector", match: "any", alpha: 1, offset: undefined } as const;
  const { collection, results } = await searcher.search(
    scope,
    name,
    { ...fixed, ...options, vector, consistency: level, describeMismatch },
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
