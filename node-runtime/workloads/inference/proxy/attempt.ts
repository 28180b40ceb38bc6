/** One request to one backend. Reduces undici's callbacks to a few events. */
import type { IncomingHttpHeaders } from "node:http";
import type { Dispatcher } from "undici";
import type { Backend, Outcome, Placement } from "../types.ts";
import { type BackendClient, type BackendRequest, bodilessRequest, pingPaths } from "./backend-client.ts";
import type { Delivery } from "./delivery.ts";

/** Receives the response. No events follow `onEnd`, `onFailed` or a cancellation. */
export interface ResponseListener<Self> {
  onHead: (attempt: Self, status: number, headers: IncomingHttpHeaders) => void;
  onData: (attempt: Self, chunk: Buffer) => void;
  onEnd: (attempt: Self) => void;
  /** The connection failed or was interrupted. */
  onFailed: (attempt: Self, error: Error) => void;
}

const cancelled = new Error("the client disconnected");
/** How long to drain a paused backend response before closing the connection. */
const drainMilliseconds = 500;

/** @typeParam Self the concrete attempt class, which is passed to the listener */
export abstract class Attempt<Self> implements Dispatcher.DispatchHandler {
  readonly #listener: ResponseListener<Self>;
  #controller: Dispatcher.DispatchController | undefined;
  #finished = false;

  constructor(listener: ResponseListener<Self>) {
    this.#listener = listener;
  }

  protected abstract get self(): Self;

  get finished(): boolean {
    return this.#finished;
  }

  /** Whether a connection was established. */
  get sent(): boolean {
    return this.#controller !== undefined;
  }

  pause(): void {
    this.#controller?.pause();
  }

  resume(): void {
    if (!this.#finished) this.#controller?.resume();
  }

  /** Cancels the upstream request without notifying the listener. */
  cancel(): void {
    if (this.#finished) return;
    this.#finished = true;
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
    if (this.#finished) return;
    this.#finished = true;
    this.#listener.onFailed(this.self, error);
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#finished) controller.abort(cancelled);
  }

  onResponseStart(_controller: Dispatcher.DispatchController, status: number, headers: IncomingHttpHeaders): void {
    if (!this.#finished && status >= 200) this.#listener.onHead(this.self, status, headers);
  }

  onResponseData(_controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (!this.#finished) this.#listener.onData(this.self, chunk);
  }

  onResponseEnd(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#listener.onEnd(this.self);
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.fail(error);
  }
}

export class PlainAttempt extends Attempt<PlainAttempt> {
  protected override get self(): this {
    return this;
  }
}

/** Responses up to this size are buffered until complete, so that an interrupted one can be retried elsewhere. */
const defaultBufferBytes = 4 * 1024 * 1024;

/** Buffers a non-streaming response. */
export class ResponseBuffer {
  readonly #chunks: Buffer[] = [];
  readonly #limit: number;
  #bytes = 0;

  constructor(limitBytes = defaultBufferBytes) {
    this.#limit = limitBytes;
  }

  /** @returns whether the total is within the limit; the chunk is kept either way */
  push(chunk: Buffer): boolean {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    return this.#bytes <= this.#limit;
  }

  /** Returns all bytes so far. A single chunk, the usual case, is not copied. */
  bytes(): Buffer {
    const [first] = this.#chunks;
    return this.#chunks.length === 1 && first !== undefined ? first : Buffer.concat(this.#chunks, this.#bytes);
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

  constructor(listener: ResponseListener<PlacedAttempt>, placement: Placement) {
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
export class BackendRequestError extends Error {
  override readonly name = "BackendRequestError";
}

export interface BufferedResponse {
  status: number;
  contentType: string;
  body: Buffer;
}

const maxResponseBytes = 64 * 1024 * 1024;
const callTimeoutMilliseconds = 30_000;

/**
 * Checks that a backend is up.
 * @throws the same errors as {@link callBackend}
 */
export async function pingBackend(client: BackendClient, backend: Backend, signal: AbortSignal): Promise<void> {
  const { status } = await callBackend(client, backend, bodilessRequest("GET", pingPaths[backend.api], "probe"), {
    signal,
  });
  if (status !== 200) throw new BackendRequestError(`${backend.id} responded with ${status}`);
}

/**
 * Calls a backend and buffers the response, for results that the gateway reads or combines itself.
 * @param throughNode always route through the backend's node
 * @throws BackendRequestError, or the abort reason of `signal`
 */
export async function callBackend(
  client: BackendClient,
  backend: Backend,
  request: BackendRequest,
  { throughNode = false, signal }: { throughNode?: boolean; signal?: AbortSignal } = {},
): Promise<BufferedResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<BufferedResponse>();
  const buffer = new ResponseBuffer(maxResponseBytes);
  let status = 0;
  let headers: IncomingHttpHeaders = {};
  const failWith = (reason: string | Error): void => {
    attempt.cancel();
    reject(reason instanceof Error ? reason : new BackendRequestError(`${backend.id}: ${reason}`));
  };
  const attempt = new PlainAttempt({
    onHead: (_attempt, code, found) => {
      status = code;
      headers = found;
    },
    onData: (_attempt, chunk) => {
      if (!buffer.push(chunk)) failWith("its response is too large");
    },
    onEnd: () => {
      const body = buffer.bytes();
      if (client.isFromNode(backend, headers, throughNode))
        failWith(`its node responded with ${status}: ${body.toString().slice(0, 500)}`);
      else resolve({ status, contentType: headers["content-type"] ?? "application/json; charset=utf-8", body });
    },
    onFailed: (_attempt, error) => {
      failWith(error.message);
    },
  });
  const onAbort = (): void => {
    failWith(signal?.reason instanceof Error ? signal.reason : "cancelled");
  };
  client.send(backend, request, attempt, throughNode);
  const timer = setTimeout(failWith, callTimeoutMilliseconds, `no response within ${callTimeoutMilliseconds} ms`);
  signal?.addEventListener("abort", onAbort, { once: true });
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", onAbort);
  });
}
