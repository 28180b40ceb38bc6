/** Parses the bodies of `points/query`, of the older `points/search`, and of their forms with groups. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import * as z from "zod";
import { parseFields } from "../input/fields.ts";
import { orderStart } from "../input/search.ts";
import { parseSparseVector } from "../input/vector.ts";
import { invalidBody } from "../problems.ts";
import { type Fusion, type Grouping, maxStages, type Order, type Similarity, type Stage } from "../stages/types.ts";
import type { Filter, SparseVector } from "../types.ts";
import { checkFilterSize, parseFilter, parseMetadataKey } from "./filter.ts";
import { parseId } from "./ids.ts";
import * as input from "./input.ts";
import { parseView, type PointView, viewFields } from "./points.ts";

interface Nearest extends Pick<Similarity, "ef" | "exact"> {
  readonly type: "nearest";
  /** A vector, or the IDs that can stand for one point. */
  readonly target: Float32Array | SparseVector | string[];
  readonly using: string;
  readonly mmr?: { readonly diversity: number; readonly candidates: number | undefined } | undefined;
}

/** A stage whose vectors have not been looked up yet. */
export interface QueryStage extends Omit<Stage, "ranking" | "prefetch"> {
  /** Null lists points. */
  readonly ranking: Nearest | Fusion | Order | null;
  readonly prefetch: readonly QueryStage[];
}

export interface Query extends QueryStage {
  readonly offset: number;
  readonly grouping?: Grouping | undefined;
  readonly view: PointView;
}

const stageFields = z.strictObject({
  filter: z.unknown().optional(),
  params: z
    .strictObject({
      hnsw_ef: z.int().min(1).nullish(),
      exact: z.boolean().nullish(),
      quantization: input.ignored,
      indexed_only: input.ignored,
      acorn: input.ignored,
      idf: input.unsupported("a corpus for idf"),
    })
    .nullish(),
  score_threshold: z.number().nullish(),
  limit: input.limit,
});

const prefetchBody = stageFields.extend({
  query: z.unknown().optional(),
  using: z.string().nullish(),
  prefetch: z.union([input.list, input.object]).nullish(),
  lookup_from: input.unsupported("lookup_from"),
});

const requestFields = { ...viewFields, offset: z.int().min(0).nullish(), shard_key: input.shardKey };
const queryBody = prefetchBody.extend(requestFields);
const searchBody = stageFields.extend({ ...requestFields, vector: z.unknown() });
const namedVector = z.strictObject({ name: z.string(), vector: z.unknown() });

const groupFields = z.looseObject({
  group_by: z.string(),
  group_size: input.limit,
  with_lookup: input.unsupported("with_lookup"),
  offset: input.unsupported("an offset of groups"),
});

const nearestQuery = z.strictObject({
  nearest: z.unknown(),
  mmr: z
    .strictObject({ diversity: z.number().min(0).max(1).nullish(), candidates_limit: z.int().min(0).nullish() })
    .nullish(),
});

const weights = z.array(z.number().min(0).max(1e18)).max(maxStages).nullish();
const fusionQuery = z.strictObject({
  fusion: z.enum(["rrf", "dbsf"]).optional(),
  rrf: z.strictObject({ k: z.int().min(1).nullish(), weights }).optional(),
  dbsf: z.strictObject({ weights }).optional(),
});

const orderBy = z.strictObject({
  key: z.unknown(),
  direction: z.enum(["asc", "desc"]).nullish(),
  start_from: orderStart.nullish(),
});

/** @throws ApiProblem */
export function parseQuery(body: unknown): Query {
  const given = parseFields(queryBody, body);
  return { ...parseStage(given, { count: 0 }), offset: given.offset ?? 0, view: parseView(given, false) };
}

/** @throws ApiProblem */
export function parseSearch(body: unknown): Query {
  const given = parseFields(searchBody, body);
  const { name, vector } = namedVector.safeParse(given.vector).data ?? { name: "", vector: given.vector };
  const ranking = toNearest(parseVector("vector", vector), { ...given, using: name });
  return { ...parseCommon(given), ranking, prefetch: [], offset: given.offset ?? 0, view: parseView(given, false) };
}

