/** Writes one model response, at the configured pace and with the chosen fault. */
import type { ServerResponse } from "node:http";
import { errorBody, prepareResponse, tokenChunk, type PreparedResponse, type ResponseFormat } from "./responses.ts";
import { secretMessage, type MockBehaviour, type Fault } from "./behaviour.ts";
import { profiles } from "./profiles.ts";
import type { Recorder } from "./recorder.ts";

/** The request parameters that the mock uses. */
export interface GenerationRequest {
  path: string;
  shape: ResponseFormat;
  model: string;
  stream: boolean;
  tokens: number;
  includeUsage: boolean;
}

const contentTypes: Readonly<Record<ResponseFormat, string>> = {
  generate: "application/x-ndjson",
  chat: "application/x-ndjson",
  "openai-chat": "text/event-stream",
  "openai-completion": "text/event-stream",
};

const json = "application/json; charset=utf-8";

/** Caches prepared responses, so that a fast mock only copies bytes. */
class ResponseCache {
  readonly #responses = new Map<string, PreparedResponse & { all: Buffer }>();

  get(
    { shape, model, tokens, includeUsage }: GenerationRequest,
    { promptTokens, profile }: MockBehaviour,
  ): PreparedResponse & { all: Buffer } {
    const key = `${shape} ${model} ${tokens} ${promptTokens} ${includeUsage} ${profile}`;
    let found = this.#responses.get(key);
    if (found === undefined) {
      const prepared = prepareResponse({ shape, model, tokens, promptTokens, includeUsage, profile });
      found = { ...prepared, all: Buffer.concat([Buffer.from(prepared.start), ...prepared.chunks, prepared.end]) };
      if (this.#responses.size >= 1_000) this.#responses.clear();
      this.#responses.set(key, found);
    }
    return found;
  }
}

const cache = new ResponseCache();

export class ResponseWriter {
  readonly #response: ServerResponse;
  readonly #request: GenerationRequest;
  readonly #behaviour: MockBehaviour;
  readonly #fault: Fault | undefined;
  readonly #recorder: Recorder;
  readonly #prepared: ReturnType<ResponseCache["get"]>;
  #written = 0;
  #timer: NodeJS.Timeout | undefined;
  #ended = false;
  #hanging = false;
  #released = false;
  /** When the first token was written, from performance.now(). */
  #startedAt = 0;

  constructor(
    response: ServerResponse,
    request: GenerationRequest,
    { behaviour, fault, recorder }: { behaviour: MockBehaviour; fault: Fault | undefined; recorder: Recorder },
  ) {
    this.#response = response;
    this.#request = request;
    this.#behaviour = behaviour;
    this.#fault = fault;
    this.#recorder = recorder;
    this.#prepared = cache.get(request, behaviour);
  }

  /** @param onEnd called once, regardless of the outcome */
  start(onEnd: () => void): void {
    this.#recorder.began();
    this.#response.once("close", () => {
      clearTimeout(this.#timer);
      this.#end(this.#response.writableFinished ? "answered" : "cancelled");
      onEnd();
    });
    if (this.#fault?.kind === "error" && this.#fault.afterTokens === undefined) {
      this.#fail(this.#fault);
      return;
    }
    const { firstTokenMilliseconds: delay } = this.#behaviour;
    if (delay === 0) this.#begin();
    else {
      this.#timer = setTimeout(() => {
        this.#begin();
      }, delay);
    }
  }

  /** Resumes a hanging response. */
  release(): void {
    if (!this.#hanging) return;
    this.#hanging = false;
    this.#released = true;
    this.#begin();
  }

  #begin(): void {
    this.#startedAt = performance.now() - this.#written * this.#interval;
    if (this.#injectFault(0)) return;
    if (this.#request.stream) this.#stream();
    else if (this.#written === 0) this.#wait();
    else this.#writeBody();
  }

  /** A non-streaming response takes as long as streaming its tokens would. */
  #wait(): void {
    this.#written = this.#request.tokens;
    const rest = this.#interval * Math.max(0, this.#request.tokens - 1);
    if (rest === 0) this.#writeBody();
    else {
      this.#timer = setTimeout(() => {
        this.#writeBody();
      }, rest);
    }
  }

  #writeBody(): void {
    const { whole } = this.#prepared;
    const response = this.#response;
    response.writeHead(200, { "content-type": json, "content-length": whole.length });
    if (this.#fault?.kind === "drop") {
      response.write(whole.subarray(0, whole.length >> 1));
      this.#drop();
      return;
    }
    response.end(whole);
  }

  #stream(): void {
    const { start, chunks, end, all } = this.#prepared;
    const response = this.#response;
    if (!response.headersSent) response.writeHead(200, { "content-type": contentTypes[this.#request.shape] });
    if (this.#interval === 0 && this.#fault === undefined && !this.#behaviour.stamps) {
      response.end(all);
      return;
    }
    if (this.#written === 0 && start !== "") response.write(start);
    const due =
      this.#interval === 0
        ? chunks.length
        : Math.min(chunks.length, Math.floor((performance.now() - this.#startedAt) / this.#interval + 0.001) + 1);
    while (this.#written < due) {
      response.write(this.#chunk(this.#written));
      this.#written += 1;
      if (this.#injectFault(this.#written)) return;
    }
    if (this.#written >= chunks.length) {
      response.end(end);
      return;
    }
    const next = Math.max(0, this.#startedAt + this.#written * this.#interval - performance.now());
    this.#timer = setTimeout(() => {
      this.#stream();
    }, next);
  }

  #chunk(index: number): Buffer | string {
    const { stamps } = this.#behaviour;
    if (stamps) return tokenChunk(this.#request, ` @${process.hrtime.bigint()}`);
    return this.#prepared.chunks[index] ?? "";
  }

  /** Injects the fault if it is due after this many tokens. If it returns true, the caller must stop. */
  #injectFault(tokens: number): boolean {
    const fault = this.#fault;
    if (fault === undefined || this.#released) return false;
    const { kind, afterTokens = 0 } = fault;
    // A non-streaming response is written in one step, so such a drop happens there.
    if (afterTokens > 0 && !this.#request.stream && kind === "drop") return false;
    if (tokens !== (this.#request.stream ? afterTokens : 0)) return false;
    if (kind === "hang") {
      this.#hanging = true;
      this.#recorder.hung();
      return true;
    }
    if (kind === "error") this.#failInStream(fault);
    else this.#drop();
    return true;
  }

  #failInStream({ status = 500, message = secretMessage }: Fault): void {
    const { profile } = this.#behaviour;
    if (profile === undefined) throw new Error("an error in a stream requires a profile");
    this.#end("errors");
    if (!this.#response.headersSent) this.#response.writeHead(200, { "content-type": "text/event-stream" });
    this.#response.end(profiles[profile].streamError(status, message));
  }

  /** Flushes the written data first. */
  #drop(): void {
    this.#end("dropped");
    setImmediate(() => this.#response.socket?.destroySoon());
  }

  #fail({ status = 500, message = secretMessage }: Fault): void {
    this.#end("errors");
    const body = errorBody(this.#request.path, status, message, this.#behaviour.profile);
    this.#response.writeHead(status, { "content-type": json, "content-length": Buffer.byteLength(body) });
    this.#response.end(body);
  }

  #end(outcome: Parameters<Recorder["ended"]>[0]): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#recorder.ended(outcome);
  }

  get #interval(): number {
    const { tokensPerSecond } = this.#behaviour;
    return tokensPerSecond === 0 ? 0 : 1_000 / tokensPerSecond;
  }
}
