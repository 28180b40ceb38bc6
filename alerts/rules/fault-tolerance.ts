/** Alerts for fault predictions, and for self-healing that is blocked by its limits. */
import type { RuleContext } from "../input.ts";
import { decimal, percent } from "../promql.ts";
import { records } from "../recordings.ts";
import type { AlertDefinitions } from "../rule.ts";

/** Minimum fraction of a day's predictions that must come true, and the minimum sample size. */
const accuracy = { atLeast: 0.5, judged: 10 } as const;
/** This many attempts per hour on one component indicate that self-healing does not fix the cause. */
const repeatedHealingAttempts = 6;
/** A suspicion level (phi) of 8 is wrong once in a hundred million times. */
const phiThreshold = 8;

export function faultToleranceAlerts({ node, nodeIncrease, metrics, input, window }: RuleContext) {
  const nodeMetrics = metrics.node;
  const { features, confidence } = input.faultTolerance;
  const outcomes = (outcome: string) =>
    `sum by (cluster) (${nodeIncrease(nodeMetrics.predictionOutcomes, { outcome: { matches: outcome } }, "1d")})`;
  const copies = (metric: string) => `max by (cluster, component) (${node(metric)})`;
  // Excludes nodes that are down, which are expected to be suspected.
  const down = `label_replace(${node(metrics.exporter.up)} == 0, "peer", "$1", "instance", "(.+)")`;
  return {
    "TroublePredicted/warning": {
      expression: `max by (cluster, instance, signal) (${node(nodeMetrics.predictionConfidence)}) >= ${decimal(confidence)}`,
      for: "10m",
      keepFiringFor: "10m",
      summary: "Trouble is ahead of {{ $labels.instance }}: {{ $labels.signal }}",
      description:
        "Node {{ $labels.instance }} has been {{ $value | humanizePercentage }} sure for 10 minutes that {{ $labels.signal }} is out of order or soon will be.",
      when: features.includes("predictive_detection"),
    },
    "PredictionsUnreliable/info": {
      expression: `${outcomes("confirmed")} / on (cluster) (${outcomes("confirmed|false-alarm")} >= ${accuracy.judged}) < ${accuracy.atLeast}`,
      for: "1h",
      summary: "Predictions of {{ $labels.cluster }} seldom come true",
      description:
        "{{ $value | humanizePercentage }} of the predictions of {{ $labels.cluster }} came true within a day.",
      when: features.includes("predictive_detection"),
    },
    "HealingRefused/warning": {
      expression: `sum by (cluster, reason) (increase(${node(nodeMetrics.healingRefused, { reason: { matches: "budget|quorum|attempts" } }, window("10m"))})) > 0`,
      for: "30m",
      summary: "Cluster {{ $labels.cluster }} may not heal itself ({{ $labels.reason }})",
      description:
        "For half an hour something in {{ $labels.cluster }} has been due to be healed, and was left alone by its limits: {{ $labels.reason }}.",
    },
    "HealingRepeating/warning": {
      expression: `sum by (cluster, instance, target) (${nodeIncrease(nodeMetrics.healingAttempts, {}, window("1h"))}) >= ${repeatedHealingAttempts}`,
      keepFiringFor: "10m",
      summary: "Node {{ $labels.instance }} heals {{ $labels.target }} over and over",
      description:
        'Node {{ $labels.instance }} has healed {{ $labels.target }} {{ $value | printf "%.0f" }} times within an hour: the cause is still there.',
    },
    "NodeSuspected/warning": {
      expression: `max by (cluster, peer) (${node(nodeMetrics.suspicion)}) > ${phiThreshold} unless on (cluster, peer) ${down}`,
      for: "2m",
      summary: "Nodes of {{ $labels.cluster }} don't hear of {{ $labels.peer }}",
      description:
        'Another node has not heard of {{ $labels.peer }} for so long that it takes it for gone (suspicion {{ $value | printf "%.1f" }}), while Prometheus reaches it.',
      when: input.members + input.gateways > 1,
    },
    "RedundancyReduced/warning": {
      expression: `${copies(nodeMetrics.redundancyCopies)} < ${copies(nodeMetrics.redundancyWanted)}`,
      for: "10m",
      summary: "Cluster {{ $labels.cluster }} has too few copies of its {{ $labels.component }}",
      description:
        "There are {{ $value }} copies of the {{ $labels.component }} of {{ $labels.cluster }}, fewer than are wanted.",
      // A single node has one copy by design.
      when: features.includes("redundancy") && input.members > 1,
    },
    "FaultToleranceOff/info": {
      expression: `min by (cluster, feature) (${node(nodeMetrics.faultToleranceEnabled, { feature: { matches: features.join("|") } })}) == 0`,
      for: "4h",
      summary: "Fault tolerance of {{ $labels.cluster }} is still off ({{ $labels.feature }})",
      description:
        "{{ $labels.feature }} of {{ $labels.cluster }} has been off on a node for more than four hours, and the spec has it on.",
      when: features.length > 0,
    },
  } satisfies AlertDefinitions;
}

/** Alerts for circuit breakers and failed self-healing. */
export function faultAlerts({ node, recorded, metrics, input }: RuleContext) {
  const { healingSuccess } = input.thresholds;
  // A target is a transport and a node: `api/orders-2`. An open breaker is expected if that node is down.
  const open = `max by (cluster, instance, target) (${node(metrics.node.breakerOpen)}) == 1`;
  const down = `${node(metrics.exporter.up)} == 0`;
  return {
    "BreakerOpen/warning": {
      expression: `label_replace(${open}, "node_id", "$1", "target", ".*/(.+)") unless on (cluster, node_id) label_replace(${down}, "node_id", "$1", "instance", "(.+)")`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "Node {{ $labels.instance }} no longer calls {{ $labels.target }}",
      description:
        "The circuit breaker of node {{ $labels.instance }} has kept requests away from {{ $labels.target }} for more than two minutes.",
    },
    "FaultToleranceFailure/critical": {
      expression: `${recorded(records.healingSuccess)} < ${decimal(healingSuccess)}`,
      for: "10m",
      summary: "Cluster {{ $labels.cluster }} does not heal itself",
      description: `{{ $value | humanizePercentage }} of the attempts of the last hour to heal a part of {{ $labels.cluster }} succeeded (at least ${percent(healingSuccess)} should).`,
    },
  } satisfies AlertDefinitions;
}
