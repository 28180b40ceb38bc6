/** Parses the bodies of `points/query`, and of the older `points/search`. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { parseFields } from "../input/fields.ts";
import { invalidBody } from "../problems.ts";
import type { Filter } from "../types.ts";
import { parseFilter } from "./filter.ts";
import { parseId } from "./ids.ts";
import * as input from "./input.ts";
import { parseView, type PointView, viewFields } from "./points.ts";

export interface Query {
  /** A vector, the IDs that can stand for one point, or null to list points. */
  readonly target: Float32Array | string[] | null;
  readonly using: string;
  readonly mmr: { readonly diversity: number; readonly candidates: number } | undefined;
  readonly filter: Filter | null;
  readonly ef: number | undefined;
  readonly threshold: number | undefined;
  readonly limit: number;
  readonly offset: number;
  readonly view: PointView;
}

const common = z.strictObject({
  ...viewFields,
  filter: z.unknown().optional(),
  params: z
    .strictObject({
      hnsw_ef: z.int().min(1).nullish(),
      exact: z.literal(false, input.describeUnsupported("exact searches; raise hnsw_ef")).nullish(),
      quantization: input.ignored,
      indexed_only: input.ignored,
      acorn: input.ignored,
      idf: input.unsupported("sparse vectors"),
    })
    .nullish(),
  score_threshold: z.number().nullish(),
  limit: z.int().min(1).nullish(),
  offset: z.int().min(0).nullish(),
  shard_key: input.shardKey,
});

const queryBody = common.extend({
  query: z.unknown().optional(),
  using: z.string().nullish(),
  prefetch: input.unsupported("prefetch, and so hybrid queries; POST /api/v1/search has a hybrid mode"),
  lookup_from: input.unsupported("lookup_from"),
});

const nearestQuery = z.strictObject({
  nearest: z.unknown(),
  mmr: z
    .strictObject({ diversity: z.number().min(0).max(1).nullish(), candidates_limit: z.int().min(0).nullish() })
    .nullish(),
});

const searchBody = common.extend({ vector: z.unknown() });
const namedVector = z.strictObject({ name: z.string(), vector: z.unknown() });

/** @throws ApiProblem */
export function parseQuery(body: unknown): Query {
  const given = parseFields(queryBody, body);
  const { query = null } = given;
  const rest = { ...parseCommon(given), using: given.using ?? "" };
  if (!isMap(query) || input.nameVectorType(query) !== undefined) {
    return { ...rest, target: query === null ? null : parseTarget("query", query), mmr: undefined };
  }
  const [type = "empty"] = Object.keys(query);
  if (!("nearest" in query)) throw invalidBody("query", input.describeUnsupported(`${type.slice(0, 64)} queries`));
  const { nearest, mmr } = parseFields(nearestQuery, query);
  const options = mmr ? { diversity: mmr.diversity ?? 0.5, candidates: mmr.candidates_limit ?? rest.limit } : undefined;
  return { ...rest, target: parseTarget("query.nearest", nearest), mmr: options };
}

/** @throws ApiProblem */
export function parseSearch(body: unknown): Query {
  const given = parseFields(searchBody, body);
  const { name, vector } = namedVector.safeParse(given.vector).data ?? { name: "", vector: given.vector };
  return { ...parseCommon(given), target: requireVector("vector", vector), using: name, mmr: undefined };
}

function parseCommon(given: z.output<typeof common>): Omit<Query, "target" | "using" | "mmr"> {
  const ef = given.params?.hnsw_ef ?? undefined;
  return {
    filter: parseFilter(given.filter),
    ef: ef && Math.min(ef, 4_096),
    threshold: given.score_threshold ?? undefined,
    limit: given.limit ?? 10,
    offset: given.offset ?? 0,
    view: parseView(given, false),
  };
}

function parseTarget(field: string, value: unknown): Float32Array | string[] {
  return typeof value === "object" ? requireVector(field, value) : parseId(field, value);
}

function requireVector(field: string, value: unknown): Float32Array {
  const vector = input.parseDenseVector(value);
  if (vector instanceof Float32Array) return vector;
  throw invalidBody(field + vector.field, vector.message);
}
