/** One request on one backend: what undici tells, turned into few events, each at most once where it says so. */
import type { IncomingHttpHeaders } from "node:http";
import type { Dispatcher } from "undici";
import type { Backend, Outcome, Placement } from "../types.ts";
import { type BackendClient, type BackendRequest, question } from "./backend-client.ts";
import type { Delivery } from "./delivery.ts";

/** Whoever waits for an answer. After `onEnd`, `onFailed` or a cancellation nothing comes any more. */
export interface AnswerListener<Of> {
  onHead: (attempt: Of, status: number, headers: IncomingHttpHeaders) => void;
  onData: (attempt: Of, chunk: Buffer) => void;
  onEnd: (attempt: Of) => void;
  /** The connection failed, or broke off. */
  onFailed: (attempt: Of, error: Error) => void;
}

const cancelled = new Error("the client has gone");
/** How long a backend that had to wait for its reader is read on before its connection ends. */
const drainMilliseconds = 500;

/** @typeParam Of what the listener is given: the attempt itself, as the class that it is of */
export abstract class Attempt<Of> implements Dispatcher.DispatchHandler {
  readonly #listener: AnswerListener<Of>;
  #controller: Dispatcher.DispatchController | undefined;
  #over = false;

  constructor(listener: AnswerListener<Of>) {
    this.#listener = listener;
  }

  protected abstract get self(): Of;

  /** Whether nothing comes any more. */
  get over(): boolean {
    return this.#over;
  }

  /** Whether it got as far as a connection. */
  get sent(): boolean {
    return this.#controller !== undefined;
  }

  /** Reads no further until {@link resume}. */
  pause(): void {
    this.#controller?.pause();
  }

  resume(): void {
    if (!this.#over) this.#controller?.resume();
  }

  /** Ends the work upstream. The listener hears nothing of it. */
  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    const controller = this.#controller;
    if (controller?.paused !== true) {
      controller?.abort(cancelled);
      return;
    }
    // Where the connection ends while Ollama can't write, its generation can keep its place for good.
    controller.resume();
    setTimeout(() => {
      controller.abort(cancelled);
    }, drainMilliseconds).unref();
  }

  /** It never got as far as a connection. */
  fail(error: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#listener.onFailed(this.self, error);
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#over) controller.abort(cancelled);
  }

  onResponseStart(_controller: Dispatcher.DispatchController, status: number, headers: IncomingHttpHeaders): void {
    if (!this.#over && status >= 200) this.#listener.onHead(this.self, status, headers);
  }

  onResponseData(_controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (!this.#over) this.#listener.onData(this.self, chunk);
  }

  onResponseEnd(): void {
    if (this.#over) return;
    this.#over = true;
    this.#listener.onEnd(this.self);
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.fail(error);
  }
}

/** An attempt that carries nothing. */
export class PlainAttempt extends Attempt<PlainAttempt> {
  protected override get self(): this {
    return this;
  }
}

/** Answers up to this size are kept until they are whole, so that one that breaks off can still be asked for elsewhere. */
const wholeAnswerBytes = 4 * 1024 * 1024;

/** Keeps an answer that is passed on as a whole. */
export class Collector {
  readonly #parts: Buffer[] = [];
  readonly #limit: number;
  #bytes = 0;

  constructor(limitBytes = wholeAnswerBytes) {
    this.#limit = limitBytes;
  }

  /** @returns whether it still fits; what doesn't is kept too */
  push(chunk: Buffer): boolean {
    this.#parts.push(chunk);
    this.#bytes += chunk.length;
    return this.#bytes <= this.#limit;
  }

  /** Everything so far; mostly one part, which is not copied. */
  bytes(): Buffer {
    const [first] = this.#parts;
    return this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts, this.#bytes);
  }
}

/** An attempt on the backend that the scheduler gave. */
export class PlacedAttempt extends Attempt<PlacedAttempt> {
  readonly placement: Placement;
  readonly sentAt = performance.now();
  /** 0 until the head of the answer is there. */
  status = 0;
  delivery: Delivery | undefined;
  #released = false;

  constructor(listener: AnswerListener<PlacedAttempt>, placement: Placement) {
    super(listener);
    this.placement = placement;
  }

  protected override get self(): this {
    return this;
  }

  /** Gives the place back, once. */
  release(outcome: Outcome): void {
    if (this.#released) return;
    this.#released = true;
    this.placement.release(outcome);
  }
}

/** The backend didn't answer; the message is for the log. */
export class AskError extends Error {
  override readonly name = "AskError";
}

export interface WholeAnswer {
  status: number;
  contentType: string;
  body: Buffer;
}

const largestAnswerBytes = 64 * 1024 * 1024;
const askMilliseconds = 30_000;

/** Asks a backend whether it is there. @throws as {@link ask} */
export async function knock(client: BackendClient, backend: Backend, signal: AbortSignal): Promise<void> {
  const { status } = await ask(client, backend, question("GET", "/api/version", "probe"), { signal });
  if (status !== 200) throw new AskError(`${backend.id} answered ${status}`);
}

/**
 * Asks a backend for an answer that is kept whole: for what the gateway itself reads, or puts together from several.
 * @param throughNode by way of the backend's node in any case
 * @throws AskError; what `signal` aborts with
 */
export function ask(
  client: BackendClient,
  backend: Backend,
  request: BackendRequest,
  { throughNode = false, signal }: { throughNode?: boolean; signal?: AbortSignal } = {},
): Promise<WholeAnswer> {
  return new Promise((resolve, reject) => {
    const collector = new Collector(largestAnswerBytes);
    let status = 0;
    let headers: IncomingHttpHeaders = {};
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", left);
      settle();
    };
    const refuse = (reason: string): void => {
      attempt.cancel();
      end(() => {
        reject(new AskError(`${backend.id}: ${reason}`));
      });
    };
    const attempt = new PlainAttempt({
      onHead: (_attempt, code, found) => {
        status = code;
        headers = found;
      },
      onData: (_attempt, chunk) => {
        if (!collector.push(chunk)) refuse("its answer is too large");
      },
      onEnd: () => {
        if (client.isOfNode(backend, headers, throughNode)) {
          refuse(`its node answered ${status}: ${collector.bytes().toString().slice(0, 500)}`);
          return;
        }
        const contentType = headers["content-type"] ?? "application/json; charset=utf-8";
        end(() => {
          resolve({ status, contentType, body: collector.bytes() });
        });
      },
      onFailed: (_attempt, error) => {
        refuse(error.message);
      },
    });
    const left = (): void => {
      attempt.cancel();
      end(() => {
        reject(signal?.reason instanceof Error ? signal.reason : new AskError(`${backend.id}: cancelled`));
      });
    };
    const timer = setTimeout(() => {
      refuse(`no answer within ${askMilliseconds} ms`);
    }, askMilliseconds);
    signal?.addEventListener("abort", left, { once: true });
    client.send(backend, request, attempt, throughNode);
  });
}
