/**
 * Connections reserved for probes, admins and other nodes regardless of client load, because a node that fails its health
 * check is restarted. A connection's purpose is unknown until its request arrives, so the server accepts more than
 * network.max_concurrent_connections and closes each extra connection after one response.
 */
import { Socket } from "node:net";
import type { FastifyReply, FastifyRequest } from "fastify";
import { ApiProblem } from "./problem.ts";

export const reservedConnections = 256;

/** Tracks the connections of a server that may stay open. */
export class ConnectionLimiter {
  readonly #limit: number;
  readonly #kept = new Set<Socket>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** @throws ApiProblem `overloaded` if only reserved connections are left and the request may not use them */
  admit(request: FastifyRequest, reply: FastifyReply): void {
    const { socket } = request.raw;
    // An injected request has no socket.
    if (this.#kept.has(socket) || !(socket instanceof Socket) || socket.destroyed) return;
    if (this.#kept.size < this.#limit) {
      this.#kept.add(socket);
      socket.once("close", () => this.#kept.delete(socket));
      return;
    }
    // Set on the raw response, because some routes bypass Fastify.
    reply.raw.setHeader("connection", "close");
    const { always, access, peers, waits } = request.routeOptions.config;
    if (waits !== true && (always === true || access === "admin" || peers === true)) return;
    const detail = `too many connections: the limit is ${this.#limit} (network.max_concurrent_connections)`;
    throw new ApiProblem("overloaded", detail, {
      headers: { "retry-after": "5" },
      members: { outcome: "not-applied" },
    });
  }
}
