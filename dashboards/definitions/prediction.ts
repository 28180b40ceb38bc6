/** The row of the `fault-tolerance` dashboard for fault predictions and suspected nodes. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { timeSeries } from "../kit/panel-kinds.ts";
import { counterBreakdown, increase, maxBy, maximum, sumBy } from "../kit/query.ts";
import { badAbove, badFrom } from "../kit/thresholds.ts";

const detectionOff = "predictive detection is disabled";

/** The default confidence threshold of a spec, and the suspicion level at which the alert fires. */
const defaultConfidence = 0.8;
const phiThreshold = 8;

export function predictionRow({ metrics: { node }, select: { nodes, selected } }: DashboardContext): Row {
  const dailyBy = counterBreakdown(nodes, maximum(nodes(node.faultToleranceEnabled)), "1d");
  return {
    title: "Fault prediction",
    panels: [
      timeSeries("Confidence by signal", {
        description: "The highest confidence of any node that a signal is abnormal or soon will be.",
        unit: units.share,
        width: 12,
        queries: [maxBy(selected(node.predictionConfidence), "signal")],
        minimum: 0,
        maximum: 1,
        thresholds: badAbove(defaultConfidence),
        mayBeEmpty: detectionOff,
        alerts: ["TroublePredicted"],
      }),
      timeSeries("Suspicion by node", {
        description:
          "The highest suspicion level (phi) that a peer has for each node. At 8, the chance of a false positive is 1 in 100 million.",
        width: 12,
        queries: [maxBy(nodes(node.suspicion), "peer")],
        minimum: 0,
        thresholds: badFrom(phiThreshold),
        mayBeEmpty: "the cluster has a single node",
        alerts: ["NodeSuspected"],
      }),
      timeSeries("Predictions (1h)", {
        description: "Predictions in the last hour, by signal and detector (anomaly, trend or pattern).",
        unit: units.count,
        queries: [sumBy(increase(nodes(node.predictions), "1h"), "signal", "detector")],
        minimum: 0,
        mayBeEmpty: "nothing was predicted",
      }),
      timeSeries("Prediction outcomes (1d)", {
        description: "Confirmed predictions, false alarms and missed faults in the last day.",
        unit: units.count,
        queries: dailyBy(node.predictionOutcomes, "outcome", ["confirmed", "false-alarm", "missed"]),
        minimum: 0,
        alerts: ["PredictionsUnreliable"],
      }),
      timeSeries("Accuracy by node", {
        description: "Percentage of predictions that were confirmed in the performance tracking window.",
        unit: units.share,
        queries: [maxBy(selected(node.predictionAccuracy), "instance")],
        minimum: 0,
        maximum: 1,
        mayBeEmpty: "no prediction has been evaluated",
      }),
    ],
  };
}
