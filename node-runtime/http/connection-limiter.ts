/**
 * Connections reserved for probes, admins and other nodes regardless of client load, because a node that fails its health
 * check is restarted. A connection's purpose is unknown until its request arrives, so the server accepts more than
 * network.max_concurrent_connections and closes each extra connection after one response. If those are used up too, a new
 * connection displaces the oldest one that has not proven to be an admin's or a node's.
 */
import { type Server, Socket } from "node:net";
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
  /** The connections that a new one may displace, oldest first, by {@link identify}. */
  readonly #displaceable = new Map<string, Socket>();

  /** Only a count, because a Set would promote every request to the old generation: see common/in-flight.ts. */
  #longLived = 0;
  readonly #release = (): void => {
    this.#longLived -= 1;
  };

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Keeps one of the server's connections free, so that idle or slow clients cannot lock out admins and probes. */
  watch(server: Server): void {
    const open = new Set<Socket>();
    server.on("connection", (socket) => {
      const id = identify(socket);
      open.add(socket);
      this.#displaceable.set(id, socket);
      socket.once("close", () => {
        open.delete(socket);
        if (this.#displaceable.get(id) === socket) this.#displaceable.delete(id);
      });
      if (open.size <= this.#limit + reservedConnections) return;
      const [oldestId, oldest] = this.#displaceable.entries().next().value ?? [id, socket];
      this.#displaceable.delete(oldestId);
      oldest.destroy();
    });
  }

  /** Keeps the request's connection from being displaced. */
  protect({ raw }: FastifyRequest): void {
    this.#displaceable.delete(identify(raw.socket));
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
    const rejection = this.admitClient(request);
    if (rejection === undefined) return;
    // Set on the raw response, because some routes bypass Fastify.
    reply.raw.setHeader("connection", "close");
    const { capacity = "client" } = request.routeOptions.config;
    if (capacity === "client") throw rejection;
  }

  /** Makes the request's connection one of the clients' connections. Returns the error if none is left. Idempotent. */
  admitClient(request: FastifyRequest): ApiProblem | undefined {
    const { socket } = request.raw;
    // An injected request has no socket.
    if (this.#persistent.has(socket) || !(socket instanceof Socket) || socket.destroyed) return undefined;
    if (this.#persistent.size >= this.#limit) {
      return tooManyOpen(`too many connections: the limit is ${this.#limit} (network.max_concurrent_connections)`);
    }
    this.#persistent.add(socket);
    this.protect(request);
    socket.once("close", () => this.#persistent.delete(socket));
    return undefined;
  }
}

/** With TLS, a request's socket is not the object that the server has accepted. */
function identify({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
