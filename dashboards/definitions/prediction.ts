/** The row of the `fault-tolerance` dashboard for fault predictions and suspected nodes. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { timeSeries } from "../kit/panel-kinds.ts";
import { increase, maximum, orZero, sum } from "../kit/query.ts";
import { badAbove, badFrom } from "../kit/thresholds.ts";

const detectionOff = "predictive detection is switched off";

/** The default confidence threshold of a spec, and the suspicion level at which the alert fires. */
const [defaultConfidence, phiThreshold] = [0.8, 8];

export function predictionRow({ metrics: { node }, select: { nodes, chosen } }: DashboardContext): Row {
  return {
    title: "Foresight",
    panels: [
      timeSeries("Confidence by signal", {
        description: "How sure the surest node is that a signal is in trouble or will be.",
        unit: units.share,
        width: 12,
        queries: [{ expression: maximum(chosen(node.predictionConfidence), "signal"), legend: "{{signal}}" }],
        minimum: 0,
        maximum: 1,
        thresholds: badAbove(defaultConfidence),
        mayBeEmpty: detectionOff,
        alerts: ["TroublePredicted"],
      }),
      timeSeries("Suspicion by node", {
        description:
          "Highest suspicion (phi) of another node that this one is gone: 8 is wrong once in a hundred million.",
        width: 12,
        queries: [{ expression: maximum(nodes(node.suspicion), "peer"), legend: "{{peer}}" }],
        minimum: 0,
        thresholds: badFrom(phiThreshold),
        mayBeEmpty: "there is one node alone",
        alerts: ["NodeSuspected"],
      }),
      timeSeries("Predictions within an hour", {
        description: "By signal and detector: an unusual value, a trend, or a pattern.",
        unit: units.count,
        queries: [
          {
            expression: sum(increase(nodes(node.predictions), "1h"), "signal", "detector"),
            legend: "{{signal}} {{detector}}",
          },
        ],
        minimum: 0,
        mayBeEmpty: "nothing was predicted",
      }),
      timeSeries("What became of predictions", {
        description: "Within a day: confirmed, false alarms, and trouble that nobody had predicted.",
        unit: units.count,
        queries: ["confirmed", "false-alarm", "missed"].map((outcome) => ({
          expression: orZero(
            sum(increase(nodes(node.predictionOutcomes, { outcome: `=${outcome}` }), "1d")),
            maximum(nodes(node.faultToleranceEnabled)),
          ),
          legend: outcome,
        })),
        minimum: 0,
        alerts: ["PredictionsUnreliable"],
      }),
      timeSeries("Accuracy by node", {
        description: "Share of the predictions judged in the performance tracking window that came true.",
        unit: units.share,
        queries: [{ expression: maximum(chosen(node.predictionAccuracy), "instance"), legend: "{{instance}}" }],
        minimum: 0,
        maximum: 1,
        mayBeEmpty: "no prediction was judged",
      }),
    ],
  };
}
