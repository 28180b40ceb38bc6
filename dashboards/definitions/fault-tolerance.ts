/** The fault tolerance dashboard: predictions, self-healing, and actions blocked by its limits. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maximum, minimum, orZero, quantile, sum } from "../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, yesOrNo } from "../kit/thresholds.ts";
import { predictionRow } from "./prediction.ts";

const notHealed = "nothing had to be healed";

export function faultToleranceDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "fault-tolerance",
    title: "Fault tolerance",
    description: "Is trouble ahead, does the cluster mend itself, and is it allowed to?",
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

function stateRow({ metrics: { node }, select: { nodes, chosen }, alerts: { thresholds } }: DashboardContext): Row {
  return {
    title: "Now",
    panels: [
      stat("Health score", {
        description: "Of the node that is worst off. Below healing_threshold it is healed.",
        unit: units.share,
        width: 5,
        queries: [{ expression: minimum(nodes(node.healthScore)), legend: "health" }],
        thresholds: badBelow(0.9, 0.7),
        mayBeEmpty: "self-healing is switched off",
      }),
      stat("Healing that succeeded", {
        description: "Share of the attempts within the performance tracking window, of all nodes.",
        unit: units.share,
        width: 5,
        queries: [{ expression: `avg(${nodes(node.healingSuccessRate)})`, legend: "success" }],
        thresholds: badBelow(thresholds.healingSuccess),
        mayBeEmpty: notHealed,
        alerts: ["FaultToleranceFailure"],
      }),
      stat("Predictions that came true", {
        description: "Share of those that were judged within the performance tracking window, of all nodes.",
        unit: units.share,
        width: 5,
        queries: [{ expression: `avg(${nodes(node.predictionAccuracy)})`, legend: "accuracy" }],
        thresholds: badBelow(0.8, 0.5),
        mayBeEmpty: "no prediction was judged",
        alerts: ["PredictionsUnreliable"],
      }),
      stat("Conditions found", {
        description: "Conditions to recover from, as a node finds them on the cluster.",
        queries: [{ expression: `sum(max by (condition) (${nodes(node.recoveryConditions)}))`, legend: "conditions" }],
        thresholds: badFrom(1),
        alerts: ["RecoveryConditionFound"],
      }),
      stat("Copies of the state", {
        description: "Of the component that has the fewest beyond what is wanted; below 0 some are missing.",
        width: 5,
        queries: [
          {
            expression: `min(max by (component) (${nodes(node.redundancyCopies)}) - max by (component) (${nodes(node.redundancyWanted)}))`,
            legend: "spare",
          },
        ],
        thresholds: badBelow(0),
        mayBeEmpty: "redundancy management is switched off",
        alerts: ["RedundancyReduced"],
      }),
      states("Switches", {
        description: "Which parts of fault tolerance are on; the node that has the fewest on counts.",
        width: 24,
        queries: [{ expression: minimum(chosen(node.faultToleranceEnabled), "feature"), legend: "{{feature}}" }],
        meanings: yesOrNo({ text: "off", color: "orange" }, { text: "on", color: "green" }),
        alerts: ["FaultToleranceOff"],
      }),
    ],
  };
}

function healingRow({ metrics: { node }, select: { nodes, chosen } }: DashboardContext): Row {
  const hourly = (metric: string, ...by: string[]) => sum(increase(nodes(metric), "1h"), ...by);
  const blockReasons = ["budget", "cooldown", "quorum", "attempts", "switched-off"];
  const latency = (share: number, metric: string, legend: string) => ({
    expression: quantile(share, metric, nodes, "target"),
    legend: `{{target}} ${legend}`,
  });
  return {
    title: "Healing",
    panels: [
      timeSeries("Health score by node", {
        description: "From 0 to 1; 1 is well.",
        unit: units.share,
        queries: [{ expression: minimum(chosen(node.healthScore), "instance"), legend: "{{instance}}" }],
        minimum: 0,
        maximum: 1,
        mayBeEmpty: "self-healing is switched off",
      }),
      timeSeries("Attempts within an hour", {
        description: "By the part that was healed. One that comes again and again has a cause that is still there.",
        unit: units.count,
        queries: [{ expression: hourly(node.healingAttempts, "target"), legend: "{{target}}" }],
        minimum: 0,
        mayBeEmpty: notHealed,
        alerts: ["HealingRepeating"],
      }),
      timeSeries("Successes within an hour", {
        description: "Attempts after which the part was well again.",
        unit: units.count,
        queries: [{ expression: hourly(node.healingSuccesses, "target"), legend: "{{target}}" }],
        minimum: 0,
        mayBeEmpty: notHealed,
        alerts: ["FaultToleranceFailure"],
      }),
      timeSeries("Refused within an hour", {
        description: "Attempts that were due and not made, by the limit that refused them.",
        unit: units.count,
        queries: blockReasons.map((reason) => ({
          expression: orZero(
            sum(increase(nodes(node.healingRefused, { reason: `=${reason}` }), "1h")),
            maximum(nodes(node.faultToleranceEnabled)),
          ),
          legend: reason,
        })),
        minimum: 0,
        alerts: ["HealingRefused"],
      }),
      timeSeries("Time of an attempt", {
        description: "95 of 100 attempts were over by then, by part.",
        unit: units.seconds,
        queries: [latency(0.95, node.healingLatency, "p95")],
        mayBeEmpty: notHealed,
      }),
      timeSeries("Time until well again", {
        description: "From the failure of a part on; median and 95th percentile.",
        unit: units.seconds,
        queries: [latency(0.5, node.recoveryTime, "p50"), latency(0.95, node.recoveryTime, "p95")],
        mayBeEmpty: notHealed,
      }),
    ],
  };
}

function recoveryRow({ metrics: { node }, select: { nodes, chosen } }: DashboardContext): Row {
  return {
    title: "Failures",
    panels: [
      states("Conditions", {
        description:
          "The ten conditions that recovery knows, and a lost quorum. `quorumkit-node recover` says what to do.",
        height: 10,
        queries: [{ expression: maximum(nodes(node.recoveryConditions), "condition"), legend: "{{condition}}" }],
        meanings: yesOrNo({ text: "no", color: "green" }, { text: "found", color: "red" }),
        alerts: ["RecoveryConditionFound"],
      }),
      timeSeries("Failures of nodes within an hour", {
        description: "Times that another node was gone or started anew without having left, as each node saw it.",
        unit: units.count,
        width: 6,
        height: 10,
        queries: [
          { expression: maximum(increase(chosen(node.nodeFailures), "1h"), "instance"), legend: "{{instance}}" },
        ],
        minimum: 0,
        thresholds: badFrom(1),
      }),
      timeSeries("Copies", {
        description: "There, and wanted, by component.",
        unit: units.count,
        width: 6,
        height: 10,
        queries: [
          { expression: maximum(nodes(node.redundancyCopies), "component"), legend: "{{component}}" },
          { expression: maximum(nodes(node.redundancyWanted), "component"), legend: "{{component}} wanted" },
        ],
        minimum: 0,
        mayBeEmpty: "redundancy management is switched off",
        alerts: ["RedundancyReduced"],
      }),
    ],
  };
}

function adaptationRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  const enabled = maximum(nodes(node.faultToleranceEnabled));
  return {
    title: "Retries and adaptation",
    panels: [
      timeSeries("Retries within an hour", {
        description: "Of calls to other nodes and storages. Those over the budget were not made.",
        unit: units.count,
        queries: ["succeeded", "failed", "over-budget"].map((outcome) => ({
          expression: orZero(sum(increase(nodes(node.retries, { outcome: `=${outcome}` }), "1h")), enabled),
          legend: outcome,
        })),
        minimum: 0,
      }),
      timeSeries("Adapted options", {
        description: "Values in effect of what config adaptation may change.",
        unit: units.seconds,
        queries: [{ expression: maximum(nodes(node.adaptedValue), "option"), legend: "{{option}}" }],
        mayBeEmpty: "config adaptation is switched off",
      }),
      timeSeries("Adaptations within a day", {
        description: "Times that an option was changed, of all nodes.",
        unit: units.count,
        queries: [{ expression: sum(increase(nodes(node.adaptations), "1d"), "option"), legend: "{{option}}" }],
        minimum: 0,
        mayBeEmpty: "nothing was adapted",
      }),
      timeSeries("Gateways asked for", {
        description: "How many the load asks for, for whatever scales them; 0 where scaling is off.",
        unit: units.count,
        queries: [{ expression: maximum(nodes(node.wantedGateways)), legend: "wanted" }],
        minimum: 0,
      }),
    ],
  };
}

function costRow({ metrics: { node }, select: { chosen } }: DashboardContext): Row {
  return {
    title: "Cost",
    panels: [
      timeSeries("Processor time", {
        description: "Of the node and its engine; 100 % is one core used in full.",
        unit: units.share,
        queries: [
          { expression: `${maximum(chosen(node.faultToleranceCpu), "instance")} / 100`, legend: "{{instance}}" },
        ],
        minimum: 0,
        thresholds: neutral(),
        mayBeEmpty: "performance tracking is switched off",
      }),
      timeSeries("Memory", {
        description: "Of the node and its engine.",
        unit: units.bytes,
        queries: [{ expression: maximum(chosen(node.faultToleranceMemory), "instance"), legend: "{{instance}}" }],
        minimum: 0,
        mayBeEmpty: "performance tracking is switched off",
      }),
      timeSeries("Time of a round of predictions", {
        description: "99 of 100 rounds were over by then.",
        unit: units.seconds,
        queries: [
          {
            expression: quantile(0.99, node.predictionLatency, chosen, "instance"),
            legend: "{{instance}}",
          },
        ],
        thresholds: badAbove(0.1),
        mayBeEmpty: "predictive detection is switched off",
      }),
    ],
  };
}
