/** Routes that get and list documents. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import { sendJson, sendJsonParts } from "../../../http/send-json.ts";
import { defaultCollection } from "../collections.ts";
import { documentId } from "../input/fields.ts";
import { parseFilter } from "../input/filter.ts";
import { decodeDocument, documentKey } from "../layout.ts";
import { collectionNotFound } from "../problems.ts";
import { allowsStale } from "../read-barrier.ts";
import { renderDocument } from "../render.ts";
import { documentResponses, flag, readQuery, tags, type VectorRouteDeps } from "./common.ts";

const listQuery = readQuery.extend({
  include_vector: flag,
  limit: z.coerce.number().int().min(1).max(1_000).default(100),
  cursor: z.base64url().max(1_024).describe("`next_cursor` of the previous page").optional(),
  filter: z
    .string()
    .refine((text) => parseJson(text) !== undefined, "must be JSON")
    .describe("A metadata filter as JSON")
    .optional(),
});

export function documentNotFound(collection: string, id: string): ApiProblem {
  return new ApiProblem("not-found", `collection ${collection} has no document ${JSON.stringify(id)}`);
}

export function readRoutes(parent: FastifyInstance, deps: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { store, settings, collections, barrier, engine } = deps;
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
          response: { 200: documentResponses[metadataField], ...problemResponses(400, 404, 503) },
        },
      },
      async ({ params: { id }, query }, reply) => {
        const name = query.collection ?? defaultCollection;
        const consistency = allowsStale(query.consistency, settings()) ? "stale" : "linearizable";
        const collection = await collections.resolve(name, consistency);
        const entry =
          collection === undefined ? null : await store.get(documentKey(collection.uid, id), { consistency });
        if (entry === null) throw documentNotFound(name, id);
        const view = { includeVector: query.include_vector, metadataField };
        return sendJson(reply, renderDocument(id, decodeDocument(entry.value), view));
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
        response: {
          200: z.object({ documents: z.array(documentResponses.metadata), next_cursor: z.string().nullable() }),
          ...problemResponses(400, 404, 503),
        },
      },
    },
    async ({ query }, reply) => {
      const { collection: name = defaultCollection, limit, cursor = "" } = query;
      const filter = parseFilter(parseJson(query.filter ?? "null"), "query");
      const deadline = Date.now() + settings().requestTimeout;
      await barrier.pass(query.consistency);
      const uid = engine.collections.get(name)?.collection.uid;
      if (uid === undefined && name !== defaultCollection) throw collectionNotFound(name);
      if (uid === undefined) return sendJson(reply, { documents: [], next_cursor: null });
      const after = Buffer.from(cursor, "base64url").toString();
      const view = { includeVector: query.include_vector, metadataField: "metadata" } as const;
      const { documents, last } = await engine.list({ uid, filter, after, limit, deadline }, view);
      const next = last === null ? null : Buffer.from(last).toString("base64url");
      return sendJsonParts(reply, ['{"documents":', ...documents, `,"next_cursor":${JSON.stringify(next)}}`]);
    },
  );
}
