/**
 * The hooks through which code takes part in a request's trace. They do not depend on OpenTelemetry: if tracing is off, no
 * span is ever active and `tracing/` is not loaded.
 */
import { AsyncLocalStorage } from "node:async_hooks";

/** Never keys, values, prompts, paths or credentials. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

/** `traceparent` and `tracestate` (W3C Trace Context). */
export type TraceHeaders = Readonly<Record<string, string>>;

export interface SpanStart {
  name: string;
  /** Default: `client`. */
  kind?: "client" | "internal";
  attributes?: SpanAttributes;
}

export interface Span {
  readonly traceId: string;
  readonly spanId: string;
  /** Whether the trace is exported. */
  readonly sampled: boolean;
  readonly ended: boolean;
  /** Makes this span the parent of the receiver's spans. */
  readonly headers: TraceHeaders;
  startChild: (start: SpanStart) => Span;
  /** Idempotent. The attribute `error.type` marks the span as failed. */
  end: (attributes?: SpanAttributes) => void;
}

let storage: AsyncLocalStorage<Span | undefined> | undefined;

/** Timers, loops and connections outlive the request that started them, so a span that has ended is no longer active. */
export function activeSpan(): Span | undefined {
  const span = storage?.getStore();
  return span?.ended === false ? span : undefined;
}

/** Runs `work`, and everything that it starts, with this active span, or without one. */
export function runInSpan<Result>(span: Span | undefined, work: () => Result): Result {
  if (span !== undefined) storage ??= new AsyncLocalStorage();
  return storage === undefined ? work() : storage.run(span, work);
}

/** Runs work that several requests share in the first of their traces that is still being recorded. */
export function runInSharedSpan<Result>(members: readonly { span: Span | undefined }[], work: () => Result): Result {
  if (storage === undefined) return work();
  return runInSpan(members.find(({ span }) => span?.sampled === true && !span.ended)?.span, work);
}

const noHeaders: TraceHeaders = {};

/**
 * Runs `call` in a child of the active span, if there is one.
 * @param describeResult returns attributes for the end of the span
 */
export function traceCall<Result>(
  describe: () => SpanStart,
  call: (headers: TraceHeaders) => Promise<Result>,
  describeResult?: (result: Result) => SpanAttributes,
): Promise<Result> {
  const parent = activeSpan();
  if (parent === undefined) return call(noHeaders);
  if (!parent.sampled) return call(parent.headers);
  const span = parent.startChild(describe());
  return runInSpan(span, async () => {
    try {
      const result = await call(span.headers);
      span.end(describeResult?.(result));
      return result;
    } catch (error) {
      span.end(errorAttributes(error));
      throw error;
    }
  });
}

/** Omits the message, which may contain a key or a part of a response. */
export function errorAttributes(error: unknown): SpanAttributes {
  const { code, name = "Error" } = error instanceof Error ? (error as NodeJS.ErrnoException) : {};
  return { "error.type": typeof code === "string" ? code : name };
}

export function serverAttributes(url: string | URL): SpanAttributes {
  const { hostname, port, protocol } = new URL(url);
  return { "server.address": hostname, "server.port": Number(port) || (protocol === "https:" ? 443 : 80) };
}

/** Describes an outgoing HTTP request. */
export function httpClientSpan(method: string, url: string | URL, attributes?: SpanAttributes): SpanStart {
  return { name: method, attributes: { "http.request.method": method, ...serverAttributes(url), ...attributes } };
}

/** @param firstError by OpenTelemetry's conventions, 400 for a client and 500 for a server */
export function statusAttributes(status: number, firstError = 400): SpanAttributes {
  return { "http.response.status_code": status, "error.type": status >= firstError ? String(status) : undefined };
}
