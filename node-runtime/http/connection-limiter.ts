/**
 * Connections reserved for probes, admins and other nodes regardless of client load, because a node that fails its health
 * check is restarted. A connection's purpose is unknown until its request arrives, so the server accepts more than
 * network.max_concurrent_connections and closes each extra connection after one response.
 */
import { Socket } from "node:net";
import type { FastifyReply, FastifyRequest } from "fastify";
import { ApiProblem } from "./problem.ts";

export const reservedConnections = 256;

/** The other connections are for short requests. */
const longLivedShare = 0.75;

/** Closes the connection, because a rejected client would otherwise keep one of those that short requests need. */
export function tooManyOpen(detail: string): ApiProblem {
  const headers = { "retry-after": "5", connection: "close" };
  return new ApiProblem("overloaded", detail, { headers, members: { outcome: "not-applied" } });
}

/** Tracks the connections of a server that may stay open. */
export class ConnectionLimiter {
  readonly #limit: number;
  readonly #persistent = new Set<Socket>();

  /** Only a count, because a Set would promote every request to the old generation: see common/in-flight.ts. */
  #longLived = 0;
  readonly #release = (): void => {
    this.#longLived -= 1;
  };

  constructor(limit: number) {
    this.#limit = limit;
  }

  /**
   * Counts a long poll, stream or transfer.
   * @throws ApiProblem `overloaded` if they have used up their share
   */
  admitLongLived(request: FastifyRequest, reply: FastifyReply): void {
    const { stream, waits, untimed, access } = request.routeOptions.config;
    const isLongLived = waits === true || ((stream === true || untimed === true) && access !== "admin");
    if (isLongLived && request.method !== "HEAD") this.hold(reply);
  }

  /**
   * Counts any request as long-lived. Idempotent.
   * @throws ApiProblem `overloaded`
   */
  hold(reply: FastifyReply): void {
    if (reply.raw.closed || reply.raw.listenerCount("close", this.#release) > 0) return;
    const limit = Math.floor(this.#limit * longLivedShare);
    if (this.#longLived >= limit) {
      throw tooManyOpen(
        `${limit} long polls, streams and transfers are open, which is the limit (three quarters of network.max_concurrent_connections)`,
      );
    }
    this.#longLived += 1;
    reply.raw.once("close", this.#release);
  }

  /** @throws ApiProblem `overloaded` if only reserved connections are left and the request may not use them */
  admit(request: FastifyRequest, reply: FastifyReply): void {
    const { socket } = request.raw;
    // An injected request has no socket.
    if (this.#persistent.has(socket) || !(socket instanceof Socket) || socket.destroyed) return;
    if (this.#persistent.size < this.#limit) {
      this.#persistent.add(socket);
      socket.once("close", () => this.#persistent.delete(socket));
      return;
    }
    // Set on the raw response, because some routes bypass Fastify.
    reply.raw.setHeader("connection", "close");
    const { always, access, peers, waits, rateLimit } = request.routeOptions.config;
    if (waits !== true && (always === true || access === "admin" || peers === true || rateLimit === "exempt")) return;
    throw tooManyOpen(`too many connections: the limit is ${this.#limit} (network.max_concurrent_connections)`);
  }
}
