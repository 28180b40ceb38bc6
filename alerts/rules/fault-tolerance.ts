/** Alerts for fault predictions, and for self-healing that is blocked by its limits. */
import type { RuleContext } from "../input.ts";
import { decimal, percent } from "../promql.ts";
import { records } from "../recordings.ts";
import type { AlertDefinitions } from "../rule.ts";

/** Minimum fraction of a day's predictions that must come true, and the minimum sample size. */
const accuracy = { atLeast: 0.5, minSamples: 10 } as const;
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
      summary: "Node {{ $labels.instance }} predicts a problem with {{ $labels.signal }}",
      description:
        "For 10 minutes, node {{ $labels.instance }} has predicted that {{ $labels.signal }} is abnormal or soon will be (confidence {{ $value | humanizePercentage }}).",
      when: features.includes("predictive_detection"),
    },
    "PredictionsUnreliable/info": {
      expression: `${outcomes("confirmed")} / on (cluster) (${outcomes("confirmed|false-alarm")} >= ${accuracy.minSamples}) < ${accuracy.atLeast}`,
      for: "1h",
      summary: "Fault predictions of {{ $labels.cluster }} are often wrong",
      description:
        "Only {{ $value | humanizePercentage }} of the fault predictions of {{ $labels.cluster }} were confirmed in the last day.",
      when: features.includes("predictive_detection"),
    },
    "HealingRefused/warning": {
      expression: `sum by (cluster, reason) (increase(${node(nodeMetrics.healingRefused, { reason: { matches: "budget|quorum|attempts" } }, window("10m"))})) > 0`,
      for: "30m",
      summary: "Self-healing of {{ $labels.cluster }} is blocked ({{ $labels.reason }})",
      description:
        "A safety limit ({{ $labels.reason }}) has blocked a self-healing action in {{ $labels.cluster }} for 30 minutes.",
    },
    "HealingRepeating/warning": {
      expression: `sum by (cluster, instance, target) (${nodeIncrease(nodeMetrics.healingAttempts, {}, window("1h"))}) >= ${repeatedHealingAttempts}`,
      keepFiringFor: "10m",
      summary: "Node {{ $labels.instance }} is repeatedly healing {{ $labels.target }}",
      description:
        'Node {{ $labels.instance }} tried to heal {{ $labels.target }} {{ $value | printf "%.0f" }} times in the last hour. The root cause persists.',
    },
    "NodeSuspected/warning": {
      expression: `max by (cluster, peer) (${node(nodeMetrics.suspicion)}) > ${phiThreshold} unless on (cluster, peer) ${down}`,
      for: "2m",
      summary: "Node {{ $labels.peer }} of {{ $labels.cluster }} is suspected to have failed",
      description:
        'Another node has stopped receiving heartbeats from {{ $labels.peer }} (phi {{ $value | printf "%.1f" }}), although Prometheus can scrape it.',
      when: input.members + input.gateways > 1,
    },
    "RedundancyReduced/warning": {
      expression: `${copies(nodeMetrics.redundancyCopies)} < ${copies(nodeMetrics.redundancyWanted)}`,
      for: "10m",
      summary: "Redundancy of {{ $labels.component }} in {{ $labels.cluster }} is reduced",
      description:
        "The number of replicas of {{ $labels.component }} in {{ $labels.cluster }} is {{ $value }}, which is below the desired number.",
      // A single node has one copy by design.
      when: features.includes("redundancy") && input.members > 1,
    },
    "FaultToleranceOff/info": {
      expression: `min by (cluster, feature) (${node(nodeMetrics.faultToleranceEnabled, { feature: { matches: features.join("|") } })}) == 0`,
      for: "4h",
      summary: "A fault tolerance feature of {{ $labels.cluster }} is still disabled ({{ $labels.feature }})",
      description:
        "The spec of {{ $labels.cluster }} enables {{ $labels.feature }}, but it has been disabled on a node for more than four hours.",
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
      summary: "The circuit breaker from {{ $labels.instance }} to {{ $labels.target }} is open",
      description:
        "The circuit breaker of node {{ $labels.instance }} has blocked requests to {{ $labels.target }} for more than two minutes.",
    },
    "FaultToleranceFailure/critical": {
      expression: `${recorded(records.healingSuccess)} < ${decimal(healingSuccess)}`,
      for: "10m",
      summary: "Self-healing of {{ $labels.cluster }} is failing",
      description: `Only {{ $value | humanizePercentage }} of the self-healing attempts in {{ $labels.cluster }} succeeded in the last hour (threshold ${percent(healingSuccess)}).`,
    },
  } satisfies AlertDefinitions;
}
