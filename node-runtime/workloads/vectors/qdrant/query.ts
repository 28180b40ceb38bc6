/** Runs one query. */
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { JsonParts } from "../../../http/send-json.ts";
import { stringifyExact } from "../exact-json.ts";
import { toBytes } from "../layout.ts";
import { Pacer } from "../pacer.ts";
import { collectionNotFound, invalidBody, tooManyResults } from "../problems.ts";
import { DocumentList } from "../render.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import { meetsThreshold } from "../stages/staged-search.ts";
import type { Stage } from "../stages/types.ts";
import type { Collection, SparseVector } from "../types.ts";
import { describeMismatch } from "./errors.ts";
import { describeUnsupported, requireVectorName } from "./input.ts";
import { diversify } from "./mmr.ts";
import { PointReader, type ReadRequest } from "./point-reader.ts";
import { createRenderer, type FoundPoint, readPoints, toDocumentView } from "./points.ts";
import type { Query, QueryStage } from "./query-input.ts";
import { Scroll } from "./scroll.ts";

interface Found {
  readonly collection: Collection;
  readonly points: readonly FoundPoint[];
}

type QueryDeps = Pick<VectorRouteDeps, "reader" | "searcher" | "settings">;

/**
 * @param hasScores false for the records of a scroll
 * @returns a JSON array of points, or of groups
 */
export async function runQuery(
  deps: QueryDeps,
  request: ReadRequest,
  query: Query,
  hasScores = true,
): Promise<JsonParts> {
  if (query.ranking === null && query.prefetch.length === 0 && query.grouping === undefined)
    return list(deps, request, query);
  using pacer = new Pacer(Date.now() + deps.settings().search.timeout, false);
  const { collection, points } = await findPoints(deps, request, query, pacer);
  const render = createRenderer(collection, query.view);
  const results = new DocumentList();
  for (const [at, point] of points.entries()) {
    const { group, score, distance = score } = point;
    // Qdrant's score for Euclid is the distance, so lower is better.
    const rendered = render(point, hasScores ? (collection.distance === "l2" ? distance : score) : undefined);
    const open =
      group === undefined || group === points[at - 1]?.group ? "" : `{"id":${stringifyExact(group)},"hits":[`;
    const close = group === undefined || group === points[at + 1]?.group ? "" : "]}";
    results.add(open + rendered + close);
    if (pacer.isDue) await pacer.pause();
  }
  return results.finish();
}

async function findPoints(deps: QueryDeps, request: ReadRequest, query: Query, pacer: Pacer): Promise<Found> {
  const { ranking, offset, limit } = query;
  const named: string[] = [];
  const resolved = await resolveStage(deps, request, query, named);
  // A query by ID finds the neighbors of that point.
  const others = named.length === 0 ? null : ({ operator: "not", filter: { operator: "ids", ids: named } } as const);
  const stage = { ...resolved, filter: allOf([resolved.filter, others]) };
  if (ranking?.type !== "nearest" || ranking.mmr === undefined)
    return search(deps, request, query, stage, "limit plus offset");
  const vector = stage.ranking.type === "similarity" ? stage.ranking.vector : null;
  if (vector === null || query.grouping !== undefined)
    throw invalidBody("query", describeUnsupported("MMR with sparse vectors or groups"));
  const { diversity, candidates = limit } = ranking.mmr;
  const unpaged = { ...query, offset: 0, view: { ...query.view, includeVector: true } };
  const { collection, points } = await search(
    deps,
    request,
    unpaged,
    { ...stage, limit: Math.max(1, candidates) },
    "candidates_limit",
  );
  const options = { diversity, count: offset + limit, metric: collection.distance, pacer };
  return { collection, points: (await diversify(vector, points.slice(0, candidates), options)).slice(offset) };
}

/** @param named receives the IDs of the points whose vectors the stages use */
async function resolveStage(deps: QueryDeps, request: ReadRequest, stage: QueryStage, named: string[]): Promise<Stage> {
  const { ranking, filter, limit, threshold } = stage;
  if (ranking === null) throw invalidBody("query", "is required with prefetch and with groups");
  const prefetch: Stage[] = [];
  for (const each of stage.prefetch) prefetch.push(await resolveStage(deps, request, each, named));
  if (ranking.type !== "nearest") return { ranking, prefetch, filter, limit, threshold };
  const { target, using, ef, exact } = ranking;
  const given = Array.isArray(target) ? await lookUp(deps, request, target, using, named) : target;
  const vectors =
    given instanceof Float32Array ? { vector: given } : { vector: null, sparse: { ...given, name: using } };
  return { ranking: { type: "similarity", text: null, ef, exact, ...vectors }, prefetch, filter, limit, threshold };
}

async function lookUp(
  { reader }: QueryDeps,
  request: ReadRequest,
  ids: string[],
  using: string,
  named: string[],
): Promise<Float32Array | SparseVector> {
  const points = await PointReader.open(reader, request);
  requireVectorName("using", using, points.collection, "any");
  const { id, vector, sparse_vectors: all = {} } = await points.get(ids);
  named.push(id);
  const [, sparse] = Object.entries(all).find(([name]) => name === using) ?? [];
  if (sparse !== undefined)
    return { indices: Uint32Array.from(sparse.indices), values: Float32Array.from(sparse.values) };
  if (vector !== null && using === (points.collection.vectorName ?? "")) return vector;
  throw invalidBody("query", "names a point that has no vector");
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
    if ((count += 1) > maxResults) throw tooManyResults("limit plus offset", maxResults);
    if (count > offset) results.add(render(point, 1));
    if (pacer.isDue) await pacer.pause();
  }
  return results.finish();
}

/** @param subject what an error calls the number of results */
async function search(
  { searcher, settings }: QueryDeps,
  { scope, name, level }: ReadRequest,
  query: Query,
  stage: Stage,
  subject: string,
): Promise<Found> {
  const { offset, grouping } = query;
  const { maxResults } = settings().search;
  if (offset >= maxResults) throw tooManyResults(subject, maxResults);
  const options = { ...stage, offset, grouping, view: toDocumentView(query.view.includeVector) };
  // No native request has such a body, so the two APIs cannot share a cached result by accident.
  const identity = JSON.stringify(options, (_name, value: unknown) =>
    ArrayBuffer.isView(value) ? toBytes(value).toString("base64") : typeof value === "bigint" ? `${value}n` : value,
  );
  const { collection, results } = await searcher.search(
    scope,
    name,
    { ...options, consistency: level, isTruncated: true, describeMismatch },
    Buffer.from(`${identity}\0`),
  );
  if (collection === undefined) throw collectionNotFound(name);
  requireDenseNames(query, collection);
  const points = (await readPoints(results)).filter((point) => meetsThreshold(point, stage, collection.distance));
  // Clients send a huge limit to get all matches, which is an error only if there are too many.
  const wanted = offset + stage.limit * (grouping?.size ?? 1);
  if (wanted > maxResults && offset + points.length >= maxResults) throw tooManyResults(subject, maxResults);
  return { collection, points };
}

/** The searcher checks the names of sparse vectors, but knows no name of the dense one. */
function requireDenseNames({ ranking, prefetch }: QueryStage, collection: Collection): void {
  if (ranking?.type === "nearest" && ranking.target instanceof Float32Array)
    requireVectorName("using", ranking.using, collection, "dense");
  for (const stage of prefetch) requireDenseNames(stage, collection);
}
