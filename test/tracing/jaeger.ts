/** Runs Jaeger, and reads traces from its query API. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { TestContext } from "node:test";
import { freePorts } from "../support/ports.ts";
import { startProgram } from "../support/prometheus.ts";
import { ensureJaeger } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

type OtlpAttributes = { key: string; value: Record<string, unknown> }[];

interface OtlpSpan {
  traceId: string;
  spanId: string;
  parentSpanId?: string;
  name: string;
  startTimeUnixNano: string;
  attributes?: OtlpAttributes;
  status?: { code?: number };
}

interface OtlpTraces {
  result: { resourceSpans: { resource: { attributes: OtlpAttributes }; scopeSpans: { spans: OtlpSpan[] }[] }[] };
}

export interface StoredSpan extends Omit<OtlpSpan, "attributes"> {
  /** Includes those of its resource. */
  attributes: Record<string, string>;
}

export interface Jaeger {
  /** The OTLP/HTTP URL. */
  endpoint: string;
  /** Returns all stored spans of a service. */
  spans: (service: string) => Promise<StoredSpan[]>;
  /** Waits until `check` accepts the spans of a trace without throwing. */
  waitForTrace: (traceId: string, check: (spans: StoredSpan[]) => void) => Promise<StoredSpan[]>;
  stop: () => Promise<void>;
}

/**
 * @param otlpPort by default a free one
 * @param otlpHost the address on which it receives spans
 */
export async function startJaeger(
  t: Pick<TestContext, "after">,
  otlpPort?: number,
  otlpHost = "127.0.0.1",
): Promise<Jaeger> {
  const [freePort, queryPort] = await freePorts(2);
  const otlp = `${otlpHost}:${otlpPort ?? freePort}`;
  const address = `127.0.0.1:${queryPort}`;
  const command = await ensureJaeger();
  const { stop } = await startProgram(t, { command, args: [otlp, address], address, ready: "/api/v3/services" });
  const query = async (path: string): Promise<StoredSpan[]> => {
    const response = await fetch(`http://${address}/api/v3/traces${path}`);
    const text = await response.text();
    if (response.status === 404) return [];
    assert.equal(response.status, 200, text);
    return (JSON.parse(text) as OtlpTraces).result.resourceSpans.flatMap(({ resource, scopeSpans }) =>
      scopeSpans
        .flatMap(({ spans }) => spans)
        .map((span) => ({ ...span, attributes: toRecord([...resource.attributes, ...(span.attributes ?? [])]) })),
    );
  };
  const always = "query.start_time_min=2000-01-01T00:00:00Z&query.start_time_max=2200-01-01T00:00:00Z";
  return {
    endpoint: `http://${otlp}`,
    stop,
    spans: (service) => query(`?query.service_name=${service}&query.raw_traces=true&${always}`),
    waitForTrace: (traceId, check) =>
      until(`Jaeger has the trace ${traceId}`, 60_000, async () => {
        const spans = await query(`/${traceId}?raw_traces=true`);
        check(spans);
        return spans;
      }),
  };
}

function toRecord(attributes: OtlpAttributes): Record<string, string> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, String(Object.values(value)[0])]));
}

/** Returns a line `instance: name` for each span below `parentId`, indented by depth. Fails if a span is not among them. */
export function formatTree(spans: readonly StoredSpan[], parentId = ""): string[] {
  const format = (id: string, indent: string): string[] =>
    spans
      .filter(({ parentSpanId = "" }) => parentSpanId === id)
      .sort((a, b) => Number(BigInt(a.startTimeUnixNano) - BigInt(b.startTimeUnixNano)))
      .flatMap(({ spanId, name, attributes }) => [
        `${indent}${attributes["service.instance.id"]}: ${name}`,
        ...format(spanId, `${indent}  `),
      ]);
  const lines = format(parentId, "");
  assert.equal(lines.length, spans.length, `a span has an unknown parent: ${JSON.stringify(spans)}`);
  return lines;
}

/** Generates the trace context of an instrumented client. */
export function clientContext(flags = "01"): { traceId: string; spanId: string; headers: { traceparent: string } } {
  const traceId = randomBytes(16).toString("hex");
  const spanId = randomBytes(8).toString("hex");
  return { traceId, spanId, headers: { traceparent: `00-${traceId}-${spanId}-${flags}` } };
}
