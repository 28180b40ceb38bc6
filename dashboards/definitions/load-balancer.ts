/** The load balancer dashboard: backends, client requests and nginx. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maximum, minimum, orZero, quantile, rate, sum } from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";
import { serverErrorStatus } from "../kit/requests.ts";

export function loadBalancerDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "load-balancer",
    title: "Load balancer",
    description: "What clients get, and which nodes it comes from.",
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
    title: "Nodes behind it",
    panels: [
      stat("Load balancer", {
        description: "Whether Prometheus reaches it.",
        queries: [{ expression: minimum(loadBalancer(exporter.up)), legend: "load balancer" }],
        meanings: yesOrNo({ text: "gone", color: "red" }, { text: "up", color: "green" }),
        alerts: ["LoadBalancerDown"],
      }),
      stat("Nodes that get requests", {
        description: "Nodes that say of themselves that they are ready.",
        queries: [{ expression: sum(loadBalancer(names.backendReady)), legend: "nodes" }],
        thresholds: badBelow(2, 1),
        alerts: ["LoadBalancerNoBackend"],
      }),
      stat("Writes go to", {
        description: "The node that leads, as the load balancer knows it.",
        shows: "name",
        queries: [
          { expression: `${maximum(loadBalancer(names.backendLeads), "node_id")} == 1`, legend: "{{node_id}}" },
        ],
        alerts: ["LoadBalancerNoLeader"],
      }),
      stat("Requests", {
        description: "Answered requests per second.",
        unit: units.requestsPerSecond,
        trend: true,
        queries: [{ expression: all, legend: "requests" }],
        thresholds: neutral(),
      }),
      stat("Failed", {
        description: "Share of requests answered by 5xx.",
        unit: units.share,
        decimals: 2,
        trend: true,
        queries: [{ expression: `${failures} / ${all}`, legend: "failed" }],
        thresholds: badAbove(0.05, 0.001),
        alerts: ["BalancerAvailabilityBudgetBurn"],
      }),
      stat("Certificate ends in", {
        description: "Time until the certificate ends that clients are shown.",
        unit: units.seconds,
        decimals: 0,
        mayBeEmpty: "no TLS towards clients",
        queries: [{ expression: `${minimum(loadBalancer(names.certificateExpiry))} - time()`, legend: "certificate" }],
        thresholds: badBelow(expiry, expiry / 3),
        alerts: ["LoadBalancerCertificateExpiry"],
      }),
      states("Ready nodes", {
        description: "Nodes that are left out get no requests until they are ready again.",
        queries: [{ expression: maximum(loadBalancer(names.backendReady), "node_id"), legend: "{{node_id}}" }],
        meanings: yesOrNo({ text: "left out", color: "red" }, { text: "gets requests", color: "green" }),
        alerts: ["LoadBalancerBackendOut"],
      }),
      states("Where writes go", {
        description: "Follows the leader of the cluster.",
        queries: [{ expression: maximum(loadBalancer(names.backendLeads), "node_id"), legend: "{{node_id}}" }],
        meanings: yesOrNo({ text: "no writes", color: "blue" }, { text: "writes", color: "purple" }),
      }),
    ],
  };
}

function requestRow({ metrics: { loadBalancer: names }, select: { loadBalancer }, alerts }: DashboardContext): Row {
  const all = sum(rate(loadBalancer(names.requests)));
  return {
    title: "Requests",
    panels: [
      timeSeries("Requests by kind", {
        description: "Reads go to all nodes, writes and administration to the leader.",
        unit: units.requestsPerSecond,
        queries: [{ expression: sum(rate(loadBalancer(names.requests)), "kind"), legend: "{{kind}}" }],
      }),
      timeSeries("Answers by status", {
        description: "Answers per second.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: ["2", "3", "4", "5"].map((digit) => ({
          expression: orZero(sum(rate(loadBalancer(names.requests, { status: `=~${digit}..` }))), all),
          legend: `${digit}xx`,
        })),
        alerts: ["BalancerAvailabilityBudgetBurn"],
      }),
      timeSeries("Time of a request (p95)", {
        description: "From the first byte of a request to the last of its answer, by kind, streams apart.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.95, names.requestDuration, loadBalancer, "kind"), legend: "{{kind}}" }],
        thresholds: badFrom(toSeconds(alerts.thresholds.requestLatency)),
        alerts: ["BalancerLatencyBudgetBurn"],
      }),
    ],
  };
}

function activityRow({ metrics: { loadBalancer: names }, select: { loadBalancer } }: DashboardContext): Row {
  return {
    title: "What it does about it",
    panels: [
      timeSeries("Further tries and refusals", {
        description: "Requests given to a further node because the one before failed, and those refused by a limit.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(loadBalancer(names.upstreamTries))), legend: "further tries" },
          { expression: sum(rate(loadBalancer(names.limited))), legend: "refused by a limit" },
        ],
        alerts: ["LoadBalancerRetries"],
      }),
      timeSeries("Health checks", {
        description: "Checks per second, by outcome.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(loadBalancer(names.checks)), "outcome"), legend: "{{outcome}}" }],
      }),
      timeSeries("New settings", {
        description: "How often nginx took over new settings within five minutes, by outcome.",
        unit: units.count,
        decimals: 0,
        queries: [{ expression: sum(increase(loadBalancer(names.reloads), "5m"), "outcome"), legend: "{{outcome}}" }],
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
        description: "Whether nginx answers its exporter.",
        height: 8,
        queries: [{ expression: minimum(nginx(exporter.nginxUp)), legend: "nginx" }],
        meanings: yesOrNo({ text: "silent", color: "red" }, { text: "answers", color: "green" }),
        alerts: ["NginxDown"],
      }),
      timeSeries("Open connections", {
        description: "Of clients and of the exporter.",
        unit: units.count,
        width: 6,
        queries: [{ expression: sum(nginx(exporter.nginxConnections)), legend: "connections" }],
      }),
      timeSeries("Connections taken and dropped", {
        description: "Dropped: a limit of nginx was reached.",
        unit: units.perSecond,
        width: 7,
        queries: [
          { expression: accepted, legend: "taken" },
          { expression: `clamp_min(${accepted} - ${sum(rate(nginx(exporter.nginxHandled)))}, 0)`, legend: "dropped" },
        ],
        alerts: ["LoadBalancerConnectionsDropped"],
      }),
      timeSeries("Requests of nginx", {
        description: "With those of health checks and of the exporter.",
        unit: units.requestsPerSecond,
        width: 7,
        queries: [{ expression: sum(rate(nginx(exporter.nginxRequests))), legend: "requests" }],
      }),
    ],
  };
}
