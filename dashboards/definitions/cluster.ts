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
import { maximum, median, minimum, orZero, percentiles, quantile, rate, sum } from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";

export function clusterDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "cluster",
    title: "Cluster",
    description: "Is the cluster well, what does it do, and what does it need?",
    rows: [stateRow(context), requestRow(context), resourceRow(context), alertRow(context)],
  };
}

function stateRow({ metrics: { node, engine, exporter }, select: { nodes, chosen } }: DashboardContext): Row {
  const voters = maximum(nodes(node.clusterMembers, { role: "=voter" }));
  const votersUp = sum(`${nodes(engine.up)} * on (cluster, instance) (1 - ${nodes(engine.isLearner)})`);
  return {
    title: "State",
    panels: [
      stat("Quorum", {
        description:
          "Whether every node knows of a leader and of a majority of healthy voters. Lost: no write is taken.",
        queries: [{ expression: minimum(nodes(node.quorumOk)), legend: "quorum" }],
        meanings: yesOrNo({ text: "lost", color: "red" }, { text: "held", color: "green" }),
        alerts: ["QuorumLost"],
      }),
      stat("Leader", {
        description: "The node that decides about writes.",
        shows: "name",
        queries: [{ expression: `${maximum(nodes(node.leaderStatus), "instance")} == 1`, legend: "{{instance}}" }],
        alerts: ["NoLeader"],
      }),
      stat("Nodes ready", {
        description: "Nodes that serve requests, of those that belong to the cluster.",
        queries: [
          { expression: sum(nodes(node.nodeStatus)), legend: "ready" },
          { expression: sum(maximum(nodes(node.clusterMembers), "role")), legend: "members" },
        ],
        thresholds: neutral("text"),
        alerts: ["NodeDown", "NodeNotReady"],
      }),
      stat("Failures it can take", {
        description: "So many voters more may fail before the quorum is lost.",
        queries: [{ expression: `${votersUp} - floor(${voters} / 2) - 1`, legend: "failures" }],
        thresholds: badBelow(1, 0),
        alerts: ["QuorumAtRisk"],
      }),
      stat("Copies agree", {
        description: "Whether the last comparison found the same state on all members.",
        queries: [{ expression: minimum(nodes(node.integrityOk)), legend: "copies" }],
        meanings: yesOrNo({ text: "differ", color: "red" }, { text: "agree", color: "green" }),
        alerts: ["StateDiffers"],
      }),
      stat("Alerts firing", {
        description: "Alerts of this cluster that fire now; the table below names them.",
        queries: [{ expression: `count(${firingAlerts}) or vector(0)`, legend: "alerts" }],
        thresholds: badFrom(1),
      }),
      states("Status of the nodes", {
        description: "Ready: it serves. Not ready: it runs, and says why at /api/v1/ready. Gone: it gives no metrics.",
        queries: [
          {
            expression:
              `${maximum(`${chosen(exporter.up)} == 0`, "instance")} or ` +
              maximum(`1 + ${chosen(node.nodeStatus)}`, "instance"),
            legend: "{{instance}}",
          },
        ],
        meanings: {
          "0": { text: "gone", color: "red" },
          "1": { text: "not ready", color: "orange" },
          "2": { text: "ready", color: "green" },
        },
        alerts: ["NodeDown", "NodeNotReady"],
      }),
      states("Role of the nodes", {
        description: "Which node leads; many changes are a sign of a slow disk or network.",
        queries: [{ expression: maximum(chosen(node.leaderStatus), "instance"), legend: "{{instance}}" }],
        meanings: yesOrNo({ text: "follower", color: "blue" }, { text: "leader", color: "purple" }),
        alerts: ["LeaderFlapping"],
      }),
    ],
  };
}

