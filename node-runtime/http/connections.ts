/**
 * Keeps connections free for probes, administrators and other nodes, however many clients there are: a node that can't answer
 * its health check is restarted. What a connection is for shows only with its request, so a server accepts more than
 * network.max_concurrent_connections, and each one beyond that gets one answer.
 */
import { Socket } from "node:net";
import type { FastifyReply, FastifyRequest } from "fastify";
import { ApiProblem } from "./problem.ts";

export const reservedConnections = 256;

/** The connections of one server that may stay. */
export class Connections {
  readonly #limit: number;
  readonly #kept = new Set<Socket>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** @throws ApiProblem `overloaded` for a request that only the reserve has room for, and that it isn't for */
  admit(request: FastifyRequest, reply: FastifyReply): void {
    const { socket } = request.raw;
    // An injected request has no connection of its own.
    if (this.#kept.has(socket) || !(socket instanceof Socket) || socket.destroyed) return;
    if (this.#kept.size < this.#limit) {
      this.#kept.add(socket);
      socket.once("close", () => this.#kept.delete(socket));
      return;
    }
    // On the raw answer: some routes write theirs past fastify.
    reply.raw.setHeader("connection", "close");
    const { always, access, peers, waits } = request.routeOptions.config;
    if (waits !== true && (always === true || access === "admin" || peers === true)) return;
    const detail = `${this.#limit} connections are open, as many as network.max_concurrent_connections allows`;
    throw new ApiProblem("overloaded", detail, {
      headers: { "retry-after": "5" },
      members: { outcome: "not-applied" },
    });
  }
}
