/** Routes that create, list, read, rename and delete collections. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { problemResponses } from "../../../http/problem.ts";
import { collectionName, consistencyField, sparseVectorsField } from "../input/fields.ts";
import { maxDimension } from "../input/vector.ts";
import { describeCollection } from "../monitor.ts";
import { tags, type VectorRouteDeps } from "./common.ts";

const base = "/api/v1/collections";
const distance = z.enum(["cosine", "dot", "l2"]);

const createBody = z.strictObject({
  name: collectionName,
  dimension: z
    .int()
    .min(1)
    .max(maxDimension)
    .describe("Default: the embedding model's, or vectors.dimension")
    .optional(),
  distance: distance.describe("Default: vectors.distance").optional(),
  embed: z.boolean().describe("Whether the node embeds text. Default: true if vectors.embedding is set").optional(),
  sparse_vectors: sparseVectorsField.optional(),
});

const renameBody = z.strictObject({
  to: collectionName,
  rename_existing_to: collectionName.describe("If a collection is called `to`, it gets this name").optional(),
});

export const collectionResponse = z.object({
  name: z.string(),
  dimension: z.int(),
  distance,
  embedding_model: z.string().nullable(),
  sparse_vectors: sparseVectorsField.optional(),
  created_at: z.iso.datetime(),
  documents: z.int().describe("For an API key with a filter, only those that match it"),
  vectors: z.int().nullable().describe("Documents that have a vector. Null for an API key with a filter"),
  size_bytes: z.int().nullable().describe("The size of the documents in the store. Null for an API key with a filter"),
  status: z
    .enum(["ready", "indexing", "rebuilding", "importing"])
    .describe("The status of this node's graph. Searches work in every status but `importing`"),
});

const params = z.object({ name: collectionName });
const querystring = z.strictObject({ consistency: consistencyField });

export function collectionRoutes(parent: FastifyInstance, { collections, reader }: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  app.post(
    base,
    {
      schema: {
        tags,
        summary: "Create a collection",
        body: createBody,
        response: { 201: collectionResponse, ...problemResponses(400, 409, 502, 503, 507) },
      },
    },
    async ({ body, holderLimits }, reply) => {
      const collection = await collections.create(holderLimits, { ...body, sparseVectors: body.sparse_vectors });
      void reply.code(201).header("location", `${base}/${body.name}`);
      return describeCollection({
        collection,
        documents: 0,
        vectors: 0,
        storedBytes: 0,
        backlog: 0,
        rebuilding: false,
      });
    },
  );
  app.get(
    base,
    {
      schema: {
        tags,
        summary: "List collections",
        querystring,
        response: { 200: z.object({ collections: z.array(collectionResponse) }), ...problemResponses(400, 503) },
      },
    },
    async ({ query, holderLimits }) => ({ collections: await reader.listCollections(holderLimits, query.consistency) }),
  );
  app.get(
    `${base}/:name`,
    {
      schema: {
        tags,
        summary: "Get a collection",
        params,
        querystring,
        response: { 200: collectionResponse, ...problemResponses(400, 404, 503) },
      },
    },
    ({ params: { name }, query, holderLimits }) => reader.getCollection(holderLimits, name, query.consistency),
  );
  app.post(
    `${base}/:name/rename`,
    {
      config: { destructive: true },
      schema: {
        tags,
        summary: "Rename a collection, or swap it for another one atomically",
        description: "Nothing is deleted. Requests that are running finish in the collection where they started.",
        params,
        body: renameBody,
        response: { 200: z.object({ name: z.string() }), ...problemResponses(400, 404, 409, 503) },
      },
    },
    async ({ params: { name }, body, holderLimits }) => {
      await collections.rename(holderLimits, name, body.to, body.rename_existing_to);
      return { name: body.to };
    },
  );
  app.delete(
    `${base}/:name`,
    {
      schema: {
        tags,
        summary: "Delete a collection and its documents",
        description: "The status is 409 while an alias points to the collection.",
        params,
        response: { 200: z.object({ deleted: z.string() }), ...problemResponses(400, 404, 409, 503) },
      },
    },
    async ({ params: { name }, holderLimits }) => {
      await collections.delete(holderLimits, name);
      return { deleted: name };
    },
  );
}
