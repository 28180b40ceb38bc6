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
    summary: "Cluster {{ $labels.cluster }} is rejecting inference requests",
    description:
      "{{ $value | humanizePercentage }} of inference requests to {{ $labels.cluster }} are rejected because no model server has capacity.",
  };
  // Sets `instance` to the node that served the request, so that NodeDown inhibits the alert for its aborted streams.
  const byWorker = (metric: string) =>
    `sum by (cluster, instance) (label_replace(rate(${node(metric, { node: { not: "" } }, window("10m"))}), "instance", "$1", "node", "(.+)"))`;
  return {
    "InferenceQueueFilling/warning": {
      expression: `${node(queued)} / ${node(queueLimit)} > ${maxQueueUsage}`,
      for: "2m",
      summary: "The inference queue of {{ $labels.instance }} is filling up",
      description:
        "The queue of requests that wait for a model server on node {{ $labels.instance }} is {{ $value | humanizePercentage }} full.",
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
      summary: "Inference requests to {{ $labels.cluster }} are failing ({{ $labels.operation }})",
      description: `{{ $value | humanizePercentage }} of {{ $labels.operation }} requests fail with a 5xx status (threshold ${percent(maxErrorRatio)}).`,
    },
    // Uses time to first token, because the total latency depends on the response length.
    "InferenceFirstTokenSlow/warning": {
      expression: `histogram_quantile(0.95, sum by (cluster, model, le) (rate(${node(`${firstTokenSeconds}_bucket`, {}, range)}))) > ${seconds(requestLatency)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "Model {{ $labels.model }} of {{ $labels.cluster }} has a high time to first token",
      description: `The p95 time to first token of {{ $labels.model }} is {{ $value | humanizeDuration }} (threshold ${toPromDuration(requestLatency)}).`,
    },
    "InferenceStreamsCut/warning": {
      expression: `${byWorker(cutStreams)} / ${byWorker(requests)} > ${maxAbortedRatio}`,
      for: "5m",
      keepFiringFor: "10m",
      summary: "Response streams from {{ $labels.instance }} are being aborted",
      description:
        "{{ $value | humanizePercentage }} of responses from the model servers of node {{ $labels.instance }} were aborted mid-stream.",
    },
    "InferenceRetryBudgetSpent/warning": {
      expression: `sum by (cluster) (rate(${node(retriesDenied, {}, range)})) > 0`,
      for: "5m",
      summary: "Cluster {{ $labels.cluster }} has exhausted its retry budget",
      description:
        "{{ $value | humanize }} requests per second fail in {{ $labels.cluster }} without a retry, because the retry budget is exhausted.",
    },
    "InferenceOverheadHigh/warning": {
      expression: `histogram_quantile(0.99, sum by (cluster, instance, le) (rate(${node(`${overheadSeconds}_bucket`, {}, range)}))) > ${decimal(maxOverheadSeconds)}`,
      for: "10m",
      keepFiringFor: "5m",
      summary: "Node {{ $labels.instance }} is adding latency to inference requests",
      description: `The p99 gateway overhead on node {{ $labels.instance }} is {{ $value | humanizeDuration }}, excluding queue time (threshold ${decimal(maxOverheadSeconds * 1000)}ms).`,
    },
  } satisfies AlertDefinitions;
}
