/** Parses the bodies of search requests. */
import { parseDate } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import * as z from "zod";
import { invalidBody } from "../problems.ts";
import type { ConsistencyLevel } from "../read-barrier.ts";
import type { SearchRequest } from "../searcher.ts";
import { maxStages, type Stage } from "../stages/types.ts";
import type { DocumentView } from "../types.ts";
import * as fields from "./fields.ts";
import { parseFilter } from "./filter.ts";
import { parseSparseVector, parseVector } from "./vector.ts";

const stageFields = {
  top_k: z.int().min(1).default(10).describe("The number of results, or of groups"),
  filter: fields.objectField.optional(),
  ef: z.int().min(1).max(4_096).describe("Overrides vectors.index.hnsw.ef_search").optional(),
  exact: z.boolean().describe("Compares the vector with every match instead of searching the graph").optional(),
};

const requestFields = {
  collection: fields.collectionField,
  offset: z.int().min(0).describe("Results to skip. Use the same `top_k` for every page").optional(),
  include_vector: z.boolean().default(false),
  consistency: fields.consistencyField,
};

/** A number, or a date in microseconds. */
export const orderStart = z
  .custom<unknown>()
  .meta({ type: ["number", "string"] })
  .transform((value) => (typeof value === "string" ? parseDate(value) : value))
  .pipe(z.union([z.number(), z.bigint()], "must be a number or an ISO 8601 date"));

const stage = z.strictObject({
  query: fields.text.min(1, "must not be empty").max(32_768).optional(),
  vector: fields.vectorField.optional(),
  mode: z
    .enum(["vector", "keyword", "hybrid"])
    .describe(
      "Default: `hybrid` for a query with a vector, `keyword` for a query that cannot be embedded, else `vector`",
    )
    .optional(),
  match: z
    .enum(["any", "all", "phrase"])
    .describe("Whether keywords find documents with any word of the query (default), all words, or the whole phrase")
    .optional(),
  alpha: z
    .number()
    .min(0)
    .max(1)
    .describe("The weight of the vector score in a hybrid search; default 0.75")
    .optional(),
  sparse_vector: z
    .strictObject({ name: fields.vectorName, indices: fields.vectorField, values: fields.vectorField })
    .describe("Ranks by the dot product with a sparse vector. Not available with Weaviate")
    .optional(),
  fusion: z.enum(["rrf", "dbsf"]).describe("Merges the rankings of `prefetch`").optional(),
  order_by: z
    .strictObject({
      field: fields.text,
      direction: z.enum(["asc", "desc"]).optional(),
      start_from: orderStart.optional(),
    })
    .describe("Sorts by the numbers or dates in a metadata field")
    .optional(),
  ...stageFields,
});

export const searchBodies = {
  metadata: stage.extend({
    prefetch: z
      .array(stage)
      .max(maxStages - 1)
      .describe("Searches whose results this search fuses or ranks again")
      .optional(),
    group_by: fields.text
      .describe("A metadata field. The results are the best documents of the best groups")
      .optional(),
    group_size: z.int().min(1).describe("The documents per group; default 3").optional(),
    ...requestFields,
  }),
  payload: z.strictObject({ vector: fields.vectorField, ...stageFields, ...requestFields }),
};

/**
 * @param consistency the level in the query string
 * @throws ApiProblem
 */
export function parseSearch(
  body: Buffer,
  metadataField: DocumentView["metadataField"],
  consistency: ConsistencyLevel | undefined,
): SearchRequest & { collection: string | undefined } {
  const given: z.output<typeof searchBodies.metadata> = fields.parseFields(
    searchBodies[metadataField],
    body.includes("start_from") ? fields.parseExactBody(body) : fields.parseJsonBody(body),
  );
  const { collection, offset, group_by: field, group_size: size } = given;
  if (field === undefined && size !== undefined) throw invalidBody("group_size", "needs group_by");
  if (field !== undefined && offset !== undefined) throw invalidBody("offset", "cannot be combined with group_by");
  const prefetch = (given.prefetch ?? []).map((each, at) => parseStage(each, `prefetch[${at}].`));
  return {
    ...parseStage(given, "", metadataField === "payload"),
    prefetch,
    collection,
    offset,
    grouping: field === undefined ? undefined : { field, size: size ?? 3 },
    consistency: given.consistency ?? consistency,
    view: { includeVector: given.include_vector, metadataField },
  };
}

/** @param path the prefix of the fields in errors */
function parseStage(given: z.output<typeof stage>, path: string, needsVector = false): Stage {
  const ranking = parseRanking(given, path, needsVector || (given.vector ?? null) !== null);
  return { ranking, prefetch: [], filter: parseFilter(given.filter, "body"), limit: given.top_k };
}

function parseRanking(given: z.output<typeof stage>, path: string, hasVector: boolean): Stage["ranking"] {
  const { query: text = null, sparse_vector: sparse, fusion, order_by: order, mode, match, alpha, ef, exact } = given;
  const [first, second] = [hasVector || text !== null, sparse, fusion, order].filter(Boolean);
  if (first === undefined) throw invalidBody(`${path}query`, "is required if there is no vector");
  if (second !== undefined || (first !== true && mode !== undefined))
    throw invalidBody(
      path.slice(0, -1),
      "must have only one of sparse_vector, fusion, order_by, and a query or vector with its mode",
    );
  if (fusion !== undefined) return { type: "fusion", method: fusion };
  if (order !== undefined)
    return { type: "order", field: order.field, isDescending: order.direction === "desc", start: order.start_from };
  if (sparse !== undefined) {
    const parsed = parseSparseVector({ indices: sparse.indices, values: sparse.values });
    if ("message" in parsed) throw invalidBody(`${path}sparse_vector${parsed.field}`, parsed.message);
    return { type: "similarity", text: null, vector: null, sparse: { ...parsed, name: sparse.name } };
  }
  const vector = hasVector ? parseVector(given.vector) : null;
  if (vector !== null && "message" in vector) throw invalidBody(`${path}vector${vector.field}`, vector.message);
  return { type: "similarity", text, vector, mode, match, alpha, ef, exact };
}
