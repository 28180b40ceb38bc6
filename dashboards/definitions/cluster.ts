/** The cluster overview dashboard. */
import {
  units,
  type DashboardDefinition,
  type DashboardContext,
  type PanelDefinition,
  type Row,
} from "../definition.ts";
import { firingAlerts } from "../kit/annotations.ts";
import { bars, stat, states, table, timeSeries } from "../kit/panel-kinds.ts";
import {
  maxBy,
  maximum,
  median,
  minimum,
  orZero,
  percentiles,
  quantile,
  rate,
  statusClasses,
  sum,
  sumBy,
} from "../kit/query.ts";
import { serverErrorStatus, timedRequests } from "../kit/requests.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";

export function clusterDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "cluster",
    title: "Cluster",
    description: "Overview of cluster health, traffic and resource usage.",
    rows: [stateRow(context), requestRow(context), resourceRow(context), alertRow(context)],
  };
}

function stateRow({ metrics: { node, engine, exporter }, select: { nodes, selected } }: DashboardContext): Row {
  const voters = maximum(nodes(node.clusterMembers, { role: "=voter" }));
  const votersUp = sum(`${nodes(engine.up)} * on (cluster, instance) (1 - ${nodes(engine.isLearner)})`);
  return {
    title: "Status",
    panels: [
      stat("Quorum", {
        description:
          "Whether every node sees a leader and a healthy majority of members. Without quorum, writes are rejected.",
        queries: [{ expression: minimum(nodes(node.quorumOk)), legend: "quorum" }],
        mappings: yesOrNo({ text: "lost", color: "red" }, { text: "OK", color: "green" }),
        alerts: ["QuorumLost"],
      }),
      stat("Leader", {
        description: "The current leader, which orders all writes.",
        shows: "name",
        queries: [{ expression: `${maximum(nodes(node.leaderStatus), "instance")} == 1`, legend: "{{instance}}" }],
        alerts: ["NoLeader"],
      }),
      stat("Nodes ready", {
        description: "Nodes that are ready to serve requests, and all nodes in the cluster.",
        queries: [
          { expression: sum(nodes(node.nodeStatus)), legend: "ready" },
          { expression: sum(maximum(nodes(node.clusterMembers), "role")), legend: "total" },
        ],
        thresholds: neutral("text"),
        alerts: ["NodeDown", "NodeNotReady"],
      }),
      stat("Failures tolerated", {
        description: "Number of members that can still fail without a loss of quorum.",
        queries: [{ expression: `${votersUp} - floor(${voters} / 2) - 1`, legend: "failures" }],
        thresholds: badBelow(1, 0),
        alerts: ["QuorumAtRisk"],
      }),
      stat("Data integrity", {
        description: "Whether the latest integrity check found the same data on all members.",
        queries: [{ expression: minimum(nodes(node.integrityOk)), legend: "integrity" }],
        mappings: yesOrNo({ text: "divergent", color: "red" }, { text: "consistent", color: "green" }),
        alerts: ["StateDiffers"],
      }),
      stat("Alerts firing", {
        description: "Number of alerts that are firing for this cluster. The Alerts table lists them.",
        queries: [{ expression: `count(${firingAlerts}) or vector(0)`, legend: "alerts" }],
        thresholds: badFrom(1),
      }),
      states("Node status", {
        description:
          "Ready: serving requests. Not ready: running, and /api/v1/ready gives the reason. Down: cannot be scraped.",
        queries: [
          {
            expression:
              `${maximum(`${selected(exporter.up)} == 0`, "instance")} or ` +
              maximum(`1 + ${selected(node.nodeStatus)}`, "instance"),
            legend: "{{instance}}",
          },
        ],
        mappings: {
          "0": { text: "down", color: "red" },
          "1": { text: "not ready", color: "orange" },
          "2": { text: "ready", color: "green" },
        },
        alerts: ["NodeDown", "NodeNotReady"],
      }),
      states("Node roles", {
        description: "The leader over time. Frequent changes indicate a slow disk or network.",
        queries: [maxBy(selected(node.leaderStatus), "instance")],
        mappings: yesOrNo({ text: "follower", color: "blue" }, { text: "leader", color: "purple" }),
        alerts: ["LeaderFlapping"],
      }),
    ],
  };
}

