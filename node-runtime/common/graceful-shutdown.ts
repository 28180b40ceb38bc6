/**
 * Graceful shutdown of an HTTP or HTTPS server. Node.js's `server.close()` destroys idle keep-alive connections at once,
 * which resets any request that a client has just sent on one.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";

/** How long error responses have to reach their clients once the limit has passed. */
const flushMilliseconds = 1_000;
/** Clients that connect continuously would otherwise keep the listener open. */
const backlogMilliseconds = 250;
const pollMilliseconds = 50;

interface Connection {
  socket: Socket;
  /** Bytes read and written, as of the last poll. */
  traffic: number;
  /** As of `performance.now()`. */
  activeAt: number;
}

export interface GracefulShutdownOptions {
  /** How long a connection must be idle before it is closed. */
  idleGraceMilliseconds: number;
  /** Closes the server, and resolves when its last connection has ended. Default: `server.close()`. */
  close?: () => Promise<unknown>;
  /** Ends the requests in flight with an error. Called repeatedly once the limit has passed. */
  abortRequests?: () => Promise<void>;
}

export class GracefulShutdown {
  readonly #server: Server;
  readonly #options: GracefulShutdownOptions;
  readonly #connections = new Map<string, Connection>();
  #accepted = 0;
  #result: Promise<boolean> | undefined;

  /** Must be created before the server accepts its first connection. */
  constructor(server: Server, options: GracefulShutdownOptions) {
    this.#server = server;
    this.#options = options;
    // Both Fastify and `server.close()` call this.
    server.closeIdleConnections = () => undefined;
    // After the handshake, a TLS socket replaces its TCP socket, which has the same addresses.
    for (const event of ["connection", "secureConnection"]) {
      server.on(event, (socket: Socket) => {
        const key = `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;
        this.#accepted += 1;
        this.#connections.set(key, { socket, traffic: -1, activeAt: 0 });
        socket.once("close", () => {
          if (this.#connections.get(key)?.socket === socket) this.#connections.delete(key);
        });
      });
    }
  }

  /**
   * Stops listening, sends `Connection: close` with every response, and resolves when the last connection has ended. Idempotent.
   * @param limitMilliseconds from now until the remaining requests are aborted
   * @param notice the server works as usual until it resolves; that time counts towards the limit and the idle grace period
   * @returns whether all requests finished within the limit
   */
  drain(limitMilliseconds: number, notice?: Promise<unknown>): Promise<boolean> {
    this.#result ??= this.#drain(performance.now() + limitMilliseconds, notice);
    return this.#result;
  }

  async #drain(abortAt: number, notice: Promise<unknown> | undefined): Promise<boolean> {
    const server = this.#server;
    const { close = () => new Promise((resolve) => server.close(resolve)), abortRequests } = this.#options;
    for (const connection of this.#connections.values()) recordActivity(connection);
    await notice;
    await this.#acceptBacklog();
    // Not earlier: clients would reconnect for each request, and closing the listener resets connections in its backlog.
    server.prependListener("request", (_request, response: ServerResponse) => {
      response.setHeader("connection", "close");
    });
    const closed = close().then(() => true);
    const destroyAt = Math.max(abortAt, performance.now()) + flushMilliseconds;
    let finished = true;
    for (;;) {
      const busy = this.#sweep();
      if (busy && performance.now() >= abortAt) {
        finished = false;
        await abortRequests?.();
      }
      if (performance.now() >= destroyAt) for (const { socket } of this.#connections.values()) socket.destroy();
      if (await Promise.race([closed, delay(pollMilliseconds, false)])) return finished;
      // Timers run before I/O, so a connection may look idle although its request has arrived.
      await nextTurn();
    }
  }

  /** Waits for a turn of the event loop without a new connection: the kernel's accept queue is empty then. */
  async #acceptBacklog(): Promise<void> {
    const deadline = performance.now() + backlogMilliseconds;
    await nextTurn();
    let before: number;
    do {
      before = this.#accepted;
      await nextTurn();
    } while (this.#accepted > before && performance.now() < deadline);
  }

  /**
   * Closes connections whose grace period has passed.
   * @returns whether any request is in flight
   */
  #sweep(): boolean {
    let busy = false;
    for (const connection of this.#connections.values()) {
      recordActivity(connection);
      const response = getPendingResponse(connection.socket);
      if (response !== undefined) {
        busy = true;
        if (!response.headersSent) response.setHeader("connection", "close");
      } else if (performance.now() - connection.activeAt >= this.#options.idleGraceMilliseconds) {
        connection.socket.destroy();
      }
    }
    return busy;
  }
}

function recordActivity(connection: Connection): void {
  const { socket } = connection;
  const traffic = socket.bytesRead + socket.bytesWritten;
  if (traffic !== connection.traffic || getPendingResponse(socket) !== undefined)
    connection.activeAt = performance.now();
  connection.traffic = traffic;
}

/** The response that is not yet fully written. Node.js has no public accessor, and tracking it would cost every request. */
function getPendingResponse(socket: Socket): ServerResponse | undefined {
  return (socket as { _httpMessage?: ServerResponse | null })._httpMessage ?? undefined;
}
