/** Routes that get, list and count documents. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { type JsonParts, sendJson, sendJsonParts } from "../../../http/send-json.ts";
import { defaultCollection } from "../collections.ts";
import { documentId, objectField, parseFields, parseJsonBody } from "../input/fields.ts";
import { parseFilter } from "../input/filter.ts";
import { documentNotFound } from "../problems.ts";
import type { Reader } from "../reader.ts";
import { renderDocument } from "../render.ts";
import type { Scope } from "../scope.ts";
import type { Filter } from "../types.ts";
import {
  chooseCollection,
  documentResponses,
  flag,
  getRawBody,
  readQuery,
  skipBodyValidation,
  tags,
  type VectorRouteDeps,
} from "./common.ts";

const cursor = z.base64url().max(1_024).describe("`next_cursor` of the previous page").optional();

const listQuery = readQuery.extend({
  include_vector: flag,
  limit: z.coerce.number().int().min(1).max(1_000).default(100),
  cursor,
  filter: z
    .string()
    .refine((text) => parseJson(text) !== undefined, "must be JSON")
    .describe("A metadata filter as JSON")
    .optional(),
});

const countBody = readQuery.extend({ filter: objectField.optional() });

const listBody = countBody.extend({
  include_vector: z.boolean().default(false),
  limit: z.int().min(1).max(1_000).default(100),
  cursor,
});

const problems = problemResponses(400, 404, 409, 503);
const listResponse = z.object({ documents: z.array(documentResponses.metadata), next_cursor: z.string().nullable() });

async function listPage(
  reader: Reader,
  scope: Scope,
  request: Omit<z.output<typeof listBody>, "filter">,
  filter: Filter | null,
): Promise<JsonParts> {
  const { collection = defaultCollection, limit, consistency } = request;
  const after = Buffer.from(request.cursor ?? "", "base64url").toString();
  const view = { includeVector: request.include_vector, metadataField: "metadata" } as const;
  const { documents, last } = await reader.list(scope, collection, { filter, after, limit }, view, consistency);
  const next = last === null ? null : Buffer.from(last).toString("base64url");
  return ['{"documents":', ...documents, `,"next_cursor":${JSON.stringify(next)}}`];
}

export function readRoutes(parent: FastifyInstance, { reader }: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  for (const [path, metadataField] of [
    ["documents", "metadata"],
    ["vectors", "payload"],
  ] as const) {
    app.get(
      `/api/v1/${path}/:id`,
      {
        schema: {
          tags,
          summary: path === "documents" ? "Get a document" : "Get a document with its vector",
          params: z.object({ id: documentId }),
          querystring: readQuery.extend({ include_vector: flag.unwrap().default(path === "vectors") }),
          response: { 200: documentResponses[metadataField], ...problems },
        },
      },
      async ({ params: { id }, query, holderLimits }, reply) => {
        const name = query.collection ?? defaultCollection;
        const document = await reader.get(holderLimits, name, id, query.consistency);
        if (document === undefined) throw documentNotFound(name, id);
        return sendJson(reply, renderDocument(id, document, { includeVector: query.include_vector, metadataField }));
      },
    );
  }
  app.get(
    "/api/v1/documents",
    {
      schema: {
        tags,
        summary: "List documents in the order of their IDs",
        querystring: listQuery,
        response: { 200: listResponse, ...problems },
      },
    },
    async ({ query, holderLimits }, reply) => {
      const filter = parseFilter(parseJson(query.filter ?? "null"), "query");
      return sendJsonParts(reply, await listPage(reader, holderLimits, query, filter));
    },
  );
}

/** These routes take the filter in the body, because a URL is too short for a long list of values. */
export function queryRoutes(parent: FastifyInstance, { reader }: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const options = { config: { permission: "data:read", audited: false }, validatorCompiler: skipBodyValidation };
  app.post(
    "/api/v1/documents/list",
    {
      ...options,
      schema: {
        tags,
        summary: "List documents, with the filter in the body",
        querystring: readQuery,
        body: listBody,
        response: { 200: listResponse, ...problems },
      },
    },
    async (request, reply) => {
      const body = parseFields(listBody, parseJsonBody(getRawBody(request)));
      const collection = chooseCollection(body.collection, request.query.collection);
      const page = { ...request.query, ...body, collection };
      return sendJsonParts(reply, await listPage(reader, request.holderLimits, page, parseFilter(body.filter, "body")));
    },
  );
  app.post(
    "/api/v1/documents/count",
    {
      ...options,
      schema: {
        tags,
        summary: "Count the documents that match a filter",
        querystring: readQuery,
        body: countBody,
        response: { 200: z.object({ collection: z.string(), count: z.int() }), ...problems },
      },
    },
    async (request) => {
      const body = parseFields(countBody, parseJsonBody(getRawBody(request)));
      const collection = chooseCollection(body.collection, request.query.collection);
      const level = body.consistency ?? request.query.consistency;
      return {
        collection,
        count: await reader.count(request.holderLimits, collection, parseFilter(body.filter, "body"), level),
      };
    },
  );
}
