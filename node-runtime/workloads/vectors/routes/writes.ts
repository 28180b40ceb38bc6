/** Routes that write, update and delete documents. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { createClientSignal } from "../../../http/deadlines.ts";
import { problemResponses } from "../../../http/problem.ts";
import { sendJson } from "../../../http/send-json.ts";
import { maxDocumentBytes } from "../input/batch-splitter.ts";
import { defaultCollection } from "../collections.ts";
import { describeError, writeBodies, type WriteKind } from "../input/documents.ts";
import * as fields from "../input/fields.ts";
import {
  deleteBody,
  deleteEnvelope,
  parseSelection,
  parseUpdate,
  updateBody,
  updateEnvelope,
} from "../input/selection.ts";
import { documentNotFound } from "../problems.ts";
import type { WriteResult } from "../batch.ts";
import { WriteBodies } from "./write-bodies.ts";
import * as common from "./common.ts";

const { tags, collectionQuery, skipBodyValidation: validatorCompiler } = common;

const batchResponse = z.object({
  collection: z.string(),
  written: z.int().describe("Of several documents with one ID, only the last is written"),
  ids: z.array(z.string().nullable()).describe("By position in the request. Null for a rejected document"),
  errors: z.array(
    z.object({ in: z.string(), field: z.string(), message: z.string(), index: z.int(), id: z.string().nullable() }),
  ),
});

const deleteResponse = z.object({ collection: z.string(), deleted: z.int() });
const writeProblems = problemResponses(400, 404, 409, 413, 429, 502, 503, 507);

export function writeRoutes(
  parent: FastifyInstance,
  { settings, parser, writer, editor, admission }: common.VectorRouteDeps,
): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const bodies = new WriteBodies({ settings, parser }, "batch");
  const bodyLimit = settings().writes.maxBody;
  const config = { bodyLimitOption: "vectors.writes.max_body" };
  const documentLimit =
    bodyLimit <= maxDocumentBytes
      ? { bodyLimit, config }
      : { bodyLimit: maxDocumentBytes, config: { bodyLimitOption: "one document" } };
  const write = async (
    kind: WriteKind,
    request: FastifyRequest<{ Querystring: { collection?: string | undefined; partial?: boolean } }>,
    reply: FastifyReply,
  ): Promise<WriteResult & { collection: string }> => {
    const parsed = await bodies.parse(kind, request);
    const collection = common.chooseCollection(parsed.collection, request.query.collection);
    const options = {
      partial: request.query.partial === true,
      quota: request.holderLimits?.documents,
      signal: createClientSignal(reply),
    };
    return { collection, ...(await writer.upsert(request.holderLimits, collection, parsed, options)) };
  };

  for (const kind of ["document", "vector"] as const) {
    app.post(
      `/api/v1/${kind}s`,
      {
        ...documentLimit,
        validatorCompiler,
        onRequest: admission.hook(false),
        schema: {
          tags,
          summary: kind === "document" ? "Create or replace a document" : "Create or replace a document without text",
          querystring: collectionQuery,
          body: writeBodies[kind],
          response: { 200: z.object({ collection: z.string(), id: z.string() }), ...writeProblems },
        },
      },
      async (request, reply) => {
        const { collection, ids } = await write(kind, request, reply);
        return sendJson(reply, { collection, id: ids[0] });
      },
    );
    app.delete(
      `/api/v1/${kind}s/:id`,
      {
        schema: {
          tags,
          summary: "Delete a document",
          params: z.object({ id: fields.documentId }),
          querystring: collectionQuery,
          response: { 200: deleteResponse, ...problemResponses(400, 404, 409, 503) },
        },
      },
      async (request, reply) => {
        const { id } = request.params;
        const { collection = defaultCollection } = request.query;
        request.deletion = { collection, ids: [id] };
        const deleted = await editor.delete(request.holderLimits, collection, { ids: [id] }, createClientSignal(reply));
        if (deleted === 0) throw documentNotFound(collection, id);
        return { collection, deleted };
      },
    );
  }
  app.post(
    "/api/v1/documents/batch",
    {
      bodyLimit,
      config: { ...config, untimed: true },
      validatorCompiler,
      onRequest: admission.hook(true),
      preParsing: bodies.streamBatch,
      schema: {
        tags,
        summary: "Create or replace many documents",
        description:
          "If a document is invalid, nothing is written. With `partial=true`, the valid documents are written and the status is 207. A batch is not atomic: an error with the member `written` means that part of it was stored.",
        querystring: collectionQuery.extend({ partial: common.flag }),
        body: writeBodies.batch,
        response: { 200: batchResponse, 207: batchResponse, ...writeProblems },
      },
    },
    async (request, reply) => {
      const { errors, ...result } = await write("batch", request, reply);
      void reply.code(errors.length === 0 ? 200 : 207);
      return sendJson(reply, { ...result, errors: errors.map((error) => describeError(error, "batch")) });
    },
  );
  app.post(
    "/api/v1/documents/delete",
    {
      config: { untimed: true, destructive: true },
      validatorCompiler,
      schema: {
        tags,
        summary: "Delete documents by ID or by filter",
        description: "The deletion is not atomic. After an error, repeat the request.",
        querystring: collectionQuery,
        body: deleteBody,
        response: { 200: deleteResponse, ...problemResponses(400, 404, 409, 413, 503) },
      },
    },
    async (request, reply) => {
      const body = fields.parseFields(deleteEnvelope, fields.parseJsonBody(common.getRawBody(request)));
      const collection = common.chooseCollection(body.collection, request.query.collection);
      const selection = parseSelection(body, "to delete everything, delete the collection");
      request.deletion = { collection, ids: body.ids, filter: body.filter };
      return {
        collection,
        deleted: await editor.delete(request.holderLimits, collection, selection, createClientSignal(reply)),
      };
    },
  );
  app.post(
    "/api/v1/documents/update",
    {
      config: { untimed: true, destructive: true },
      validatorCompiler,
      schema: {
        tags,
        summary: "Update the metadata of documents by ID or by filter",
        description:
          "Content and vectors are kept, and unknown IDs are skipped. Each document changes atomically, but the request is not atomic. After an error, repeat it.",
        querystring: collectionQuery,
        body: updateBody,
        response: {
          200: z.object({ collection: z.string(), updated: z.int() }),
          ...problemResponses(400, 404, 409, 413, 429, 503, 507),
        },
      },
    },
    async (request, reply) => {
      const body = fields.parseFields(updateEnvelope, fields.parseExactBody(common.getRawBody(request)));
      const collection = common.chooseCollection(body.collection, request.query.collection);
      const selection = parseSelection(body, 'to update everything, use {"unused": {"$exists": false}}');
      const { holderLimits } = request;
      const options = { quota: holderLimits?.documents, signal: createClientSignal(reply) };
      return {
        collection,
        updated: await editor.update(holderLimits, collection, selection, parseUpdate(body), options),
      };
    },
  );
}
