/**
 * Debian's nginx has no OpenTelemetry module. nginx therefore only chooses the IDs and the sampling decision of its span, and
 * reports each sampled request to the balancer, which exports the span.
 */
import type { ClusterSpec } from "@quorumkit/schema";
import { block } from "./syntax.ts";
import type { BalancerLayout } from "./topology.ts";

type Spec = Pick<ClusterSpec, "loadBalancer" | "monitoring">;

/** node-runtime/balancer/spans.ts parses these fields. */
const spanFields = {
  trace_id: "$trace_id",
  span_id: "$span_id",
  parent_span_id: "$parent_span_id",
  request_id: "$answer_request_id",
  method: "$request_method",
  scheme: "$scheme",
  route: "$request_route",
  status: "$logged_status",
  end: "$msec",
  seconds: "$request_time",
  nodes: "$upstream_addr",
  node_statuses: "$upstream_status",
};

/** Returns the directives of the http block. */
export function tracingLines({ loadBalancer, monitoring: { tracing } }: Spec, layout: BalancerLayout): string[] {
  if (!tracing.enabled) return [];
  const { httpPort, httpsPort } = loadBalancer;
  const valid = `"~^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$" $http_traceparent;`;
  const record = Object.entries(spanFields).map(([name, value]) => `"${name}":"${value}"`);
  return [
    ...block("map $http_traceparent $client_context", [
      ...(tracing.trustClientContext === false ? [] : [valid]),
      `default "";`,
    ]),
    ...block("map $client_context $trace_id", [`"~^00-(?<client_trace>.{32})" $client_trace;`, "default $request_id;"]),
    ...block("map $client_context $parent_span_id", [`"~^.{36}(?<client_span>.{16})" $client_span;`, `default "";`]),
    ...block("map $client_context $trace_state", [`"" "";`, "default $http_tracestate;"]),
    ...block("map $request_id $span_id", [`"~(?<random_span>.{16})$" $random_span;`]),
    ...samplingLines(tracing.sampleRate),
    ...block("map $client_context $trace_flags", [`"" $new_trace_flags;`, `"~[13579bdf]$" 01;`, "default 00;"]),
    // Health checks, replication between regions and the web UIs are not traced.
    ...block(`map "$server_port $request_kind $request_route" $traceparent`, [
      `"~ health | regions$" "";`,
      `"~^(?:${httpPort}|${httpsPort}) " "00-$trace_id-$span_id-$trace_flags";`,
      `default "";`,
    ]),
    ...block("map $traceparent $span_sampled", [`"~-01$" 1;`, "default 0;"]),
    `log_format spans escape=json '{${record.join(",")}}';`,
    `access_log syslog:server=127.0.0.1:${layout.requestsPort},tag=quorumkit_span,nohostname spans if=$span_sampled;`,
  ];
}

/** `split_clients` takes percentages above 0 with at most two decimals. */
function samplingLines(rate: number): string[] {
  const percent = Math.max(0.01, rate * 100).toFixed(2);
  const shares = rate === 0 ? ["* 00;"] : percent === "100.00" ? ["* 01;"] : [`${percent}% 01;`, "* 00;"];
  return block("split_clients $request_id $new_trace_flags", shares);
}

/** If tracing is off, nginx passes on the client's headers. */
export function traceHeaders({ monitoring }: Pick<ClusterSpec, "monitoring">): string[] {
  if (!monitoring.tracing.enabled) return [];
  return ["proxy_set_header traceparent $traceparent;", "proxy_set_header tracestate $trace_state;"];
}

/** Returns the additional fields of the access log. */
export function traceLogFields({ monitoring }: Pick<ClusterSpec, "monitoring">): Record<string, string> {
  if (!monitoring.tracing.enabled) return {};
  return { trace_id: `"$trace_id"`, span_id: `"$span_id"`, trace_flags: `"0$span_sampled"` };
}
