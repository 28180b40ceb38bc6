/** Creates spans with the OpenTelemetry SDK. Loaded only if tracing is enabled. It registers nothing globally. */
import type { IncomingHttpHeaders } from "node:http";
import * as otel from "@opentelemetry/api";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { resourceFromAttributes } from "@opentelemetry/resources";
import {
  ParentBasedSampler,
  RandomIdGenerator,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import type { Span, SpanAttributes, SpanStart, TraceHeaders } from "../common/spans.ts";
import { CollectorExporter, type ExportOptions } from "./exporter.ts";

export interface TracerOptions extends ExportOptions {
  service: { name: string; instance: string; version: string };
}

/** A server span that a different process has sampled, named in its headers, and finished. */
export interface FinishedSpan {
  name: string;
  attributes: SpanAttributes;
  traceId: string;
  spanId: string;
  parentSpanId: string | undefined;
  /** Milliseconds since the epoch. */
  startTime: number;
  endTime: number;
}

const propagator = new W3CTraceContextPropagator();
const kinds = { client: otel.SpanKind.CLIENT, internal: otel.SpanKind.INTERNAL };
const maxAttributeLength = 256;

export class Tracer {
  readonly #exporter: CollectorExporter;
  readonly #tracer: otel.Tracer;
  #rootSampler = new TraceIdRatioBasedSampler(1);
  /** The SDK has no other way to create a span with given IDs. */
  #givenIds: Pick<FinishedSpan, "traceId" | "spanId"> | undefined;

  constructor(options: TracerOptions) {
    const { name, instance, version } = options.service;
    const randomIds = new RandomIdGenerator();
    this.#exporter = new CollectorExporter(options);
    this.#tracer = new TracerProvider({
      resource: resourceFromAttributes({
        "service.name": name,
        "service.instance.id": instance,
        "service.version": version,
      }),
      sampler: new ParentBasedSampler({
        root: { shouldSample: (context, traceId) => this.#rootSampler.shouldSample(context, traceId) },
      }),
      idGenerator: {
        generateTraceId: () => this.#givenIds?.traceId ?? randomIds.generateTraceId(),
        generateSpanId: () => this.#givenIds?.spanId ?? randomIds.generateSpanId(),
      },
      spanLimits: { attributeValueLengthLimit: maxAttributeLength },
      spanProcessors: [this.#exporter],
    }).getTracer("quorumkit", version);
  }

  /** Sets the fraction of new traces that are sampled. Initially 1. */
  setSampleRate(rate: number): void {
    this.#rootSampler = new TraceIdRatioBasedSampler(rate);
  }

  /** Continues the trace in `headers`. Returns undefined if they have no valid `traceparent`. */
  continueTrace(name: string, attributes: SpanAttributes, headers: IncomingHttpHeaders): Span | undefined {
    const parent = propagator.extract(otel.ROOT_CONTEXT, headers, otel.defaultTextMapGetter);
    return otel.trace.getSpanContext(parent) === undefined ? undefined : this.#startServer(name, attributes, parent);
  }

  startTrace(name: string, attributes: SpanAttributes): Span {
    return this.#startServer(name, attributes, otel.ROOT_CONTEXT);
  }

  record({ name, attributes, traceId, spanId, parentSpanId, startTime, endTime }: FinishedSpan): void {
    const remote = { traceId, traceFlags: otel.TraceFlags.SAMPLED, isRemote: true };
    const parent =
      parentSpanId === undefined
        ? otel.ROOT_CONTEXT
        : otel.trace.setSpanContext(otel.ROOT_CONTEXT, { ...remote, spanId: parentSpanId });
    this.#givenIds = { traceId, spanId };
    const span = this.#tracer.startSpan(name, { kind: otel.SpanKind.SERVER, startTime: new Date(startTime) }, parent);
    this.#givenIds = undefined;
    endSpan(span, attributes, new Date(endTime));
  }

  /** Exports the remaining spans. Never rejects. */
  close(): Promise<void> {
    return this.#exporter.shutdown();
  }

  #startServer(name: string, attributes: SpanAttributes, parent: otel.Context): Span {
    return new SdkSpan(this.#tracer, this.#tracer.startSpan(name, { kind: otel.SpanKind.SERVER, attributes }, parent));
  }
}

class SdkSpan implements Span {
  ended = false;
  readonly #tracer: otel.Tracer;
  readonly #span: otel.Span;

  constructor(tracer: otel.Tracer, span: otel.Span) {
    this.#tracer = tracer;
    this.#span = span;
  }

  get traceId(): string {
    return this.#span.spanContext().traceId;
  }

  get spanId(): string {
    return this.#span.spanContext().spanId;
  }

  get sampled(): boolean {
    return (this.#span.spanContext().traceFlags & otel.TraceFlags.SAMPLED) !== 0;
  }

  get headers(): TraceHeaders {
    const headers = {};
    propagator.inject(this.#context, headers, otel.defaultTextMapSetter);
    return headers;
  }

  get #context(): otel.Context {
    return otel.trace.setSpan(otel.ROOT_CONTEXT, this.#span);
  }

  startChild({ name, kind = "client", attributes = {} }: SpanStart): Span {
    return new SdkSpan(this.#tracer, this.#tracer.startSpan(name, { kind: kinds[kind], attributes }, this.#context));
  }

  end(attributes: SpanAttributes = {}): void {
    if (this.ended) return;
    this.ended = true;
    endSpan(this.#span, attributes);
  }
}

function endSpan(span: otel.Span, attributes: SpanAttributes, time?: Date): void {
  span.setAttributes(attributes);
  if (attributes["error.type"] !== undefined) span.setStatus({ code: otel.SpanStatusCode.ERROR });
  span.end(time);
}
