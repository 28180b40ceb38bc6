/** Alerts for inference requests. */
import { decimal, percent, toPromDuration, seconds } from "../../promql.ts";
import { serverErrorStatus } from "../../requests.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

const maxQueueUsage = 0.8;
/** Thresholds for the fraction of requests rejected because model servers are busy or missing. */
const rejectedWarning = 0.01;
const rejectedCritical = 0.1;
/** Per operation. */
const maxErrorRatio = 0.05;
/** Fraction of a node's response streams that may be aborted. */
const maxAbortedRatio = 0.01;
/** The p99 latency that the gateway itself may add. */
const maxOverheadSeconds = 0.025;

/** Rejection reasons caused by the cluster. The others are caused by the request or its sender. */
const capacityReasons = "queue-full|queue-timeout|no-backend";

export function inferenceAlerts({ node, metrics, input, window }: RuleContext) {
  const { requests, refused, queued, queueLimit, firstTokenSeconds, overheadSeconds, cutStreams, retriesDenied } =
    metrics.inference;
  const { requestLatency } = input.thresholds;
  const perSecond = (selector: string, by: string) => `sum by (${by}) (rate(${selector}))`;
  const range = window("5m");
  const rejectedRatio = `${perSecond(node(refused, { reason: { matches: capacityReasons } }, range), "cluster")} / ${perSecond(node(requests, {}, range), "cluster")}`;
  const rejection = {
    summary: "Cluster {{ $labels.cluster }} refuses requests to models",
    description:
      "{{ $value | humanizePercentage }} of the requests to models of {{ $labels.cluster }} are refused: no model server had room for them.",
  };
  // Sets `instance` to the node that served the request, so that NodeDown inhibits the alert for its aborted streams.
  const byWorker = (metric: string) =>
    `sum by (cluster, instance) (label_replace(rate(${node(metric, { node: { not: "" } }, window("10m"))}), "instance", "$1", "node", "(.+)"))`;
  return {
    "InferenceQueueFilling/warning": {
      expression: `${node(queued)} / ${node(queueLimit)} > ${maxQueueUsage}`,
      for: "2m",
      summary: "The queue of {{ $labels.instance }} is filling up",
      description:
        "{{ $value | humanizePercentage }} of the requests that may wait on node {{ $labels.instance }} for a model server are waiting.",
    },
    "InferenceRequestsRefused/warning": {
      ...rejection,
      expression: `${rejectedRatio} > ${rejectedWarning}`,
      for: "5m",
      keepFiringFor: "5m",
    },
    "InferenceRequestsRefused/critical": {
      ...rejection,
      expression: `${rejectedRatio} > ${rejectedCritical}`,
      for: "2m",
      keepFiringFor: "5m",
    },
    "InferenceErrors/warning": {
      expression: `${perSecond(node(requests, { code: serverErrorStatus }, range), "cluster, operation")} / ${perSecond(node(requests, {}, range), "cluster, operation")} > ${maxErrorRatio}`,
      for: "5m",
      keepFiringFor: "5m",
      summary: "Requests to models of {{ $labels.cluster }} fail ({{ $labels.operation }})",
      description: `{{ $value | humanizePercentage }} of the requests "{{ $labels.operation }}" are answered with 5xx (limit ${percent(maxErrorRatio)}).`,
    },
    // Uses time to first token, because the total latency depends on the response length.
    "InferenceFirstTokenSlow/warning": {
      expression: `histogram_quantile(0.95, sum by (cluster, model, le) (rate(${node(`${firstTokenSeconds}_bucket`, {}, range)}))) > ${seconds(requestLatency)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "Model {{ $labels.model }} of {{ $labels.cluster }} is slow to begin",
      description: `1 of 20 answers of {{ $labels.model }} takes longer than {{ $value | humanizeDuration }} to begin (limit ${toPromDuration(requestLatency)}).`,
    },
    "InferenceStreamsCut/warning": {
      expression: `${byWorker(cutStreams)} / ${byWorker(requests)} > ${maxAbortedRatio}`,
      for: "5m",
      keepFiringFor: "10m",
      summary: "Answers from {{ $labels.instance }} break off",
      description:
        "{{ $value | humanizePercentage }} of the answers that the model servers of node {{ $labels.instance }} began were not brought to their end.",
    },
    "InferenceRetryBudgetSpent/warning": {
      expression: `sum by (cluster) (rate(${node(retriesDenied, {}, range)})) > 0`,
      for: "5m",
      summary: "Cluster {{ $labels.cluster }} has more failures than it may try again",
      description:
        "{{ $value | humanize }} requests a second fail in {{ $labels.cluster }} without a further try: the budget for retries is used up.",
    },
    "InferenceOverheadHigh/warning": {
      expression: `histogram_quantile(0.99, sum by (cluster, instance, le) (rate(${node(`${overheadSeconds}_bucket`, {}, range)}))) > ${decimal(maxOverheadSeconds)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "Node {{ $labels.instance }} holds requests to models up",
      description: `1 of 100 requests waits {{ $value | humanizeDuration }} in node {{ $labels.instance }} itself, the queue apart (limit ${decimal(maxOverheadSeconds * 1000)}ms).`,
    },
  } satisfies AlertDefinitions;
}
