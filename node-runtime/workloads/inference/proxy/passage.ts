/** Streams the response of one given backend without retries. Used for pulls, uploads and forwarded requests. */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { onTerminate } from "../../../http/access/open-requests.ts";
import type { Backend, Outcome } from "../types.ts";
import { beginAnswer, passOn } from "./answer.ts";
import { type AnswerListener, Collector, PlainAttempt } from "./attempt.ts";
import type { BackendClient, BackendRequest } from "./backend-client.ts";
import { answerFailure, connectionFailure, cutMessage, type Failure, nodeFailure } from "./failure.ts";

interface PassageOptions {
  client: BackendClient;
  backend: Backend;
  reply: FastifyReply;
  /** Whether the backend's 5xx responses reach the client unchanged. */
  passErrors: boolean;
  /** Always route through the backend's node. */
  throughNode?: boolean;
  headers: (contentType: string) => string[];
  /** Called for each chunk of a successful response. */
  onPart?: (() => void) | undefined;
  /** Runs before the response ends, so that the client can see the request's effects. @returns text to append */
  beforeEnd?: (status: number, tail: string) => Promise<string>;
  /** Called only if nothing has been sent to the client. */
  onFailure: (failure: Failure) => void;
  /** Ends a response that was interrupted, by the backend or by shutdown. */
  onCut: (raw: ServerResponse, tail: string, message: string) => void;
  /** Called once, with the outcome. */
  onOver?: (outcome: Outcome) => void;
}

/** Enough of the end of a response to determine the result of a change. */
const tailLength = 4_096;

export class Passage implements AnswerListener<PlainAttempt> {
  readonly #options: PassageOptions;
  readonly #attempt = new PlainAttempt(this);
  #status = 0;
  #headers: IncomingHttpHeaders = {};
  #raw: ServerResponse | undefined;
  #collected: Collector | undefined;
  #tail = "";
  #sentAt = 0;
  #firstByteAt: number | undefined;
  #over = false;

  constructor(options: PassageOptions) {
    this.#options = options;
  }

  start(request: BackendRequest): void {
    const { client, backend, reply, throughNode = false } = this.#options;
    if (reply.raw.closed) {
      this.#end({ kind: "neutral" });
      return;
    }
    reply.raw.once("close", () => {
      this.#attempt.cancel();
      this.#end({ kind: "neutral" });
    });
    onTerminate(reply, (problem) => {
      if (this.#over) return;
      this.#attempt.cancel();
      this.#end({ kind: "neutral" });
      if (this.#raw === undefined) reply.send(problem);
      else this.#options.onCut(this.#raw, this.#tail, problem.message);
    });
    this.#sentAt = performance.now();
    client.send(backend, request, this.#attempt, throughNode);
  }

  onHead(_attempt: PlainAttempt, status: number, headers: IncomingHttpHeaders): void {
    this.#status = status;
    this.#headers = headers;
    if (!this.#options.passErrors && (status >= 500 || this.#ofNode)) this.#collected = new Collector();
  }

  onData(attempt: PlainAttempt, chunk: Buffer): void {
    if (this.#collected !== undefined) {
      this.#collected.push(chunk);
      return;
    }
    const { onPart, beforeEnd } = this.#options;
    if (this.#status === 200) onPart?.();
    if (beforeEnd !== undefined) this.#tail = (this.#tail + chunk.toString("latin1")).slice(-tailLength);
    passOn(this.#begin(), chunk, attempt);
  }

  onEnd(): void {
    const failure = this.#failure();
    if (failure !== undefined) {
      this.#end(failure.outcome);
      this.#options.onFailure(failure);
      return;
    }
    const raw = this.#begin();
    const firstTokenMilliseconds = this.#firstByteAt === undefined ? null : this.#firstByteAt - this.#sentAt;
    const status = this.#status;
    // The node that reads an error decides what it means for the backend.
    this.#end(status === 200 ? { kind: "answered", firstTokenMilliseconds } : { kind: "neutral" });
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
    this.#end(failure.outcome);
    if (this.#raw === undefined) this.#options.onFailure(failure);
    else this.#options.onCut(this.#raw, this.#tail, cutMessage);
  }

  get #ofNode(): boolean {
    const { client, backend, throughNode = false } = this.#options;
    return client.isOfNode(backend, this.#headers, throughNode);
  }

  #failure(): Failure | undefined {
    if (this.#collected === undefined) return undefined;
    return (this.#ofNode ? nodeFailure : answerFailure)(this.#status, this.#collected.bytes().toString());
  }

  #begin(): ServerResponse {
    if (this.#raw !== undefined) return this.#raw;
    this.#firstByteAt = performance.now();
    const head = this.#options.headers(this.#headers["content-type"] ?? "application/json; charset=utf-8");
    // With a Content-Length, the client would have the full response before `beforeEnd` finishes.
    const length = this.#options.beforeEnd === undefined ? this.#headers["content-length"] : undefined;
    this.#raw = beginAnswer(this.#options.reply, this.#status, head, length);
    return this.#raw;
  }

  #end(outcome: Outcome): void {
    if (this.#over) return;
    this.#over = true;
    this.#options.onOver?.(outcome);
  }
}
