/** Routes that export and import a collection. */
import type { FastifyInstance, FastifyReply } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { createClientSignal } from "../../../http/deadlines.ts";
import { problemResponses, retryLater } from "../../../http/problem.ts";
import { readStreamedBody } from "../../../http/streamed-body.ts";
import { collectionName } from "../input/fields.ts";
import { invalidBody } from "../problems.ts";
import { idleMilliseconds, sendChunks, tags, type VectorRouteDeps } from "./common.ts";

const ndjsonType = "application/x-ndjson";
const params = z.object({ name: collectionName });

/** Bounds the memory of transfers. The returned function takes a slot until the response ends. */
function createLimit(transfers: string, limit: number): (reply: FastifyReply) => void {
  let running = 0;
  return ({ raw }) => {
    if (running === limit)
      throw retryLater("overloaded", `this node is running ${limit} ${transfers}, which is the limit`, 5);
    if (raw.closed) return;
    running += 1;
    raw.once("close", () => (running -= 1));
  };
}

export function transferRoutes(parent: FastifyInstance, { exporter, importer }: VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const admitExport = createLimit("exports", 16);
  const admitImport = createLimit("imports", 4);
  app.get(
    "/api/v1/collections/:name/export",
    {
      // As a stream, it ends if the credential is revoked.
      config: { stream: true },
      exposeHeadRoute: false,
      schema: {
        tags,
        summary: "Export a collection",
        description: "After an error, the connection closes before the trailer.",
        params,
        querystring: z.strictObject({}),
        response: {
          200: {
            description: 'JSON Lines: a header, the documents, and the trailer `{"end":{"documents":COUNT}}`',
            content: { [ndjsonType]: { schema: z.any() } },
          },
          ...problemResponses(400, 404, 409, 503),
        },
      },
    },
    async ({ params: { name }, holderLimits }, reply) => {
      admitExport(reply);
      const chunks = await exporter.export(holderLimits, name, createClientSignal(reply));
      return sendChunks(reply, ndjsonType, chunks);
    },
  );
  app.put(
    "/api/v1/collections/:name/import",
    {
      config: { stream: true, documented: { consumes: [ndjsonType], body: z.string().meta({ format: "binary" }) } },
      schema: {
        tags,
        summary: "Create a collection from an export",
        description: "The collection serves no requests until it is complete. After an error, it is deleted.",
        params,
        querystring: z.strictObject({}),
        response: {
          201: z.object({ collection: z.string(), imported: z.int() }),
          ...problemResponses(400, 404, 409, 429, 502, 503, 507),
        },
      },
    },
    async ({ params: { name }, holderLimits, raw }, reply) => {
      admitImport(reply);
      const body = readStreamedBody(raw, idleMilliseconds, () => invalidBody("", "was interrupted"));
      const options = { quota: holderLimits?.documents, signal: createClientSignal(reply) };
      const imported = await importer.import(holderLimits, name, body, options);
      void reply.code(201).header("location", `/api/v1/collections/${name}`);
      return { collection: name, imported };
    },
  );
}
