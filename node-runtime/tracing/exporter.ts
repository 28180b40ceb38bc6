/** Sends spans to the collector in the background. If the collector is down or slow, spans are dropped and counted. */
import { appendPath } from "@quorumkit/schema/internal/node-api/transport.ts";
import { ExportResultCode, parseKeyPairsIntoRecord } from "@opentelemetry/core";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-proto";
import { BatchSpanProcessor, type ReadableSpan, type SpanProcessor } from "@opentelemetry/sdk-trace";
import type { Logger } from "pino";
import { describeConnectionError } from "../common/http-client-helpers.ts";
import { withTimeout } from "../common/phases.ts";
import { sharedLookup } from "../common/shared-lookup.ts";

export interface ExportOptions {
  collector: { endpoint: string; headers?: string | undefined; caCertificate?: string | undefined };
  log: Pick<Logger, "info" | "warn">;
  count: (outcome: "exported" | "failed" | "dropped", spans: number) => void;
}

const tracesPath = "/v1/traces";
/** Includes the spans that are being sent. */
const maxPendingSpans = 4_096;
const batchDelayMilliseconds = 1_000;
/** Includes retries. */
const exportTimeoutMilliseconds = 5_000;
const flushTimeoutMilliseconds = 2_000;
const warningIntervalMilliseconds = 5 * 60_000;

export class CollectorExporter implements SpanProcessor {
  readonly #options: ExportOptions;
  readonly #url: string;
  readonly #batches: BatchSpanProcessor;
  #pending = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;
  #reportRecovery = false;

  constructor(options: ExportOptions) {
    const { endpoint, headers, caCertificate: ca } = options.collector;
    this.#options = options;
    this.#url = endpoint.endsWith(tracesPath) ? endpoint : appendPath(endpoint, tracesPath);
    const otlp = new OTLPTraceExporter({
      url: this.#url,
      headers: parseKeyPairsIntoRecord(headers),
      timeoutMillis: exportTimeoutMilliseconds,
      httpAgentOptions: { keepAlive: true, lookup: sharedLookup, ...(ca === undefined ? {} : { ca }) },
    });
    this.#batches = new BatchSpanProcessor({
      maxQueueSize: maxPendingSpans,
      scheduledDelayMillis: batchDelayMilliseconds,
      exporter: {
        export: (spans, done) => {
          otlp.export(spans, ({ error }) => {
            this.#pending -= spans.length;
            if (error === undefined) this.#onExported(spans.length);
            else this.#onLost("failed", spans.length, describeFailure(error));
            // The failure is handled, and must not interrupt a flush.
            done({ code: ExportResultCode.SUCCESS });
          });
        },
        shutdown: () => otlp.shutdown(),
      },
    });
    for (const outcome of ["exported", "failed", "dropped"] as const) options.count(outcome, 0);
  }

  onStart(): void {
    // Only finished spans are exported.
  }

  onEnd(span: ReadableSpan): void {
    if (this.#pending >= maxPendingSpans) {
      this.#onLost("dropped", 1, "the export queue is full");
      return;
    }
    this.#pending += 1;
    this.#batches.onEnd(span);
  }

  forceFlush(): Promise<void> {
    return this.#batches.forceFlush();
  }

  /** Sends the remaining spans, but does not wait long for the collector. Never rejects. */
  async shutdown(): Promise<void> {
    await withTimeout(this.#batches.shutdown(), flushTimeoutMilliseconds).catch(() => {
      this.#options.log.warn({ url: this.#url, spans: this.#pending }, "stopping without exporting the last spans");
    });
  }

  #onExported(spans: number): void {
    this.#options.count("exported", spans);
    if (this.#reportRecovery) this.#options.log.info({ url: this.#url }, "exporting spans again");
    this.#reportRecovery = false;
  }

  #onLost(outcome: "failed" | "dropped", spans: number, reason: string): void {
    this.#options.count(outcome, spans);
    if (performance.now() - this.#warnedAt < warningIntervalMilliseconds) return;
    this.#warnedAt = performance.now();
    this.#reportRecovery = outcome === "failed";
    this.#options.log.warn({ url: this.#url, reason }, "cannot export spans; check monitoring.tracing.endpoint");
  }
}

function describeFailure(error: Error & { code?: unknown }): string {
  if (typeof error.code === "number") return `the collector responded with ${error.code}`;
  return describeConnectionError(error) ?? error.message;
}
