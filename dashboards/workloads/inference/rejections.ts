/** The row of the `inference` dashboard for rejected, retried and aborted requests. */
import { units, type DashboardContext, type Row } from "../../definition.ts";
import { timeSeries } from "../../kit/panel-kinds.ts";
import { counterBreakdown, orZero, rate, sum } from "../../kit/query.ts";
import { badAbove, badFrom } from "../../kit/thresholds.ts";

/** The alert thresholds from alerts/workloads/inference/requests.ts. */
const maxRejectedRatio = 0.01;
const maxAbortedRatio = 0.01;

export function rejectionRow({ metrics: { inference }, select: { nodes } }: DashboardContext): Row {
  const all = sum(rate(nodes(inference.requests)));
  const ratesBy = counterBreakdown(nodes, all);
  const ratio = (part: string): string => `${orZero(sum(rate(part)), all)} / ${all}`;
  return {
    title: "Rejections and retries",
    panels: [
      timeSeries("Rejected: capacity", {
        description:
          "Requests per second rejected because the queue was full, the wait timed out, or no model server was available.",
        unit: units.perSecond,
        queries: ratesBy(inference.refused, "reason", ["queue-full", "queue-timeout", "no-backend"]),
        alerts: ["InferenceRequestsRefused"],
      }),
      timeSeries("Rejected: client errors", {
        description: "Requests per second rejected because they were invalid or exceeded the client's limits.",
        unit: units.perSecond,
        queries: ratesBy(inference.refused, "reason", [
          "unknown-model",
          "quota",
          "not-allowed",
          "too-large",
          "invalid",
        ]),
      }),
      timeSeries("Rejection rate", {
        description: "Percentage of requests rejected because no model server had capacity.",
        unit: units.share,
        decimals: 2,
        queries: [
          {
            expression: ratio(nodes(inference.refused, { reason: "=~queue-full|queue-timeout|no-backend" })),
            legend: "rejected",
          },
        ],
        thresholds: badAbove(maxRejectedRatio * 10, maxRejectedRatio),
        alerts: ["InferenceRequestsRefused"],
      }),
      timeSeries("Retries", {
        description:
          "Requests per second retried on another model server. Retries are denied if the retry budget is exhausted.",
        unit: units.perSecond,
        queries: [
          ...ratesBy(inference.retries, "reason", ["unreachable", "error-answer", "busy"]),
          { expression: orZero(sum(rate(nodes(inference.retriesDenied))), all), legend: "denied" },
        ],
        alerts: ["InferenceRetryBudgetSpent"],
      }),
      timeSeries("Aborted streams", {
        description: "Percentage of responses that a model server aborted mid-stream, by its node.",
        unit: units.share,
        decimals: 2,
        mayBeEmpty: "no stream was aborted",
        queries: [
          {
            expression: `${sum(rate(nodes(inference.cutStreams)), "node")} / ${sum(rate(nodes(inference.requests)), "node")}`,
            legend: "{{node}}",
          },
        ],
        thresholds: badFrom(maxAbortedRatio),
        alerts: ["InferenceStreamsCut"],
      }),
      timeSeries("Hedged embeddings", {
        description: "Hedged embedding requests per second, by which of the two requests finished first.",
        unit: units.perSecond,
        queries: ratesBy(inference.hedges, "won", ["first", "second"]),
      }),
    ],
  };
}
