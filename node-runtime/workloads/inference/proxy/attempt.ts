/** One request to one backend. Reduces undici's callbacks to a few events. */
import type { IncomingHttpHeaders } from "node:http";
import type { Dispatcher } from "undici";
import type { Backend, Outcome, Placement } from "../types.ts";
import { type BackendClient, type BackendRequest, question } from "./backend-client.ts";
import type { Delivery } from "./delivery.ts";

/** Receives the response. No events follow `onEnd`, `onFailed` or a cancellation. */
export interface AnswerListener<Of> {
  onHead: (attempt: Of, status: number, headers: IncomingHttpHeaders) => void;
  onData: (attempt: Of, chunk: Buffer) => void;
  onEnd: (attempt: Of) => void;
  /** The connection failed or was interrupted. */
  onFailed: (attempt: Of, error: Error) => void;
}

const cancelled = new Error("the client has gone");
/** How long to drain a paused backend response before closing the connection. */
const drainMilliseconds = 500;

/** @typeParam Of the concrete attempt class, which is passed to the listener */
export abstract class Attempt<Of> implements Dispatcher.DispatchHandler {
  readonly #listener: AnswerListener<Of>;
  #controller: Dispatcher.DispatchController | undefined;
  #over = false;

  constructor(listener: AnswerListener<Of>) {
    this.#listener = listener;
  }

  protected abstract get self(): Of;

  get over(): boolean {
    return this.#over;
  }

  /** Whether a connection was established. */
  get sent(): boolean {
    return this.#controller !== undefined;
  }

  /** Stops reading until {@link resume}. */
  pause(): void {
    this.#controller?.pause();
  }

  resume(): void {
    if (!this.#over) this.#controller?.resume();
  }

  /** Cancels the upstream request without notifying the listener. */
  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    const controller = this.#controller;
    if (controller?.paused !== true) {
      controller?.abort(cancelled);
      return;
    }
    // If the connection closes while Ollama is blocked on a write, the generation can hold its slot permanently.
    controller.resume();
    setTimeout(() => {
      controller.abort(cancelled);
    }, drainMilliseconds).unref();
  }

  /** Fails the attempt, for example if it never got a connection. */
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

/** An attempt without extra state. */
export class PlainAttempt extends Attempt<PlainAttempt> {
  protected override get self(): this {
    return this;
  }
}

/** Responses up to this size are buffered until complete, so that an interrupted one can be retried elsewhere. */
const wholeAnswerBytes = 4 * 1024 * 1024;

/** Buffers a non-streaming response. */
export class Collector {
  readonly #parts: Buffer[] = [];
  readonly #limit: number;
  #bytes = 0;

  constructor(limitBytes = wholeAnswerBytes) {
    this.#limit = limitBytes;
  }

  /** @returns whether the total is within the limit; the chunk is kept either way */
  push(chunk: Buffer): boolean {
    this.#parts.push(chunk);
    this.#bytes += chunk.length;
    return this.#bytes <= this.#limit;
  }

  /** Returns all bytes so far. A single chunk, the usual case, is not copied. */
  bytes(): Buffer {
    const [first] = this.#parts;
    return this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts, this.#bytes);
  }
}

/** An attempt on the backend that the scheduler chose. */
export class PlacedAttempt extends Attempt<PlacedAttempt> {
  readonly placement: Placement;
  readonly sentAt = performance.now();
  /** 0 until the response headers arrive. */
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

  /** Releases the slot. Idempotent. */
  release(outcome: Outcome): void {
    if (this.#released) return;
    this.#released = true;
    this.placement.release(outcome);
  }
}

/** The backend did not respond. The message is meant for the log. */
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

/** Checks that a backend is up. @throws the same errors as {@link ask} */
export async function knock(client: BackendClient, backend: Backend, signal: AbortSignal): Promise<void> {
  const { status } = await ask(client, backend, question("GET", "/api/version", "probe"), { signal });
  if (status !== 200) throw new AskError(`${backend.id} answered ${status}`);
}

/**
 * Calls a backend and buffers the response, for results that the gateway reads or combines itself. @param throughNode always
 * route through the backend's node @throws AskError, or the abort reason of `signal`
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
