/** Metrics of the balancer, the process next to nginx that tracks node readiness and the leader. */
import { counter, gauge, histogram, requestSeconds } from "./definition.ts";

/** All balancer metrics. They have no system prefix. */
export const loadBalancerMetrics = {
  backendReady: gauge("load_balancer_backend_ready", "1 while a node gets requests, else 0.", ["node_id"]),
  backendLeads: gauge("load_balancer_backend_leads", "1 while a node gets writes because it leads, else 0.", [
    "node_id",
  ]),
  checks: counter("load_balancer_checks_total", "Health checks of nodes, by outcome (ready, not-ready, failed).", [
    "node_id",
    "outcome",
  ]),
  reloads: counter(
    "load_balancer_reloads_total",
    "Times that nginx took over new settings, by outcome (done, refused).",
    ["outcome"],
  ),
  requests: counter(
    "load_balancer_requests_total",
    "Answered requests, by what they were (read, write, search, inference, admin, health, other) and status.",
    ["kind", "status"],
  ),
  requestDuration: histogram(
    "load_balancer_request_duration_seconds",
    "Time from the first byte of a request to the last of its answer, streams apart.",
    ["kind"],
    requestSeconds,
  ),
  upstreamTries: counter(
    "load_balancer_retries_total",
    "Further nodes that a request was given to because the one before failed.",
  ),
  limited: counter("load_balancer_limited_total", "Requests refused by a limit."),
  certificateExpiry: gauge(
    "load_balancer_certificate_expiry_timestamp_seconds",
    "When the certificate shown to clients ends, in seconds since the epoch; absent without TLS.",
  ),
} as const;
