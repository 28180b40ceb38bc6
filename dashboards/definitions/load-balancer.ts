/** The load balancer dashboard: backends, client requests and nginx. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import {
  increase,
  maxBy,
  maximum,
  minimum,
  orZero,
  quantileBy,
  rate,
  statusClasses,
  sum,
  sumBy,
} from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";
import { serverErrorStatus } from "../kit/requests.ts";

export function loadBalancerDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "load-balancer",
    title: "Load balancer",
    description: "Backend health, client traffic, retries and nginx connections.",
    rows: [
      backendRow(context),
      requestRow(context),
      activityRow(context),
      ...(context.nginx ? [nginxRow(context)] : []),
    ],
  };
}

function backendRow({
  metrics: { loadBalancer: names, exporter },
  select: { loadBalancer },
  alerts,
}: DashboardContext): Row {
  const all = sum(rate(loadBalancer(names.requests)));
  const failures = orZero(sum(rate(loadBalancer(names.requests, { status: serverErrorStatus }))), all);
  const expiry = toSeconds(alerts.thresholds.certificateExpiry);
  return {
    title: "Backends",
    panels: [
      stat("Load balancer", {
        description: "Whether Prometheus can scrape the load balancer.",
        queries: [{ expression: minimum(loadBalancer(exporter.up)), legend: "load balancer" }],
        mappings: yesOrNo({ text: "down", color: "red" }, { text: "up", color: "green" }),
        alerts: ["LoadBalancerDown"],
      }),
      stat("Ready backends", {
        description: "Nodes that pass the health check and receive traffic.",
        queries: [{ expression: sum(loadBalancer(names.backendReady)), legend: "nodes" }],
        thresholds: badBelow(2, 1),
        alerts: ["LoadBalancerNoBackend"],
      }),
      stat("Leader", {
        description: "The node to which the load balancer routes writes.",
        shows: "name",
        queries: [
          { expression: `${maximum(loadBalancer(names.backendLeads), "node_id")} == 1`, legend: "{{node_id}}" },
        ],
        alerts: ["LoadBalancerNoLeader"],
      }),
      stat("Requests", {
        description: "Completed requests per second.",
        unit: units.requestsPerSecond,
        trend: true,
        queries: [{ expression: all, legend: "requests" }],
        thresholds: neutral(),
      }),
      stat("Error rate", {
        description: "Percentage of requests that failed with a 5xx status.",
        unit: units.share,
        decimals: 2,
        trend: true,
        queries: [{ expression: `${failures} / ${all}`, legend: "failed" }],
        thresholds: badAbove(0.05, 0.001),
        alerts: ["BalancerAvailabilityBudgetBurn"],
      }),
      stat("Certificate expiry", {
        description: "Time until the certificate that is presented to clients expires.",
        unit: units.seconds,
        decimals: 0,
        mayBeEmpty: "the load balancer does not serve TLS",
        queries: [{ expression: `${minimum(loadBalancer(names.certificateExpiry))} - time()`, legend: "certificate" }],
        thresholds: badBelow(expiry, expiry / 3),
        alerts: ["LoadBalancerCertificateExpiry"],
      }),
      states("Backend status", {
        description: "A node that is out of rotation receives no traffic until it is ready again.",
        queries: [maxBy(loadBalancer(names.backendReady), "node_id")],
        mappings: yesOrNo({ text: "out of rotation", color: "red" }, { text: "in rotation", color: "green" }),
        alerts: ["LoadBalancerBackendOut"],
      }),
      states("Write routing", {
        description: "The node that receives writes, which is the leader.",
        queries: [maxBy(loadBalancer(names.backendLeads), "node_id")],
        mappings: yesOrNo({ text: "no writes", color: "blue" }, { text: "writes", color: "purple" }),
      }),
    ],
  };
}

function requestRow({ metrics: { loadBalancer: names }, select: { loadBalancer }, alerts }: DashboardContext): Row {
  return {
    title: "Requests",
    panels: [
      timeSeries("Requests by kind", {
        description: "Reads go to all nodes. Writes and admin requests go to the leader.",
        unit: units.requestsPerSecond,
        queries: [sumBy(rate(loadBalancer(names.requests)), "kind")],
      }),
      timeSeries("Responses by status", {
        description: "Responses per second.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: statusClasses(names.requests, loadBalancer),
        alerts: ["BalancerAvailabilityBudgetBurn"],
      }),
      timeSeries("Request latency (p95)", {
        description:
          "Time from the first byte of the request to the last byte of the response, by kind, excluding streams.",
        unit: units.seconds,
        queries: [quantileBy(0.95, names.requestDuration, loadBalancer, "kind")],
        thresholds: badFrom(toSeconds(alerts.thresholds.requestLatency)),
        alerts: ["BalancerLatencyBudgetBurn"],
      }),
    ],
  };
}

function activityRow({ metrics: { loadBalancer: names }, select: { loadBalancer } }: DashboardContext): Row {
  return {
    title: "Retries, health checks and reloads",
    panels: [
      timeSeries("Retries and rate limiting", {
        description: "Requests retried on another node after a failure, and requests rejected by a limit.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(loadBalancer(names.upstreamTries))), legend: "retries" },
          { expression: sum(rate(loadBalancer(names.limited))), legend: "rate limited" },
        ],
        alerts: ["LoadBalancerRetries"],
      }),
      timeSeries("Health checks", {
        description: "Checks per second, by outcome.",
        unit: units.perSecond,
        queries: [sumBy(rate(loadBalancer(names.checks)), "outcome")],
      }),
      timeSeries("Config reloads (5m)", {
        description: "nginx config reloads in the last five minutes, by outcome.",
        unit: units.count,
        decimals: 0,
        queries: [sumBy(increase(loadBalancer(names.reloads), "5m"), "outcome")],
        alerts: ["LoadBalancerReloadRefused"],
      }),
    ],
  };
}

function nginxRow({ metrics: { exporter }, select: { nginx } }: DashboardContext): Row {
  const accepted = sum(rate(nginx(exporter.nginxAccepted)));
  return {
    title: "nginx",
    panels: [
      stat("nginx", {
        description: "Whether the exporter can reach nginx.",
        height: 8,
        queries: [{ expression: minimum(nginx(exporter.nginxUp)), legend: "nginx" }],
        mappings: yesOrNo({ text: "down", color: "red" }, { text: "up", color: "green" }),
        alerts: ["NginxDown"],
      }),
      timeSeries("Open connections", {
        description: "Connections from clients and from the exporter.",
        unit: units.count,
        width: 6,
        queries: [{ expression: sum(nginx(exporter.nginxConnections)), legend: "connections" }],
      }),
      timeSeries("Accepted and dropped connections", {
        description: "nginx drops connections when it reaches a limit.",
        unit: units.perSecond,
        width: 7,
        queries: [
          { expression: accepted, legend: "accepted" },
          { expression: `clamp_min(${accepted} - ${sum(rate(nginx(exporter.nginxHandled)))}, 0)`, legend: "dropped" },
        ],
        alerts: ["LoadBalancerConnectionsDropped"],
      }),
      timeSeries("nginx requests", {
        description: "All requests, including health checks and those of the exporter.",
        unit: units.requestsPerSecond,
        width: 7,
        queries: [{ expression: sum(rate(nginx(exporter.nginxRequests))), legend: "requests" }],
      }),
    ],
  };
}
