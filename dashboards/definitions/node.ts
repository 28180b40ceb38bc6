/** The per-node dashboard: process, disk, peers, self-healing and host. */
import {
  units,
  type DashboardDefinition,
  type DashboardContext,
  type PanelDefinition,
  type Row,
} from "../definition.ts";
import { bars, stat, table, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maxBy, maximum, mean, orZero, quantileBy, rate, sum, sumBy } from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds } from "../kit/thresholds.ts";
import { hostRow } from "./host.ts";

export function nodeDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "node",
    title: "Nodes",
    description: "Resource usage, peers and self-healing of each node.",
    rows: [
      overviewRow(context),
      processRow(context),
      diskRow(context),
      peerRow(context),
      healingRow(context),
      ...(context.nodeExporter ? [hostRow(context)] : []),
    ],
  };
}

function overviewRow({ metrics: { node, process }, select: { selected } }: DashboardContext): Row {
  const perNode = (expression: string): string => maximum(expression, "instance");
  return {
    title: "Overview",
    panels: [
      table("Nodes", {
        description: "Version, readiness, uptime and config of each node.",
        width: 16,
        height: 6,
        labels: [
          { name: "instance", title: "Node" },
          { name: "version", title: "Version" },
          { name: "engine", title: "Engine" },
        ],
        columns: [
          {
            title: "Ready",
            expression: withBuild(perNode(selected(node.nodeStatus))),
            thresholds: badBelow(1),
          },
          {
            title: "Uptime",
            expression: withBuild(perNode(`time() - ${selected(process.startTime)}`)),
            unit: units.seconds,
            decimals: 1,
          },
          { title: "Config generation", expression: withBuild(perNode(selected(node.configGeneration))) },
          {
            title: "Reload failed",
            expression: withBuild(perNode(selected(node.configReloadFailed))),
            thresholds: badFrom(1, "orange"),
          },
        ],
        alerts: ["ConfigReloadRefused", "NodeRestarting", "VersionsDiffer"],
      }),
      stat("Requests in flight", {
        description: "Requests that are being processed, excluding event streams.",
        height: 6,
        trend: true,
        queries: [{ expression: sum(selected(node.requestsInFlight)), legend: "requests" }],
        thresholds: neutral(),
      }),
      stat("Open circuit breakers", {
        description: "Circuit breakers that are blocking requests to a failing target.",
        height: 6,
        queries: [
          {
            expression: orZero(sum(selected(node.breakerOpen)), `sum(${selected(node.nodeStatus)})`),
            legend: "breakers",
          },
        ],
        thresholds: badFrom(1),
        alerts: ["BreakerOpen"],
      }),
    ],
  };

  /** Adds the node's version and engine as labels. */
  function withBuild(expression: string): string {
    return `${expression} * on (instance) group_left (version, engine) ${maximum(selected(node.buildInfo), "instance", "version", "engine")}`;
  }
}

function processRow({ metrics: { node, engine, process }, select: { selected }, alerts }: DashboardContext): Row {
  const cores = (name: string): string => sum(rate(selected(name)), "instance");
  const memory = (name: string): string => maximum(selected(name), "instance");
  return {
    title: "Process",
    panels: [
      timeSeries("CPU", {
        description: "CPU cores used by the node and by its etcd.",
        decimals: 2,
        queries: [
          { expression: cores(process.cpuSeconds), legend: "{{instance}}" },
          { expression: cores(engine.cpuSeconds), legend: "{{instance}} etcd" },
        ],
      }),
      timeSeries("Memory", {
        description: "Resident memory of the node and of its etcd.",
        unit: units.bytes,
        queries: [
          { expression: memory(process.residentMemory), legend: "{{instance}}" },
          { expression: memory(engine.residentMemory), legend: "{{instance}} etcd" },
        ],
      }),
      timeSeries("Memory usage (% of limit)", {
        description: "Memory used by the node, including its etcd, as a percentage of its limit.",
        unit: units.share,
        maximum: 1,
        queries: [{ expression: `${memory(node.memoryUsage)} / ${memory(node.memoryLimit)}`, legend: "{{instance}}" }],
        thresholds: badFrom(alerts.thresholds.memoryUsage),
        alerts: ["MemoryUsage", "MemoryFillingUp"],
      }),
      timeSeries("Event loop lag (p99)", {
        description: "How long work waits for the thread that handles requests.",
        unit: units.seconds,
        queries: [{ expression: memory(process.eventLoopLag), legend: "{{instance}}" }],
        thresholds: badFrom(0.1, "orange"),
      }),
      timeSeries("Heap usage", {
        description: "Heap in use. It drops with each garbage collection.",
        unit: units.bytes,
        queries: [{ expression: memory(process.heapUsed), legend: "{{instance}}" }],
      }),
      timeSeries("GC pause time", {
        description: "Mean duration of a garbage collection. Requests wait during the pause.",
        unit: units.seconds,
        queries: [{ expression: mean(process.garbageCollection, selected, "instance"), legend: "{{instance}}" }],
      }),
    ],
  };
}

