/** Parses the bodies of search requests. */
import * as z from "zod";
import { invalidBody } from "../problems.ts";
import type { ConsistencyLevel } from "../read-barrier.ts";
import type { DocumentView } from "../types.ts";
import * as fields from "./fields.ts";
import { parseFilter } from "./filter.ts";
import { type DescribeMismatch, parseVector } from "./vector.ts";

const common = {
  collection: fields.collectionField,
  top_k: z.int().min(1).default(10).describe("The number of results"),
  offset: z.int().min(0).describe("Results to skip. Use the same `top_k` for every page").optional(),
  filter: fields.objectField.optional(),
  include_vector: z.boolean().default(false),
  ef: z.int().min(1).max(4_096).describe("Overrides vectors.index.hnsw.ef_search").optional(),
  consistency: fields.consistencyField,
};

export const searchBodies = {
  metadata: z.strictObject({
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
    ...common,
  }),
  payload: z.strictObject({ vector: fields.vectorField, ...common }),
};

export type SearchRequest = Readonly<ReturnType<typeof parseSearch> & { describeMismatch?: DescribeMismatch }>;

/**
 * @param consistency the level in the query string
 * @throws ApiProblem
 */
export function parseSearch(
  body: Buffer,
  metadataField: DocumentView["metadataField"],
  consistency: ConsistencyLevel | undefined,
) {
  const given: z.output<typeof searchBodies.metadata> = fields.parseFields(
    searchBodies[metadataField],
    fields.parseJsonBody(body),
  );
  const hasVector = metadataField === "payload" || (given.vector ?? null) !== null;
  if (!hasVector && given.query === undefined) throw invalidBody("query", "is required if there is no vector");
  const vector = hasVector ? parseVector(given.vector) : null;
  if (vector !== null && !(vector instanceof Float32Array)) throw invalidBody(`vector${vector.field}`, vector.message);
  const view: DocumentView = { includeVector: given.include_vector, metadataField };
  return {
    collection: given.collection,
    text: given.query ?? null,
    vector,
    mode: given.mode,
    match: given.match ?? "any",
    alpha: given.alpha ?? 0.75,
    filter: parseFilter(given.filter, "body"),
    limit: given.top_k,
    offset: given.offset,
    ef: given.ef,
    consistency: given.consistency ?? consistency,
    view,
  };
}
