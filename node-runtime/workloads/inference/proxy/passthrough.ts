/** Streams the response of one given backend without retries. Used for pulls, uploads and forwarded requests. */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import type { Backend, Outcome } from "../types.ts";
import { beginResponse, writeChunk } from "./response.ts";
import { type ResponseListener, ResponseBuffer, PlainAttempt } from "./attempt.ts";
import type { BackendClient, BackendRequest } from "./backend-client.ts";
import { responseFailure, connectionFailure, interruptedMessage, type Failure, nodeFailure } from "./failure.ts";

interface PassthroughOptions {
  client: BackendClient;
  backend: Backend;
  reply: FastifyReply;
  /** Whether the backend's 5xx responses reach the client unchanged. */
  passErrors: boolean;
  /** Always route through the backend's node. */
  throughNode?: boolean;
  headers: (contentType: string) => string[];
  /** Called for each chunk of a successful response. */
  onChunk?: (() => void) | undefined;
  /** Runs before the response ends, so that the client can see the request's effects. @returns text to append */
  beforeEnd?: (status: number, tail: string) => Promise<string>;
  /** Called only if nothing has been sent to the client. */
  onFailure: (failure: Failure) => void;
  /** Ends a response that was interrupted, by the backend or by shutdown. */
  onInterrupted: (raw: ServerResponse, tail: string, message: string) => void;
  /** Called once, with the outcome. */
  onFinished?: (outcome: Outcome) => void;
}

/** Enough of the end of a response to determine the result of a change. */
const tailLength = 4_096;

export class Passthrough implements ResponseListener<PlainAttempt> {
  readonly #options: PassthroughOptions;
  readonly #attempt = new PlainAttempt(this);
  #status = 0;
  #headers: IncomingHttpHeaders = {};
  #raw: ServerResponse | undefined;
  #errorBuffer: ResponseBuffer | undefined;
  #tail = "";
  #sentAt = 0;
  #firstByteAt: number | undefined;
  #finished = false;

  constructor(options: PassthroughOptions) {
    this.#options = options;
  }

  start(request: BackendRequest): void {
    const { client, backend, reply, throughNode = false } = this.#options;
    if (reply.raw.closed) {
      this.#finish({ kind: "neutral" });
      return;
    }
    reply.raw.once("close", () => {
      this.#attempt.cancel();
      this.#finish({ kind: "neutral" });
    });
    onTerminate(reply, (problem) => {
      if (this.#finished) return;
      this.#attempt.cancel();
      this.#finish({ kind: "neutral" });
      if (this.#raw === undefined) reply.send(problem);
      else this.#options.onInterrupted(this.#raw, this.#tail, problem.message);
    });
    this.#sentAt = performance.now();
    client.send(backend, request, this.#attempt, throughNode);
  }

  onHead(_attempt: PlainAttempt, status: number, headers: IncomingHttpHeaders): void {
    this.#status = status;
    this.#headers = headers;
    if (!this.#options.passErrors && (status >= 500 || this.#fromNode)) this.#errorBuffer = new ResponseBuffer();
  }

  onData(attempt: PlainAttempt, chunk: Buffer): void {
    if (this.#errorBuffer !== undefined) {
      this.#errorBuffer.push(chunk);
      return;
    }
    const { onChunk, beforeEnd } = this.#options;
    if (this.#status === 200) onChunk?.();
    if (beforeEnd !== undefined) this.#tail = (this.#tail + chunk.toString("latin1")).slice(-tailLength);
    writeChunk(this.#begin(), chunk, attempt);
  }

  onEnd(): void {
    const failure = this.#failure();
    if (failure !== undefined) {
      this.#finish(failure.outcome);
      this.#options.onFailure(failure);
      return;
    }
    const raw = this.#begin();
    const firstTokenMilliseconds = this.#firstByteAt === undefined ? null : this.#firstByteAt - this.#sentAt;
    const status = this.#status;
    // The node that reads an error decides what it means for the backend.
    this.#finish(status === 200 ? { kind: "answered", firstTokenMilliseconds } : { kind: "neutral" });
    const { beforeEnd } = this.#options;
    if (beforeEnd === undefined) {
      raw.end();
      return;
    }
    // The client's change is applied even if the refresh fails. The backend's node logs that failure.
    beforeEnd(status, this.#tail).then(
      (last) => raw.end(last),
      () => raw.end(),
    );
  }

  onFailed(attempt: PlainAttempt, error: Error): void {
    const failure = connectionFailure(error, attempt.sent);
    this.#finish(failure.outcome);
    if (this.#raw === undefined) this.#options.onFailure(failure);
    else this.#options.onInterrupted(this.#raw, this.#tail, interruptedMessage);
  }

  get #fromNode(): boolean {
    const { client, backend, throughNode = false } = this.#options;
    return client.isFromNode(backend, this.#headers, throughNode);
  }

  #failure(): Failure | undefined {
    if (this.#errorBuffer === undefined) return undefined;
    return (this.#fromNode ? nodeFailure : responseFailure)(this.#status, this.#errorBuffer.bytes().toString());
  }

  #begin(): ServerResponse {
    if (this.#raw !== undefined) return this.#raw;
    this.#firstByteAt = performance.now();
    const head = this.#options.headers(this.#headers["content-type"] ?? "application/json; charset=utf-8");
    // With a Content-Length, the client would have the full response before `beforeEnd` finishes.
    const length = this.#options.beforeEnd === undefined ? this.#headers["content-length"] : undefined;
    this.#raw = beginResponse(this.#options.reply, this.#status, head, length);
    return this.#raw;
  }

  #finish(outcome: Outcome): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#options.onFinished?.(outcome);
  }
}