function requestRow({ metrics: { node }, select: { nodes, chosen }, alerts: { thresholds } }: DashboardContext): Row {
  const limit = toSeconds(thresholds.requestLatency);
  const byRoute = sum(rate(nodes(node.requests)), "method", "route");
  const errorsByRoute = sum(rate(nodes(node.requests, { status: "=~5.." })), "method", "route");
  return {
    title: "Requests",
    panels: [
      timeSeries("Requests by node", {
        description: "Answered requests per second.",
        unit: units.requestsPerSecond,
        queries: [{ expression: sum(rate(chosen(node.requests)), "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Answers by status", {
        description: "2xx: done. 4xx: the client's mistake, or a limit. 5xx: the cluster's fault.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: ["2", "3", "4", "5"].map((digit) => ({
          expression: orZero(
            sum(rate(nodes(node.requests, { status: `=~${digit}..` }))),
            sum(rate(nodes(node.requests))),
          ),
          legend: `${digit}xx`,
        })),
        alerts: ["AvailabilityBudgetBurn"],
      }),
      timeSeries("Time of a request", {
        description:
          "From a request's headers to the end of its answer; streams and requests that wait by intent apart.",
        unit: units.seconds,
        queries: percentiles(node.requestDuration, nodes),
        thresholds: badFrom(limit),
        alerts: ["HighLatency"],
      }),
      table("Routes", {
        description: "What is asked for most: requests per second, 95th percentile of their time, share of 5xx.",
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
      bars("Data by node", {
        description: "Where the data lies: the size of each node's database.",
        unit: units.bytes,
        queries: [
          { expression: maximum(chosen(node.storeSize, { file: "=database" }), "instance"), legend: "{{instance}}" },
        ],
      }),
    ],
  };
}

function resourceRow({
  metrics: { node, engine, process },
  select: { chosen, nodes },
  alerts: { thresholds },
}: DashboardContext): Row {
  const used = (name: string): string => sum(rate(chosen(name)), "instance");
  return {
    title: "Data and resources",
    panels: [
      timeSeries("Changes of the data", {
        description: "Revisions per second: each is a transaction that changed something.",
        unit: units.perSecond,
        queries: [{ expression: median(rate(nodes(node.revision))), legend: "revisions" }],
      }),
      timeSeries("Processor", {
        description: "Cores that a node uses together with its consensus engine.",
        decimals: 2,
        queries: [{ expression: `${used(process.cpuSeconds)} + ${used(engine.cpuSeconds)}`, legend: "{{instance}}" }],
      }),
      timeSeries("Memory", {
        description: "Share of the memory that the node may have, its consensus engine included.",
        unit: units.share,
        maximum: 1,
        queries: [
          {
            expression: `${maximum(chosen(node.memoryUsage), "instance")} / ${maximum(chosen(node.memoryLimit), "instance")}`,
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
  description: "Alerts that fire now, and what is concerned.",
  mayBeEmpty: "no alert fires",
  height: 6,
  labels: [
    { name: "alertname", title: "Alert" },
    { name: "severity", title: "Severity" },
    { name: "instance", title: "Concerned" },
  ],
  columns: [{ title: "Firing", expression: `sum by (alertname, severity, instance) (${firingAlerts})` }],
});

function healthPanels({ metrics: { node }, select: { nodes, chosen }, alerts }: DashboardContext): PanelDefinition[] {
  const expiry = toSeconds(alerts.thresholds.certificateExpiry);
  return [
    stat("Certificates end in", {
      description: "Time until the first certificate of a node ends.",
      unit: units.seconds,
      decimals: 0,
      height: 6,
      mayBeEmpty: "no node has a certificate",
      queries: [{ expression: `${minimum(nodes(node.certificateExpiry))} - time()`, legend: "certificate" }],
      thresholds: badBelow(expiry, expiry / 3),
      alerts: ["CertificateExpiry"],
    }),
    bars("Disk in use", {
      description: "Used share of the disk of the data directory.",
      unit: units.share,
      maximum: 1,
      height: 6,
      queries: [
        {
          expression: `1 - ${maximum(chosen(node.diskFree), "instance")} / ${maximum(chosen(node.diskTotal), "instance")}`,
          legend: "{{instance}}",
        },
      ],
      thresholds: badFrom(alerts.thresholds.diskUsage),
      alerts: ["DiskSpace"],
    }),
  ];
}
