/** The fault tolerance dashboard: predictions, self-healing, and actions blocked by its limits. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import {
  counterBreakdown,
  increase,
  maxBy,
  maximum,
  minBy,
  minimum,
  quantile,
  quantileBy,
  sum,
  sumBy,
} from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, yesOrNo } from "../kit/thresholds.ts";
import { predictionRow } from "./prediction.ts";

const notHealed = "no self-healing was needed";

export function faultToleranceDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "fault-tolerance",
    title: "Fault tolerance",
    description: "Fault prediction, self-healing and its safety limits, and recovery conditions.",
    rows: [
      stateRow(context),
      predictionRow(context),
      healingRow(context),
      recoveryRow(context),
      adaptationRow(context),
      costRow(context),
    ],
  };
}

function stateRow({ metrics: { node }, select: { nodes, selected }, alerts: { thresholds } }: DashboardContext): Row {
  return {
    title: "Status",
    panels: [
      stat("Health score", {
        description: "The lowest health score of any node. Self-healing starts below healing_threshold.",
        unit: units.share,
        width: 5,
        queries: [{ expression: minimum(nodes(node.healthScore)), legend: "health" }],
        thresholds: badBelow(0.9, 0.7),
        mayBeEmpty: "self-healing is disabled",
      }),
      stat("Healing success rate", {
        description:
          "Percentage of attempts that succeeded in the performance tracking window, averaged over all nodes.",
        unit: units.share,
        width: 5,
        queries: [{ expression: `avg(${nodes(node.healingSuccessRate)})`, legend: "success" }],
        thresholds: badBelow(thresholds.healingSuccess),
        mayBeEmpty: notHealed,
        alerts: ["FaultToleranceFailure"],
      }),
      stat("Prediction accuracy", {
        description:
          "Percentage of predictions that were confirmed in the performance tracking window, averaged over all nodes.",
        unit: units.share,
        width: 5,
        queries: [{ expression: `avg(${nodes(node.predictionAccuracy)})`, legend: "accuracy" }],
        thresholds: badBelow(0.8, 0.5),
        mayBeEmpty: "no prediction has been evaluated",
        alerts: ["PredictionsUnreliable"],
      }),
      stat("Active conditions", {
        description: "Number of recovery conditions that the nodes currently detect.",
        queries: [{ expression: `sum(max by (condition) (${nodes(node.recoveryConditions)}))`, legend: "conditions" }],
        thresholds: badFrom(1),
        alerts: ["RecoveryConditionFound"],
      }),
      stat("Spare replicas", {
        description:
          "Actual minus desired replicas, for the worst component. A negative value means that replicas are missing.",
        width: 5,
        queries: [
          {
            expression: `min(max by (component) (${nodes(node.redundancyCopies)}) - max by (component) (${nodes(node.redundancyWanted)}))`,
            legend: "spare",
          },
        ],
        thresholds: badBelow(0),
        mayBeEmpty: "redundancy management is disabled",
        alerts: ["RedundancyReduced"],
      }),
      states("Features", {
        description: "Which fault tolerance features are enabled. A feature is shown as off if it is off on any node.",
        width: 24,
        queries: [minBy(selected(node.faultToleranceEnabled), "feature")],
        mappings: yesOrNo({ text: "off", color: "orange" }, { text: "on", color: "green" }),
        alerts: ["FaultToleranceOff"],
      }),
    ],
  };
}

function healingRow({ metrics: { node }, select: { nodes, selected } }: DashboardContext): Row {
  const hourly = (metric: string, ...by: string[]) => sum(increase(nodes(metric), "1h"), ...by);
  const hourlyBy = counterBreakdown(nodes, maximum(nodes(node.faultToleranceEnabled)), "1h");
  const latency = (share: number, metric: string, legend: string) => ({
    expression: quantile(share, metric, nodes, "target"),
    legend: `{{target}} ${legend}`,
  });
  return {
    title: "Self-healing",
    panels: [
      timeSeries("Health score by node", {
        description: "100% is fully healthy.",
        unit: units.share,
        queries: [minBy(selected(node.healthScore), "instance")],
        minimum: 0,
        maximum: 1,
        mayBeEmpty: "self-healing is disabled",
      }),
      timeSeries("Attempts (1h)", {
        description:
          "Self-healing attempts in the last hour, by component. Repeated attempts mean that the root cause persists.",
        unit: units.count,
        queries: [{ expression: hourly(node.healingAttempts, "target"), legend: "{{target}}" }],
        minimum: 0,
        mayBeEmpty: notHealed,
        alerts: ["HealingRepeating"],
      }),
      timeSeries("Successes (1h)", {
        description: "Attempts in the last hour after which the component was healthy again.",
        unit: units.count,
        queries: [{ expression: hourly(node.healingSuccesses, "target"), legend: "{{target}}" }],
        minimum: 0,
        mayBeEmpty: notHealed,
        alerts: ["FaultToleranceFailure"],
      }),
      timeSeries("Blocked attempts (1h)", {
        description: "Attempts in the last hour that a safety limit blocked, by limit.",
        unit: units.count,
        queries: hourlyBy(node.healingRefused, "reason", ["budget", "cooldown", "quorum", "attempts", "switched-off"]),
        minimum: 0,
        alerts: ["HealingRefused"],
      }),
      timeSeries("Attempt duration (p95)", {
        description: "Duration of self-healing attempts, by component.",
        unit: units.seconds,
        queries: [latency(0.95, node.healingLatency, "p95")],
        mayBeEmpty: notHealed,
      }),
      timeSeries("Time to recover", {
        description: "Median and p95 time from the failure of a component until it was healthy again.",
        unit: units.seconds,
        queries: [latency(0.5, node.recoveryTime, "p50"), latency(0.95, node.recoveryTime, "p95")],
        mayBeEmpty: notHealed,
      }),
    ],
  };
}

function recoveryRow({ metrics: { node }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Failures",
    panels: [
      states("Recovery conditions", {
        description: "The ten recovery conditions, and loss of quorum. `quorumkit-node recover` suggests a fix.",
        height: 10,
        queries: [maxBy(nodes(node.recoveryConditions), "condition")],
        mappings: yesOrNo({ text: "clear", color: "green" }, { text: "detected", color: "red" }),
        alerts: ["RecoveryConditionFound"],
      }),
      timeSeries("Node failures (1h)", {
        description:
          "How often each node saw another node fail or restart without a graceful shutdown in the last hour.",
        unit: units.count,
        width: 6,
        height: 10,
        queries: [maxBy(increase(selected(node.nodeFailures), "1h"), "instance")],
        minimum: 0,
        thresholds: badFrom(1),
      }),
      timeSeries("Replicas", {
        description: "Actual and desired replicas, by component.",
        unit: units.count,
        width: 6,
        height: 10,
        queries: [
          maxBy(nodes(node.redundancyCopies), "component"),
          { expression: maximum(nodes(node.redundancyWanted), "component"), legend: "{{component}} desired" },
        ],
        minimum: 0,
        mayBeEmpty: "redundancy management is disabled",
        alerts: ["RedundancyReduced"],
      }),
    ],
  };
}

function adaptationRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  const hourlyBy = counterBreakdown(nodes, maximum(nodes(node.faultToleranceEnabled)), "1h");
  return {
    title: "Retries and adaptation",
    panels: [
      timeSeries("Retries (1h)", {
        description:
          "Retries of calls to other nodes and to storage in the last hour. Over-budget retries were not sent.",
        unit: units.count,
        queries: hourlyBy(node.retries, "outcome", ["succeeded", "failed", "over-budget"]),
        minimum: 0,
      }),
      timeSeries("Adapted options", {
        description: "Current values of the options that config adaptation can change.",
        unit: units.seconds,
        queries: [maxBy(nodes(node.adaptedValue), "option")],
        mayBeEmpty: "config adaptation is disabled",
      }),
      timeSeries("Adaptations (1d)", {
        description: "How often each option was changed in the last day, summed over all nodes.",
        unit: units.count,
        queries: [sumBy(increase(nodes(node.adaptations), "1d"), "option")],
        minimum: 0,
        mayBeEmpty: "no option was adapted",
      }),
      timeSeries("Desired gateways", {
        description:
          "Gateways needed for the current load, as input for an autoscaler. It is 0 if scaling is disabled.",
        unit: units.count,
        queries: [{ expression: maximum(nodes(node.wantedGateways)), legend: "desired" }],
        minimum: 0,
      }),
    ],
  };
}

function costRow({ metrics: { node }, select: { selected } }: DashboardContext): Row {
  return {
    title: "Overhead",
    panels: [
      timeSeries("CPU", {
        description: "CPU usage of the node and its engine. 100% is one core.",
        unit: units.share,
        queries: [
          { expression: `${maximum(selected(node.faultToleranceCpu), "instance")} / 100`, legend: "{{instance}}" },
        ],
        minimum: 0,
        thresholds: neutral(),
        mayBeEmpty: "performance tracking is disabled",
      }),
      timeSeries("Memory", {
        description: "Memory usage of the node and its engine.",
        unit: units.bytes,
        queries: [maxBy(selected(node.faultToleranceMemory), "instance")],
        minimum: 0,
        mayBeEmpty: "performance tracking is disabled",
      }),
      timeSeries("Prediction latency (p99)", {
        description: "Duration of one round of predictions.",
        unit: units.seconds,
        queries: [quantileBy(0.99, node.predictionLatency, selected, "instance")],
        thresholds: badAbove(0.1),
        mayBeEmpty: "predictive detection is disabled",
      }),
    ],
  };
}
