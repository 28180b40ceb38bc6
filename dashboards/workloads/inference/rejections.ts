/** The row of the `inference` dashboard for rejected, retried and aborted requests. */
import { units, type DashboardContext, type Row } from "../../definition.ts";
import { timeSeries } from "../../kit/panel-kinds.ts";
import { orZero, rate, sum } from "../../kit/query.ts";
import { badAbove, badFrom } from "../../kit/thresholds.ts";

/** The alert thresholds from alerts/workloads/inference/requests.ts. */
const [maxRejectedRatio, maxAbortedRatio] = [0.01, 0.01];

export function rejectionRow({ metrics: { inference }, select: { nodes } }: DashboardContext): Row {
  const all = sum(rate(nodes(inference.requests)));
  const byReason = (name: string, reasons: readonly string[], label = "reason") =>
    reasons.map((reason) => ({
      expression: orZero(sum(rate(nodes(name, { [label]: `=${reason}` }))), all),
      legend: reason,
    }));
  const ratio = (part: string): string => `${orZero(sum(rate(part)), all)} / ${all}`;
  return {
    title: "Trouble",
    panels: [
      timeSeries("Refused for lack of room", {
        description: "Per second: the queue was full, the wait too long, or no model server was there.",
        unit: units.perSecond,
        queries: byReason(inference.refused, ["queue-full", "queue-timeout", "no-backend"]),
        alerts: ["InferenceRequestsRefused"],
      }),
      timeSeries("Refused for what was asked", {
        description: "Per second: faults of requests, and limits of who sent them.",
        unit: units.perSecond,
        queries: byReason(inference.refused, ["unknown-model", "quota", "not-allowed", "too-large", "invalid"]),
      }),
      timeSeries("Refused share", {
        description: "Share of requests that no model server had room for.",
        unit: units.share,
        decimals: 2,
        queries: [
          {
            expression: ratio(nodes(inference.refused, { reason: "=~queue-full|queue-timeout|no-backend" })),
            legend: "refused",
          },
        ],
        thresholds: badAbove(maxRejectedRatio * 10, maxRejectedRatio),
        alerts: ["InferenceRequestsRefused"],
      }),
      timeSeries("Further tries", {
        description: "Requests per second sent to another model server; denied where the budget was used up.",
        unit: units.perSecond,
        queries: [
          ...byReason(inference.retries, ["unreachable", "error-answer", "busy"]),
          { expression: orZero(sum(rate(nodes(inference.retriesDenied))), all), legend: "denied" },
        ],
        alerts: ["InferenceRetryBudgetSpent"],
      }),
      timeSeries("Answers cut", {
        description: "Share of answers that a model server broke off after they had begun, by the node it belongs to.",
        unit: units.share,
        decimals: 2,
        mayBeEmpty: "no answer was cut",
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
        description: "Second requests for embeddings per second, by which of the two answered first.",
        unit: units.perSecond,
        queries: byReason(inference.hedges, ["first", "second"], "won"),
      }),
    ],
  };
}
