/** The response to a model change. The gateway writes the last record itself, once it knows the result. */
import type { ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import { toProblem } from "../../../http/error-handlers.ts";
import { beginResponse, responseHeaders } from "../proxy/response.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend } from "../types.ts";

/** Clients and load balancers close a silent connection. */
const heartbeatMilliseconds = 10_000;
/** Progress is dropped while a client is this far behind. */
const maxBufferedBytes = 1024 * 1024;

export class ChangeResponse {
  readonly #request: FastifyRequest;
  readonly #reply: FastifyReply;
  readonly #streams: boolean;
  readonly #closed = new AbortController();
  #backend: Backend | undefined;
  #raw: ServerResponse | undefined;
  #heartbeat: NodeJS.Timeout | undefined;

  /** @param streams whether the client wants progress records */
  constructor(request: FastifyRequest, reply: FastifyReply, streams: boolean) {
    this.#request = request;
    this.#reply = reply;
    this.#streams = streams;
    if (reply.raw.closed) this.#close();
    reply.raw.once("close", () => {
      this.#close();
    });
    onTerminate(reply, (problem) => {
      this.fail(problem);
    });
  }

  /** Aborts when the response has ended, or the client has disconnected. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Names the backend in the response headers. */
  setBackend(backend: Backend): void {
    this.#backend = backend;
  }

  /** Passes on a progress record of the backend. */
  readonly progress = (record: string): void => {
    if (!this.#streams || this.signal.aborted) return;
    this.#raw ??= this.#begin(200, "application/x-ndjson");
    if (this.#raw.writableLength < maxBufferedBytes) this.#raw.write(`${record}\n`);
  };

  /** Reports a step of the gateway, and repeats it until the next one. */
  status(status: string): void {
    if (!this.#streams || this.signal.aborted) return;
    const send = (): void => {
      this.progress(JSON.stringify({ status }));
    };
    clearInterval(this.#heartbeat);
    // oxlint-disable-next-line no-restricted-globals -- the keepalive of one response
    this.#heartbeat = setInterval(send, heartbeatMilliseconds);
    send();
  }

  /** Ends the response with the `success` record. */
  succeed(): void {
    if (this.signal.aborted) return;
    const record = JSON.stringify({ status: "success" });
    if (this.#streams) (this.#raw ?? this.#begin(200, "application/x-ndjson")).end(`${record}\n`);
    else this.#begin(200, "application/json; charset=utf-8", record.length).end(record);
    this.#close();
  }

  /** Ends the response without a body. */
  succeedEmpty(status = 200): void {
    if (this.signal.aborted) return;
    if (this.#backend === undefined) void this.#reply.code(status).send();
    else this.#begin(status, "text/plain; charset=utf-8", 0).end();
    this.#close();
  }

  /** Ends the response with an error status, or with an error record if it has started. */
  fail(error: unknown): void {
    if (this.signal.aborted) return;
    if (this.#raw === undefined) void this.#reply.send(error);
    else {
      this.#request.log.warn({ err: error }, "a model change failed");
      this.#raw.end(ollamaStyle.errorRecord(toProblem(error).message));
    }
    this.#close();
  }

  #begin(status: number, contentType: string, length?: number): ServerResponse {
    const origin = { backend: this.#backend ?? { id: "", nodeId: "" }, queueMilliseconds: 0, gatewayMilliseconds: 0 };
    return beginResponse(this.#reply, status, responseHeaders(this.#request.id, contentType, origin), length);
  }

  #close(): void {
    clearInterval(this.#heartbeat);
    this.#closed.abort();
  }
}
