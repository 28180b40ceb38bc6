/** Converts nginx's records of sampled requests to spans. components/services/load-balancer/tracing.ts defines the format. */
import { METHODS } from "node:http";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import * as z from "zod";
import { statusAttributes } from "../common/spans.ts";
import type { FinishedSpan } from "../tracing/tracer.ts";

/** The syslog tag. */
const tag = "quorumkit_span: ";

const recordSchema = z.object({
  trace_id: z.hex().length(32),
  span_id: z.hex().length(16),
  parent_span_id: z.hex(),
  request_id: z.string(),
  method: z.string(),
  scheme: z.string(),
  route: z.string(),
  status: z.coerce.number(),
  end: z.coerce.number(),
  seconds: z.coerce.number(),
  nodes: z.string(),
  node_statuses: z.string(),
});

/** Returns undefined if the syslog line is not a span record. */
export function parseSpanLine(line: string): FinishedSpan | undefined {
  const start = line.indexOf(tag);
  const record = start === -1 ? undefined : recordSchema.safeParse(parseJson(line.slice(start + tag.length))).data;
  if (record === undefined) return undefined;
  // Clients must not be able to create any number of span names.
  const method = METHODS.includes(record.method) ? record.method : undefined;
  return {
    name: `${method ?? "HTTP"} ${record.route}`,
    traceId: record.trace_id,
    spanId: record.span_id,
    parentSpanId: record.parent_span_id || undefined,
    startTime: Math.round((record.end - record.seconds) * 1_000),
    endTime: Math.round(record.end * 1_000),
    attributes: {
      "http.request.method": method ?? "_OTHER",
      "url.scheme": record.scheme,
      ...statusAttributes(record.status, 500),
      "quorumkit.request_id": record.request_id,
      "quorumkit.upstream.addresses": record.nodes || undefined,
      "quorumkit.upstream.statuses": record.node_statuses || undefined,
    },
  };
}
