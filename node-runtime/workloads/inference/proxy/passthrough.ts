/** Streams the response of a local backend unchanged and without retries, for requests that other nodes forward. */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import type { Backend, Outcome } from "../types.ts";
import { beginResponse, writeChunk } from "./response.ts";
import { type ResponseListener, PlainAttempt } from "./attempt.ts";
import type { BackendClient, BackendRequest } from "./backend-client.ts";
import { connectionFailure, type Failure, isDenied } from "./failure.ts";

interface PassthroughOptions {
  client: BackendClient;
  backend: Backend;
  reply: FastifyReply;
  headers: (contentType: string) => string[];
  /** Called for each chunk of a successful response. */
  onChunk?: (() => void) | undefined;
  /** Runs before the response ends, so that the caller can see the request's effects. */
  beforeEnd?: () => Promise<void>;
  /** Called only if nothing has been sent to the client. */
  onFailure: (failure: Failure) => void;
  /** Called once, with the outcome. */
  onFinished?: (outcome: Outcome) => void;
}

export class Passthrough implements ResponseListener<PlainAttempt> {
  readonly #options: PassthroughOptions;
  readonly #attempt = new PlainAttempt(this);
  #status = 0;
  #headers: IncomingHttpHeaders = {};
  #raw: ServerResponse | undefined;
  #sentAt = 0;
  #firstByteAt: number | undefined;
  #finished = false;

  constructor(options: PassthroughOptions) {
    this.#options = options;
  }

  start(request: BackendRequest): void {
    const { client, backend, reply } = this.#options;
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
      // The calling node writes the error for its client.
      else this.#raw.destroy();
    });
    this.#sentAt = performance.now();
    client.send(backend, { ...request, caller: reply.request }, this.#attempt);
  }

  onHead(_attempt: PlainAttempt, status: number, headers: IncomingHttpHeaders): void {
    this.#status = status;
    this.#headers = headers;
  }

  onData(attempt: PlainAttempt, chunk: Buffer): void {
    if (this.#status === 200) this.#options.onChunk?.();
    writeChunk(this.#begin(), chunk, attempt);
  }

  onEnd(): void {
    const raw = this.#begin();
    const firstTokenMilliseconds = this.#firstByteAt === undefined ? null : this.#firstByteAt - this.#sentAt;
    const status = this.#status;
    // The node that reads an error decides what it means for the backend, but only this node can check the key.
    const failed: Outcome = isDenied(status) ? { kind: "denied", status } : { kind: "neutral" };
    this.#finish(status === 200 ? { kind: "succeeded", firstTokenMilliseconds } : failed);
    const { beforeEnd } = this.#options;
    if (beforeEnd === undefined) {
      raw.end();
      return;
    }
    // The client's change is applied even if the refresh fails. The backend's node logs that failure.
    const end = (): void => void raw.end();
    beforeEnd().then(end, end);
  }

  onFailed(attempt: PlainAttempt, error: Error): void {
    const failure = connectionFailure(error, attempt.sent);
    this.#finish(failure.outcome);
    if (this.#raw === undefined) this.#options.onFailure(failure);
    else this.#raw.destroy();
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