/** @throws ApiProblem */
export function parseGroups(body: unknown, parse: (body: unknown) => Query): Query {
  const { group_by: key, group_size: size, ...rest } = parseFields(groupFields, body);
  delete rest.with_lookup;
  return { ...parse(rest), grouping: { field: parseMetadataKey(key, "group_by"), size: size ?? 3 } };
}

/** @throws ApiProblem */
export function parseOrder(value: unknown): Order {
  const {
    key,
    direction,
    start_from: start,
  } = parseFields(orderBy, typeof value === "string" ? { key: value } : value);
  const field = parseMetadataKey(key, "order_by.key");
  return { type: "order", field, isDescending: direction === "desc", start: start ?? undefined };
}

/**
 * @param stages counts the stages of the request, before they are parsed
 * @param outer the filter of the later stages
 */
function parseStage(
  given: z.output<typeof prefetchBody>,
  stages: { count: number },
  outer: Filter | null = null,
): QueryStage {
  if ((stages.count += 1) > maxStages)
    throw invalidBody("prefetch", `must have fewer than ${maxStages} stages in total`);
  const common = parseCommon(given);
  const filter = allOf([outer, common.filter]);
  checkFilterSize(filter);
  const prefetch = [given.prefetch ?? []]
    .flat()
    .map((each) => parseStage(parseFields(prefetchBody, each), stages, filter));
  if (prefetch.some(({ ranking }) => ranking?.type === "nearest" && ranking.mmr !== undefined))
    throw invalidBody("prefetch", input.describeUnsupported("MMR in a prefetch"));
  const ranking = parseRanking(given);
  if (ranking?.type === "order" && typeof given.score_threshold === "number")
    throw invalidBody("score_threshold", "cannot be combined with order_by");
  return { ...common, ranking, prefetch };
}

function parseCommon(given: z.output<typeof stageFields>): Omit<QueryStage, "ranking" | "prefetch"> {
  return { filter: parseFilter(given.filter), threshold: given.score_threshold ?? undefined, limit: given.limit ?? 10 };
}

function parseRanking(given: z.output<typeof prefetchBody>): QueryStage["ranking"] {
  const { query = null } = given;
  if (query === null) return null;
  if (!isMap(query) || input.isSparseVector(query) || input.nameVectorType(query) !== undefined)
    return toNearest(parseTarget("query", query), given);
  if ("nearest" in query) {
    const { nearest, mmr } = parseFields(nearestQuery, query);
    const options = mmr
      ? { diversity: mmr.diversity ?? 0.5, candidates: mmr.candidates_limit ?? undefined }
      : undefined;
    return { ...toNearest(parseTarget("query.nearest", nearest), given), mmr: options };
  }
  const [type = "empty", other] = Object.keys(query);
  if (type !== "order_by" && !Object.hasOwn(fusionQuery.shape, type))
    throw invalidBody("query", input.describeUnsupported(`${type.slice(0, 64)} queries`));
  if (other !== undefined) throw invalidBody("query", "must have exactly one type");
  if (type === "order_by") return parseOrder(query[type]);
  const { fusion, rrf, dbsf } = parseFields(fusionQuery, query);
  const method = fusion ?? (rrf === undefined ? "dbsf" : "rrf");
  return { type: "fusion", method, k: rrf?.k ?? undefined, weights: (rrf ?? dbsf)?.weights ?? undefined };
}

function toNearest(
  target: Nearest["target"],
  { using, params }: Pick<z.output<typeof prefetchBody>, "using" | "params">,
): Nearest {
  const ef = params?.hnsw_ef ?? undefined;
  return {
    type: "nearest",
    target,
    using: using ?? "",
    ef: ef && Math.min(ef, 4_096),
    exact: params?.exact ?? undefined,
  };
}

function parseTarget(field: string, value: unknown): Nearest["target"] {
  return typeof value === "object" ? parseVector(field, value) : parseId(field, value);
}

function parseVector(field: string, value: unknown): Float32Array | SparseVector {
  const vector = input.isSparseVector(value) ? parseSparseVector(value) : input.parseDenseVector(value);
  if ("message" in vector) throw invalidBody(field + vector.field, vector.message);
  return vector;
}
