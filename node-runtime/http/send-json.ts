import type { FastifyReply } from "fastify";

/** Sends a hand-built object or existing JSON text. A string bypasses Fastify's serializer. */
export function sendJson(reply: FastifyReply, body: string | Readonly<Record<string, unknown>>): FastifyReply {
  return reply
    .type("application/json; charset=utf-8")
    .header("x-content-type-options", "nosniff")
    .send(typeof body === "string" ? body : JSON.stringify(body));
}
