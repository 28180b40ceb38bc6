/** What the routes of the Qdrant API share. */
import type { FastifyContextConfig, FastifyReply, FastifyRequest, RouteShorthandOptions } from "fastify";
import type * as z from "zod";
import { type JsonParts, sendJsonParts } from "../../../http/send-json.ts";
import { maxQdrantBytes } from "../input/batch-splitter.ts";
import { parseFields } from "../input/fields.ts";
import { getRawBody, sendChunks, type VectorRouteDeps } from "../routes/common.ts";
import { parseJson } from "./input.ts";
import type { ReadRequest } from "./point-reader.ts";

export const collectionPath = "/collections/:name";

const bufferedLength = 1024 * 1024;

/** Qdrant's own OpenAPI document describes the routes. */
export function routeOptions(config: FastifyContextConfig = {}): Pick<RouteShorthandOptions, "schema" | "config"> {
  return { schema: { hide: true }, config: { ...config, bare: true } };
}

/** For bodies with IDs, filters or query vectors. Large ones share the memory of write requests, and wait for it. */
export function largeBodyOptions(
  { settings, admission }: Pick<VectorRouteDeps, "settings" | "admission">,
  config: FastifyContextConfig,
): Pick<RouteShorthandOptions, "schema" | "config" | "bodyLimit" | "onRequest"> {
  const { maxBody } = settings().writes;
  const bodyLimitOption = maxBody < maxQdrantBytes ? "vectors.writes.max_body" : "the Qdrant API";
  const bodyLimit = Math.min(maxBody, maxQdrantBytes);
  return { ...routeOptions({ ...config, bodyLimitOption }), bodyLimit, onRequest: admission.hook(false) };
}

/** @throws ApiProblem */
export function parseBody<Schema extends z.ZodType>(schema: Schema, request: FastifyRequest): z.output<Schema> {
  return parseFields(schema, parseJson(getRawBody(request)));
}

/** Qdrant's default consistency is one replica. Here it is vectors.read_consistency. */
export function toReadRequest({ holderLimits, params, query }: FastifyRequest): ReadRequest {
  const { consistency } = query as { consistency?: unknown };
  return {
    scope: holderLimits,
    name: (params as { name: string }).name,
    level: consistency === undefined ? undefined : consistency === "1" || consistency === "one" ? "one" : "quorum",
  };
}

function formatEnd({ elapsedTime }: FastifyReply): string {
  return `,"status":"ok","time":${(elapsedTime / 1000).toFixed(6)}}`;
}

export function sendResult(reply: FastifyReply, result: unknown): FastifyReply {
  return sendParts(reply, [JSON.stringify(result)]);
}

export function sendParts(reply: FastifyReply, result: JsonParts): FastifyReply {
  return sendJsonParts(reply, ['{"result":', ...result, formatEnd(reply)]);
}

/** Sends a result of any size. After an error in a large one, the connection closes before the JSON is complete. */
export async function streamResult(reply: FastifyReply, result: AsyncGenerator<string, void>): Promise<FastifyReply> {
  const read = async (): Promise<{ text: string; isLast: boolean }> => {
    for (let text = ""; ;) {
      const { done, value } = await result.next();
      if (done === true) return { text, isLast: true };
      if ((text += value).length >= bufferedLength) return { text, isLast: false };
    }
  };
  const first = await read();
  if (first.isLast) return sendParts(reply, [first.text]);
  async function* readAll(): AsyncGenerator<string, void> {
    yield `{"result":${first.text}`;
    for (let part = first; !part.isLast;) yield (part = await read()).text;
    yield formatEnd(reply);
  }
  return sendChunks(reply, "application/json; charset=utf-8", readAll());
}
