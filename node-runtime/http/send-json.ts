import { Readable } from "node:stream";
import type { FastifyReply } from "fastify";

/** Sends a hand-built object or existing JSON text. A string bypasses Fastify's serializer. */
export function sendJson(reply: FastifyReply, body: string | Readonly<Record<string, unknown>>): FastifyReply {
  return reply
    .type("application/json; charset=utf-8")
    .header("x-content-type-options", "nosniff")
    .send(typeof body === "string" ? body : JSON.stringify(body));
}

/** A JSON text in pieces. Joining a large one would copy it several times. */
export type JsonParts = readonly (string | Uint8Array)[];

export function sendJsonParts(reply: FastifyReply, parts: JsonParts): FastifyReply {
  if (parts.every((part) => typeof part === "string")) return sendJson(reply, parts.join(""));
  const length = parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
  return reply.type("application/json; charset=utf-8").header("content-length", length).send(Readable.from(parts));
}