function requestRow({
  system,
  metrics: { node },
  select: { nodes, selected },
  alerts: { thresholds },
}: DashboardContext): Row {
  const limit = toSeconds(thresholds.requestLatency);
  const byRoute = sum(rate(nodes(node.requests)), "method", "route");
  const errorsByRoute = sum(rate(nodes(node.requests, { status: serverErrorStatus })), "method", "route");
  return {
    title: "Requests",
    panels: [
      timeSeries("Requests by node", {
        description: "Completed requests per second.",
        unit: units.requestsPerSecond,
        queries: [sumBy(rate(selected(node.requests)), "instance")],
      }),
      timeSeries("Responses by status", {
        description: "2xx: success. 4xx: client error or rate limit. 5xx: server error.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: statusClasses(node.requests, nodes),
        alerts: ["AvailabilityBudgetBurn"],
      }),
      timeSeries("Request latency", {
        description: "Time from the request headers to the end of the response, excluding streams and long polls.",
        unit: units.seconds,
        queries: percentiles(node.requestDuration, (metric) => nodes(metric, timedRequests(system))),
        thresholds: badFrom(limit),
        alerts: ["HighLatency"],
      }),
      table("Routes", {
        description: "The busiest routes, with request rate, p95 latency and 5xx error rate.",
        width: 16,
        labels: [
          { name: "method", title: "Method" },
          { name: "route", title: "Route" },
        ],
        columns: [
          {
            title: "Requests",
            expression: `topk(12, ${byRoute})`,
            unit: units.requestsPerSecond,
            decimals: 2,
          },
          {
            title: "p95",
            expression: `${quantile(0.95, node.requestDuration, nodes, "method", "route")} >= 0`,
            unit: units.seconds,
            thresholds: badFrom(limit),
          },
          {
            title: "Errors",
            expression: `${orZero(errorsByRoute, byRoute)} / ${byRoute}`,
            unit: units.share,
            decimals: 2,
            thresholds: badAbove(0.05, 0.001),
          },
        ],
        sortBy: "Requests",
      }),
      bars("Database size by node", {
        description: "Size of each node's database.",
        unit: units.bytes,
        queries: [maxBy(selected(node.storeSize, { file: "=database" }), "instance")],
      }),
    ],
  };
}

function resourceRow({
  metrics: { node, engine, process },
  select: { selected, nodes },
  alerts: { thresholds },
}: DashboardContext): Row {
  const used = (name: string): string => sum(rate(selected(name)), "instance");
  return {
    title: "Data and resources",
    panels: [
      timeSeries("Write rate", {
        description: "Revisions per second. Each revision is a transaction that changed data.",
        unit: units.perSecond,
        queries: [{ expression: median(rate(nodes(node.revision))), legend: "revisions" }],
      }),
      timeSeries("CPU", {
        description: "CPU cores used by each node, including its etcd.",
        decimals: 2,
        queries: [{ expression: `${used(process.cpuSeconds)} + ${used(engine.cpuSeconds)}`, legend: "{{instance}}" }],
      }),
      timeSeries("Memory", {
        description: "Memory used by each node, including its etcd, as a percentage of its limit.",
        unit: units.share,
        maximum: 1,
        queries: [
          {
            expression: `${maximum(selected(node.memoryUsage), "instance")} / ${maximum(selected(node.memoryLimit), "instance")}`,
            legend: "{{instance}}",
          },
        ],
        thresholds: badFrom(thresholds.memoryUsage),
        alerts: ["MemoryUsage", "MemoryFillingUp"],
      }),
    ],
  };
}

function alertRow(context: DashboardContext): Row {
  return { title: "Alerts and health", panels: [alertTable, ...healthPanels(context)] };
}

const alertTable = table("Alerts", {
  description: "Alerts that are firing, and the affected instances.",
  mayBeEmpty: "no alert is firing",
  height: 6,
  labels: [
    { name: "alertname", title: "Alert" },
    { name: "severity", title: "Severity" },
    { name: "instance", title: "Instance" },
  ],
  columns: [{ title: "Firing", expression: `sum by (alertname, severity, instance) (${firingAlerts})` }],
});

function healthPanels({ metrics: { node }, select: { nodes, selected }, alerts }: DashboardContext): PanelDefinition[] {
  const expiry = toSeconds(alerts.thresholds.certificateExpiry);
  return [
    stat("Certificate expiry", {
      description: "Time until the first node certificate expires.",
      unit: units.seconds,
      decimals: 0,
      height: 6,
      mayBeEmpty: "no node has a certificate",
      queries: [{ expression: `${minimum(nodes(node.certificateExpiry))} - time()`, legend: "certificate" }],
      thresholds: badBelow(expiry, expiry / 3),
      alerts: ["CertificateExpiry"],
    }),
    bars("Disk usage", {
      description: "Usage of the disk that contains the data directory.",
      unit: units.share,
      maximum: 1,
      height: 6,
      queries: [
        {
          expression: `1 - ${maximum(selected(node.diskFree), "instance")} / ${maximum(selected(node.diskTotal), "instance")}`,
          legend: "{{instance}}",
        },
      ],
      thresholds: badFrom(alerts.thresholds.diskUsage),
      alerts: ["DiskSpace"],
    }),
  ];
}
