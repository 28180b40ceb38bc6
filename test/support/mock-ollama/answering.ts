/** Writes one model response, at the configured pace and with the chosen fault. */
import type { ServerResponse } from "node:http";
import { errorBody, prepareAnswer, tokenChunk, type PreparedAnswer, type Shape } from "./answers.ts";
import { secretMessage, type Behaviour, type Fault } from "./behaviour.ts";
import type { Recorder } from "./record.ts";

/** The request parameters that the mock uses. */
export interface Wish {
  path: string;
  shape: Shape;
  model: string;
  stream: boolean;
  tokens: number;
  includeUsage: boolean;
}

const contentTypes: Readonly<Record<Shape, string>> = {
  generate: "application/x-ndjson",
  chat: "application/x-ndjson",
  "openai-chat": "text/event-stream",
  "openai-completion": "text/event-stream",
};

const json = "application/json; charset=utf-8";

/** Caches prepared responses, so that a fast mock only copies bytes. */
class AnswerCache {
  readonly #answers = new Map<string, PreparedAnswer & { all: Buffer }>();

  get({ shape, model, tokens, includeUsage }: Wish, promptTokens: number): PreparedAnswer & { all: Buffer } {
    const key = `${shape} ${model} ${tokens} ${promptTokens} ${includeUsage}`;
    let found = this.#answers.get(key);
    if (found === undefined) {
      const made = prepareAnswer({ shape, model, tokens, promptTokens, includeUsage });
      found = { ...made, all: Buffer.concat([...made.chunks, made.end]) };
      if (this.#answers.size >= 1_000) this.#answers.clear();
      this.#answers.set(key, found);
    }
    return found;
  }
}

const cache = new AnswerCache();

export class Answering {
  readonly #response: ServerResponse;
  readonly #wish: Wish;
  readonly #behaviour: Behaviour;
  readonly #fault: Fault | undefined;
  readonly #recorder: Recorder;
  readonly #answer: ReturnType<AnswerCache["get"]>;
  #written = 0;
  #timer: NodeJS.Timeout | undefined;
  #ended = false;
  #hanging = false;
  #released = false;
  /** When the first token was written, from performance.now(). */
  #began = 0;

  constructor(
    response: ServerResponse,
    wish: Wish,
    { behaviour, fault, recorder }: { behaviour: Behaviour; fault: Fault | undefined; recorder: Recorder },
  ) {
    this.#response = response;
    this.#wish = wish;
    this.#behaviour = behaviour;
    this.#fault = fault;
    this.#recorder = recorder;
    this.#answer = cache.get(wish, behaviour.promptTokens);
  }

  /** @param onEnd called once, regardless of the outcome */
  start(onEnd: () => void): void {
    this.#recorder.began();
    this.#response.once("close", () => {
      clearTimeout(this.#timer);
      this.#end(this.#response.writableFinished ? "answered" : "cancelled");
      onEnd();
    });
    if (this.#fault?.kind === "error") {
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
    this.#began = performance.now() - this.#written * this.#interval;
    if (this.#happens(0)) return;
    if (this.#wish.stream) this.#stream();
    else if (this.#written === 0) this.#wait();
    else this.#whole();
  }

  /** A non-streaming response takes as long as streaming its tokens would. */
  #wait(): void {
    this.#written = this.#wish.tokens;
    const rest = this.#interval * Math.max(0, this.#wish.tokens - 1);
    if (rest === 0) this.#whole();
    else {
      this.#timer = setTimeout(() => {
        this.#whole();
      }, rest);
    }
  }

  #whole(): void {
    const { whole } = this.#answer;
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
    const { chunks, end, all } = this.#answer;
    const response = this.#response;
    if (!response.headersSent) response.writeHead(200, { "content-type": contentTypes[this.#wish.shape] });
    if (this.#interval === 0 && this.#fault === undefined && !this.#behaviour.stamps) {
      response.end(all);
      return;
    }
    const due =
      this.#interval === 0
        ? chunks.length
        : Math.min(chunks.length, Math.floor((performance.now() - this.#began) / this.#interval + 0.001) + 1);
    while (this.#written < due) {
      response.write(this.#chunk(this.#written));
      this.#written += 1;
      if (this.#happens(this.#written)) return;
    }
    if (this.#written >= chunks.length) {
      response.end(end);
      return;
    }
    const next = Math.max(0, this.#began + this.#written * this.#interval - performance.now());
    this.#timer = setTimeout(() => {
      this.#stream();
    }, next);
  }

  #chunk(index: number): Buffer | string {
    const { stamps } = this.#behaviour;
    if (stamps) return tokenChunk(this.#wish, ` @${process.hrtime.bigint()}`);
    return this.#answer.chunks[index] ?? "";
  }

  /** Injects the fault if it is due after this many tokens. If it returns true, the caller must stop. */
  #happens(tokens: number): boolean {
    const fault = this.#fault;
    if (fault === undefined || this.#released) return false;
    const { kind, afterTokens = 0 } = fault;
    // A non-streaming response is written in one step, so such a drop happens there.
    if (afterTokens > 0 && !this.#wish.stream && kind === "drop") return false;
    if (tokens !== (this.#wish.stream ? afterTokens : 0)) return false;
    if (kind === "hang") {
      this.#hanging = true;
      this.#recorder.hung();
      return true;
    }
    this.#drop();
    return true;
  }

  /** Flushes the written data first. */
  #drop(): void {
    this.#end("dropped");
    setImmediate(() => this.#response.socket?.destroySoon());
  }

  #fail({ status = 500, message = secretMessage }: Fault): void {
    this.#end("errors");
    const body = errorBody(this.#wish.path, status, message);
    this.#response.writeHead(status, { "content-type": json, "content-length": Buffer.byteLength(body) });
    this.#response.end(body);
  }

  #end(how: Parameters<Recorder["ended"]>[0]): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#recorder.ended(how);
  }

  get #interval(): number {
    const { tokensPerSecond } = this.#behaviour;
    return tokensPerSecond === 0 ? 0 : 1_000 / tokensPerSecond;
  }
}
