/** Metrics of the balancer, the process next to nginx that tracks node readiness and the leader. */
import { counter, gauge, histogram, requestSeconds } from "./definition.ts";

/** All balancer metrics. They have no system prefix. */
export const loadBalancerMetrics = {
  backendReady: gauge("load_balancer_backend_ready", "1 if the node passes its health check, otherwise 0.", [
    "node_id",
  ]),
  backendLeads: gauge("load_balancer_backend_leads", "1 if the node is the leader, is ready and receives writes.", [
    "node_id",
  ]),
  backendWeight: gauge(
    "load_balancer_backend_weight",
    "The node's weight for reads: its configured weight, reduced by the adaptive strategy. 0 if it receives no reads.",
    ["node_id"],
  ),
  strategy: gauge(
    "load_balancer_strategy",
    "1 for the strategy that currently spreads reads. For the adaptive strategy, it is the primary or the fallback.",
    ["strategy"],
  ),
  checks: counter("load_balancer_checks_total", "Health checks of nodes, by outcome (ready, not-ready, failed).", [
    "node_id",
    "outcome",
  ]),
  reloads: counter("load_balancer_reloads_total", "Config reloads of nginx, by outcome (done, refused).", ["outcome"]),
  requests: counter(
    "load_balancer_requests_total",
    "Completed requests, by kind (read, write, search, inference, admin, health, other) and status.",
    ["kind", "status"],
  ),
  requestDuration: histogram(
    "load_balancer_request_duration_seconds",
    "Request latency, from the first byte of the request to the last byte of the response, excluding streams.",
    ["kind"],
    requestSeconds,
  ),
  upstreamTries: counter(
    "load_balancer_retries_total",
    "Times that a request was retried on a different node after a failure.",
  ),
  limited: counter("load_balancer_limited_total", "Requests rejected by a limit."),
  tracingSpans: counter(
    "load_balancer_tracing_spans_total",
    "Sampled spans, by outcome (exported, failed, dropped); absent if tracing is off.",
    ["outcome"],
  ),
  certificateExpiry: gauge(
    "load_balancer_certificate_expiry_timestamp_seconds",
    "Unix time at which the certificate served to clients expires; absent without TLS.",
  ),
} as const;
