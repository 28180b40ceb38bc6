/** Routes that upsert and delete points, and change payloads. A write has always been applied when its response is sent. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import * as z from "zod";
import { createClientSignal } from "../../../http/deadlines.ts";
import type { DocumentInput } from "../input/documents.ts";
import type { Selection, Update } from "../input/selection.ts";
import { compressContent, readContent } from "../layout.ts";
import { invalidBody } from "../problems.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import { WriteBodies } from "../routes/write-bodies.ts";
import { describeMismatch, pointNotFound } from "./errors.ts";
import { parseFilter } from "./filter.ts";
import * as http from "./http.ts";
import { parseIds } from "./ids.ts";
import * as input from "./input.ts";
import { mergeAt, parsePath, parsePaths, selectPaths } from "./paths.ts";
import { fromPayload, type Payload, toPayload } from "./payload.ts";
import { PointReader } from "./point-reader.ts";

const base = `${http.collectionPath}/points`;

export const completed = { operation_id: 0, status: "completed" };

const selector = z.strictObject({
  points: input.list.nullish(),
  filter: input.object.nullish(),
  shard_key: input.shardKey,
});
const setBody = selector.extend({ payload: input.object, key: z.string().nullish() });
const overwriteBody = setBody.extend({ key: input.unsupported("key when overwriting a payload") });
const deleteKeysBody = selector.extend({ keys: input.list });

type Selector = z.output<typeof selector>;

/** Each point has the IDs that can stand for it. */
function parseSelector({ points = null, filter = null }: Selector): { selection: Selection; points: string[][] } {
  if ((points === null) === (filter === null)) throw invalidBody("", "must have either points or filter");
  if (points === null) return { selection: { filter: parseFilter(filter) }, points: [] };
  const ids = parseIds("points", points);
  return { selection: { ids: ids.flat() }, points: ids };
}

/** Checks the vectors' names. The native API can store a UUID in another spelling, and an upsert must replace that document. */
async function resolvePoints(reader: PointReader, documents: readonly DocumentInput[]): Promise<DocumentInput[]> {
  for (const { index, vectorName } of documents) {
    if (vectorName !== undefined)
      input.requireVectorName(`points[${index}].vector`, vectorName, reader.collection, "dense");
  }
  const existing = new Set(await reader.selectIds(documents.flatMap(({ originalId }) => originalId ?? [])));
  return documents.map((document) => {
    const { originalId = "" } = document;
    return existing.has(originalId) ? { ...document, id: originalId } : document;
  });
}

function toUpdate(change: (payload: Payload) => Payload, compression: boolean): Update {
  return {
    field: "payload",
    apply: (document) => {
      const previous = { content: readContent(document.content), fields: document.fields };
      const parts = fromPayload(change(toPayload(previous)), previous);
      if ("message" in parts) throw invalidBody(`payload${parts.field}`, parts.message);
      const { content, fields } = parts;
      if (content === previous.content) return { content: document.content, fields };
      return { content: compressContent(content, compression), fields };
    },
  };
}

export function writeRoutes(app: FastifyInstance, deps: VectorRouteDeps): void {
  const { settings, reader, writer, editor, admission } = deps;
  const options = http.largeBodyOptions(deps, { untimed: true });
  const bodies = new WriteBodies(deps, "points");
  const open = (request: FastifyRequest): Promise<PointReader> =>
    PointReader.open(reader, { ...http.toReadRequest(request), level: "quorum" });

  app.put(
    base,
    {
      ...http.routeOptions({ untimed: true, bodyLimitOption: "vectors.writes.max_body" }),
      bodyLimit: settings().writes.maxBody,
      onRequest: admission.hook(true),
      preParsing: bodies.streamBatch,
    },
    async (request, reply) => {
      const { scope, name } = http.toReadRequest(request);
      const parsed = await bodies.parse("points", request);
      const documents = await resolvePoints(await open(request), parsed.documents);
      const quota = request.holderLimits?.documents;
      await writer.upsert(
        scope,
        name,
        { ...parsed, documents },
        { partial: false, describeMismatch, quota, signal: createClientSignal(reply) },
      );
      return http.sendResult(reply, completed);
    },
  );
  app.post(`${base}/delete`, options, async (request, reply) => {
    const { scope, name } = http.toReadRequest(request);
    const { selection } = parseSelector(http.parseBody(selector, request));
    await open(request);
    request.deletion = { collection: name, ...selection };
    await editor.delete(scope, name, selection, createClientSignal(reply));
    return http.sendResult(reply, completed);
  });

  const update = async (
    reply: FastifyReply,
    body: Selector,
    change: (payload: Payload) => Payload,
  ): Promise<FastifyReply> => {
    const { request } = reply;
    const { scope, name } = http.toReadRequest(request);
    const { selection, points } = parseSelector(body);
    const source = await open(request);
    const existing = new Set(await source.selectIds(points.flat()));
    const missing = points.find((ids) => !ids.some((id) => existing.has(id)));
    if (missing !== undefined) throw pointNotFound(missing);
    const limits = { quota: request.holderLimits?.documents, signal: createClientSignal(reply) };
    await editor.update(scope, name, selection, toUpdate(change, settings().compression), limits);
    return http.sendResult(reply, completed);
  };
  app.post(`${base}/payload`, options, (request, reply) => {
    const body = http.parseBody(setBody, request);
    const path = typeof body.key === "string" ? parsePath("key", body.key) : [];
    if (!path.every((step) => step !== null)) throw invalidBody("key", input.describeUnsupported("arrays in this key"));
    return update(reply, body, (payload) => mergeAt(payload, path, body.payload));
  });
  app.put(`${base}/payload`, options, (request, reply) => {
    const body = http.parseBody(overwriteBody, request);
    return update(reply, body, () => body.payload);
  });
  app.post(`${base}/payload/delete`, options, (request, reply) => {
    const body = http.parseBody(deleteKeysBody, request);
    const paths = parsePaths("keys", body.keys);
    return update(reply, body, (payload) => selectPaths(payload, paths, "exclude"));
  });
  app.post(`${base}/payload/clear`, options, (request, reply) =>
    update(reply, http.parseBody(selector, request), () => ({})),
  );
}
