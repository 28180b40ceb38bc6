/** Routes that write and delete documents. */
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
import { parseFilter } from "../input/filter.ts";
import { invalidBody } from "../problems.ts";
import type { WriteResult } from "../writer.ts";
import { WriteBodies } from "./write-bodies.ts";
import * as common from "./common.ts";
import { documentNotFound } from "./reads.ts";
import { WriteAdmission } from "./write-admission.ts";

const { tags, collectionQuery, skipBodyValidation: validatorCompiler } = common;

const batchResponse = z.object({
  collection: z.string(),
  written: z.int().describe("Of several documents with one ID, only the last is written"),
  ids: z.array(z.string().nullable()).describe("By position in the request. Null for a rejected document"),
  errors: z.array(
    z.object({ in: z.string(), field: z.string(), message: z.string(), index: z.int(), id: z.string().nullable() }),
  ),
});

const deleteBody = z.strictObject({
  collection: fields.collectionField,
  ids: z.array(fields.documentId).optional(),
  filter: fields.objectField.optional(),
});

/** The IDs are checked one at a time, so that the first error ends the work. */
const deleteEnvelope = deleteBody.extend({
  ids: z.custom<string[]>(Array.isArray, "must be an array of IDs").optional(),
});

const deleteResponse = z.object({ collection: z.string(), deleted: z.int() });
const writeProblems = problemResponses(400, 404, 409, 413, 429, 502, 503, 507);

export function writeRoutes(parent: FastifyInstance, { settings, parser, writer }: common.VectorRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const admission = new WriteAdmission(settings);
  const bodies = new WriteBodies({ settings, parser });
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
    return { collection, ...(await writer.upsert(collection, parsed, options)) };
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
          response: { 200: deleteResponse, ...problemResponses(400, 404, 503) },
        },
      },
      async (request) => {
        const [{ id }, { collection = defaultCollection }] = [request.params, request.query];
        request.deletion = { collection, ids: [id] };
        const deleted = await writer.deleteIds(collection, [id]);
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
      config: { untimed: true },
      validatorCompiler,
      schema: {
        tags,
        summary: "Delete documents by ID or by filter",
        description: "The deletion is not atomic. After an error, repeat the request.",
        querystring: collectionQuery,
        body: deleteBody,
        response: { 200: deleteResponse, ...problemResponses(400, 404, 413, 503) },
      },
    },
    async (request, reply) => {
      const { ids, ...body } = fields.parseFields(deleteEnvelope, fields.parseJsonBody(common.getRawBody(request)));
      const collection = common.chooseCollection(body.collection, request.query.collection);
      for (const [at, id] of ids?.entries() ?? []) {
        const [fault] = fields.documentId.safeParse(id).error?.issues ?? [];
        if (fault !== undefined) throw invalidBody(`ids[${at}]`, fault.message);
      }
      if (ids !== undefined && body.filter !== undefined)
        throw invalidBody("", "must have either ids or filter, not both");
      const filter = parseFilter(body.filter, "body");
      request.deletion = { collection, ids, filter: body.filter };
      const signal = createClientSignal(reply);
      if (ids !== undefined) return { collection, deleted: await writer.deleteIds(collection, ids, signal) };
      if (filter === null) {
        throw invalidBody(
          "filter",
          "must have a condition if there are no ids; to delete everything, delete the collection",
        );
      }
      return { collection, deleted: await writer.deleteMatching(collection, filter, signal) };
    },
  );
}
