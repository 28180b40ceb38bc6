/** Passes the answer of one given backend on as it comes, without a second try: pulls, uploads, what other nodes ask for. */
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import type { FastifyReply } from "fastify";
import { onShutOut } from "../../../http/access/open-requests.ts";
import type { Backend, Outcome } from "../types.ts";
import { beginAnswer, passOn } from "./answer.ts";
import { type AnswerListener, Collector, PlainAttempt } from "./attempt.ts";
import type { BackendClient, BackendRequest } from "./backend-client.ts";
import { answerFailure, connectionFailure, cutMessage, type Failure, nodeFailure } from "./failure.ts";

interface PassageOptions {
  client: BackendClient;
  backend: Backend;
  reply: FastifyReply;
  /** Whether 5xx of the backend go to the client as they are. */
  passErrors: boolean;
  /** By way of the backend's node in any case. */
  throughNode?: boolean;
  headers: (contentType: string) => string[];
  /** Told of each part of a good answer. */
  onPart?: (() => void) | undefined;
  /** Before the answer ends, so that whoever has read it finds what it did. @returns what is added to it */
  beforeEnd?: (status: number, tail: string) => Promise<string>;
  /** Nothing has been sent to the client. */
  onFailure: (failure: Failure) => void;
  /** Ends a response that was interrupted, by the backend or by shutdown. */
  onCut: (raw: ServerResponse, tail: string, message: string) => void;
  /** Once, with how it went. */
  onOver?: (outcome: Outcome) => void;
}

/** As much of the end of an answer as tells how a change went. */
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
    onShutOut(reply, (problem) => {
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
    // What an error says of the backend is judged by the node that reads it.
    this.#end(status === 200 ? { kind: "answered", firstTokenMilliseconds } : { kind: "neutral" });
    const { beforeEnd } = this.#options;
    if (beforeEnd === undefined) {
      raw.end();
      return;
    }
    // Whether the backend's node could look again is in its log; the client's change is made in any case.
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
    // With a length, the client would have its answer before `beforeEnd` is through.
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