function diskRow({ metrics: { node, process }, select: { selected }, alerts }: DashboardContext): Row {
  const used = `1 - ${maximum(selected(node.diskFree), "instance")} / ${maximum(selected(node.diskTotal), "instance")}`;
  const files = `${maximum(selected(process.openFiles), "instance")} / ${maximum(selected(process.maximumFiles), "instance")}`;
  return {
    title: "Disk and files",
    panels: [
      timeSeries("Disk usage", {
        description: "Usage of the disk that contains the data directory.",
        unit: units.share,
        maximum: 1,
        queries: [{ expression: used, legend: "{{instance}}" }],
        thresholds: badFrom(alerts.thresholds.diskUsage),
        alerts: ["DiskSpace"],
      }),
      bars("Predicted free space in 4h", {
        description: "Free disk space in four hours, extrapolated from the last hour.",
        unit: units.bytes,
        queries: [
          {
            expression: `clamp_min(${maximum(`predict_linear(${selected(node.diskFree)}[1h], 4 * 3600)`, "instance")}, 0)`,
            legend: "{{instance}}",
          },
        ],
        alerts: ["DiskFillingUp"],
      }),
      timeSeries("Disk size", {
        description: "Size of the disk that contains the data directory. A step up is a volume expansion.",
        unit: units.bytes,
        queries: [maxBy(selected(node.diskTotal), "instance")],
        alerts: ["VolumeExpansionAdvised"],
      }),
      timeSeries("File descriptors", {
        description: "Open files and connections as a percentage of the process's limit.",
        unit: units.share,
        queries: [{ expression: files, legend: "{{instance}}" }],
        thresholds: badFrom(0.8),
        alerts: ["OpenFiles"],
      }),
    ],
  };
}

function peerRow(context: DashboardContext): Row {
  const { metrics, select, alerts, peerToPeer } = context;
  const { node, p2p } = metrics;
  const { selected } = select;
  const peers = { expression: maximum(selected(p2p.peersConnected), "instance"), legend: "{{instance}} peers" };
  const perNode = (name: string): string => sum(rate(selected(name)), "instance");
  return {
    title: "Peers",
    panels: [
      timeSeries("Peer connections", {
        description: `Cluster nodes to which each node is connected${peerToPeer ? ", and its libp2p connections" : ""}.`,
        queries: [
          { expression: maximum(selected(node.nodesConnected), "instance"), legend: "{{instance}} nodes" },
          ...(peerToPeer ? [peers] : []),
        ],
        alerts: ["ClusterSizeReduced"],
      }),
      ...(peerToPeer ? peerPanels(context) : []),
      timeSeries("Clock skew", {
        description:
          "Offset of each peer's clock from the node's clock. A negative value means that the peer is behind.",
        unit: units.seconds,
        queries: [{ expression: selected(node.clockSkew), legend: "{{instance}} to {{peer}}" }],
        thresholds: badFrom(toSeconds(alerts.thresholds.clockSkew)),
        alerts: ["ClockSkew"],
      }),
      timeSeries("Peer failures", {
        description: "Failures of other nodes that each node detected, per minute.",
        unit: units.count,
        queries: [{ expression: `60 * ${perNode(node.nodeFailures)}`, legend: "{{instance}}" }],
      }),
    ],
  };
}

/** Panels for libp2p. */
function peerPanels({ metrics: { p2p }, select: { selected } }: DashboardContext): PanelDefinition[] {
  const perNode = (name: string): string => sum(rate(selected(name)), "instance");
  return [
    timeSeries("Gossip messages", {
      description: "Load reports that the nodes exchange, by direction.",
      unit: units.perSecond,
      queries: [sumBy(rate(selected(p2p.gossipMessages)), "direction")],
    }),
    timeSeries("Block transfers", {
      description: "Block traffic between nodes, by direction.",
      unit: units.bytesPerSecond,
      queries: [sumBy(rate(selected(p2p.blockBytes)), "direction")],
    }),
    timeSeries("Rejected and failed connections", {
      description: "Failed dials, rejected peers, and restarts of the libp2p worker.",
      unit: units.perSecond,
      queries: [
        { expression: perNode(p2p.dialFailures), legend: "{{instance}} dial failures" },
        { expression: perNode(p2p.refusedPeers), legend: "{{instance}} rejected" },
        { expression: perNode(p2p.workerRestarts), legend: "{{instance}} restarts" },
      ],
    }),
  ];
}

function healingRow({ metrics: { node }, select: { selected }, alerts }: DashboardContext): Row {
  const present = `sum by (instance) (${selected(node.nodeStatus)})`;
  const count = (name: string): string => orZero(sum(increase(selected(name), "1h"), "instance"), present);
  const attempts = count(node.healingAttempts);
  return {
    title: "Self-healing",
    panels: [
      timeSeries("Healing attempts (1h)", {
        description: "Self-healing attempts and successes on each node in the last hour.",
        unit: units.count,
        decimals: 0,
        queries: [
          { expression: attempts, legend: "{{instance}} attempts" },
          { expression: count(node.healingSuccesses), legend: "{{instance}} successes" },
        ],
        alerts: ["FaultToleranceFailure"],
      }),
      stat("Healing success rate", {
        description: "Success rate of the selected nodes in the last hour. It is 100% if there were no attempts.",
        unit: units.share,
        height: 8,
        width: 8,
        queries: [
          {
            expression: `1 - (sum(${attempts}) - sum(${count(node.healingSuccesses)})) / clamp_min(sum(${attempts}), 1)`,
            legend: "succeeded",
          },
        ],
        thresholds: badBelow(alerts.thresholds.healingSuccess),
        alerts: ["FaultToleranceFailure"],
      }),
      timeSeries("Time to recover (p95)", {
        description: "Time from the failure of a component until it was healthy again.",
        unit: units.seconds,
        mayBeEmpty: "nothing failed in this time range",
        queries: [quantileBy(0.95, node.recoveryTime, selected, "target")],
        thresholds: badAbove(60),
      }),
    ],
  };
}
