/** The dashboard of the `inference` workload: requests, latency and model servers. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../../definition.ts";
import { gauge, stat, table, timeSeries } from "../../kit/panel-kinds.ts";
import { maxBy, maximum, mean, orZero, percentiles, quantile, quantileBy, rate, sum, sumBy } from "../../kit/query.ts";
import { serverErrorStatus } from "../../kit/requests.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds } from "../../kit/thresholds.ts";
import { rejectionRow } from "./rejections.ts";
import { replicasRow, serversRow } from "./model-servers.ts";

/** The alert thresholds from alerts/workloads/inference/requests.ts. */
const maxErrorRatio = 0.05;
const maxQueueUsage = 0.8;

/** The p99 latency that the gateway itself may add. */
const maxOverheadSeconds = 0.025;

export function inferenceDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "inference",
    title: "Inference",
    description: "Inference traffic, latency, token throughput and model server health.",
    rows: [
      stateRow(context),
      requestRow(context),
      latencyRow(context),
      tokenRow(context),
      serversRow(context),
      replicasRow(context),
      rejectionRow(context),
    ],
  };
}

function stateRow({ metrics: { inference }, select: { nodes }, alerts: { thresholds } }: DashboardContext): Row {
  const all = sum(rate(nodes(inference.requests)));
  const failures = sum(rate(nodes(inference.requests, { code: serverErrorStatus })));
  const queue = `${maximum(nodes(inference.queued), "instance")} / ${maximum(nodes(inference.queueLimit), "instance")}`;
  return {
    title: "Status",
    panels: [
      stat("Healthy model servers", {
        description: "Healthy model servers, and all model servers known to the nodes.",
        queries: [
          { expression: sum(maximum(nodes(inference.backendHealthy), "backend")), legend: "healthy" },
          { expression: `count(${maximum(nodes(inference.backendHealthy), "backend")})`, legend: "total" },
        ],
        thresholds: badBelow(1),
        alerts: ["InferenceAllBackendsDown", "InferenceBackendDown"],
      }),
      stat("Requests", {
        description: "Completed inference requests per second.",
        unit: units.requestsPerSecond,
        trend: true,
        queries: [{ expression: all, legend: "requests" }],
        thresholds: neutral(),
      }),
      stat("Error rate", {
        description: "Percentage of inference requests that failed with a 5xx status.",
        unit: units.share,
        decimals: 2,
        trend: true,
        queries: [{ expression: `${orZero(failures, all)} / ${all}`, legend: "failed" }],
        thresholds: badAbove(maxErrorRatio, maxErrorRatio / 5),
        alerts: ["InferenceErrors", "AvailabilityBudgetBurn"],
      }),
      stat("First token (p95)", {
        description: "Time to first token, including queue time.",
        unit: units.seconds,
        trend: true,
        queries: [{ expression: quantile(0.95, inference.firstTokenSeconds, nodes), legend: "p95" }],
        thresholds: badFrom(toSeconds(thresholds.requestLatency)),
        alerts: ["InferenceFirstTokenSlow"],
      }),
      stat("Output tokens", {
        description: "Tokens generated per second.",
        unit: units.perSecond,
        trend: true,
        queries: [{ expression: sum(rate(nodes(inference.outputTokens))), legend: "tokens" }],
        thresholds: neutral("green"),
      }),
      gauge("Queue usage", {
        description:
          "The fullest node's queue as a percentage of inference.queue.max_length. At 100%, requests get a 503.",
        queries: [{ expression: maximum(queue), legend: "queue" }],
        thresholds: badAbove(maxQueueUsage, maxQueueUsage / 2),
        alerts: ["InferenceQueueFilling"],
      }),
    ],
  };
}

function requestRow({ metrics: { inference }, select: { nodes } }: DashboardContext): Row {
  const by = (label: string): string => sum(rate(nodes(inference.requests)), label);
  return {
    title: "Requests",
    panels: [
      timeSeries("Requests by model", {
        description: "Requests per second. Models that the cluster does not have are shown as (unknown).",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: [{ expression: by("model"), legend: "{{model}}" }],
      }),
      timeSeries("Requests by status", {
        description:
          "200: success. 404: unknown model. 499: client disconnected. 503: no capacity. 502, 504: model server failure.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: [{ expression: by("code"), legend: "{{code}}" }],
        alerts: ["InferenceErrors"],
      }),
      timeSeries("Requests by serving node", {
        description: "Requests per second served by each node's model servers, regardless of which node received them.",
        unit: units.requestsPerSecond,
        queries: [sumBy(rate(nodes(inference.requests, { node: "!=" })), "node")],
      }),
      table("Models", {
        description: "The busiest models, with request rate, time to first token and 5xx error rate.",
        width: 16,
        labels: [{ name: "model", title: "Model" }],
        columns: [
          {
            title: "Requests",
            expression: `topk(15, ${by("model")})`,
            unit: units.requestsPerSecond,
            decimals: 2,
          },
          {
            title: "First token (p95)",
            expression: `${quantile(0.95, inference.firstTokenSeconds, nodes, "model")} >= 0`,
            unit: units.seconds,
          },
          {
            title: "Errors",
            expression: `${orZero(sum(rate(nodes(inference.requests, { code: serverErrorStatus })), "model"), by("model"))} / ${by("model")}`,
            unit: units.share,
            decimals: 2,
            thresholds: badAbove(maxErrorRatio, maxErrorRatio / 5),
          },
        ],
        sortBy: "Requests",
      }),
      timeSeries("Requests by operation", {
        description: "Generate, chat and embed requests per second, through both the Ollama and the OpenAI API.",
        unit: units.requestsPerSecond,
        queries: [{ expression: by("operation"), legend: "{{operation}}" }],
      }),
    ],
  };
}

function latencyRow({
  metrics: { inference },
  select: { nodes, selected },
  alerts: { thresholds },
}: DashboardContext): Row {
  return {
    title: "Latency",
    panels: [
      timeSeries("Time to first token (p95)", {
        description: "Time from the request to the first token, by model. The line marks the alert threshold.",
        unit: units.seconds,
        queries: [quantileBy(0.95, inference.firstTokenSeconds, nodes, "model")],
        thresholds: badFrom(toSeconds(thresholds.requestLatency)),
        alerts: ["InferenceFirstTokenSlow"],
      }),
      timeSeries("Inter-token latency (p95)", {
        description: "Time between consecutive tokens of a response, by model.",
        unit: units.seconds,
        queries: [quantileBy(0.95, inference.tokenSeconds, nodes, "model")],
      }),
      timeSeries("Request duration", {
        description: "Time from the request to the end of the response. It depends on the response length.",
        unit: units.seconds,
        queries: percentiles(inference.requestSeconds, nodes),
      }),
      timeSeries("Queue time (p95)", {
        description: "Time that requests waited for a model server, by priority.",
        unit: units.seconds,
        queries: [quantileBy(0.95, inference.queueSeconds, nodes, "priority")],
        alerts: ["InferenceQueueFilling"],
      }),
      timeSeries("Queued requests", {
        description: "Requests that are waiting for a model server, by the node that received them.",
        unit: units.count,
        queries: [maxBy(selected(inference.queued), "instance")],
        alerts: ["InferenceQueueFilling", "InferenceRequestsRefused"],
      }),
      timeSeries("Gateway overhead (p99)", {
        description:
          "Latency that a node adds before it forwards a request, excluding queue time. It is usually below 5 ms.",
        unit: units.seconds,
        queries: [quantileBy(0.99, inference.overheadSeconds, selected, "instance")],
        thresholds: badFrom(maxOverheadSeconds),
        alerts: ["InferenceOverheadHigh"],
      }),
    ],
  };
}

function tokenRow({ metrics: { inference }, select: { nodes } }: DashboardContext): Row {
  return {
    title: "Tokens",
    panels: [
      timeSeries("Output tokens", {
        description: "Tokens generated per second, as reported by the model servers.",
        unit: units.perSecond,
        stacked: true,
        queries: [sumBy(rate(nodes(inference.outputTokens)), "model")],
      }),
      timeSeries("Input tokens", {
        description: "Prompt tokens per second, as reported by the model servers.",
        unit: units.perSecond,
        stacked: true,
        queries: [sumBy(rate(nodes(inference.inputTokens)), "model")],
      }),
      timeSeries("Mean inter-token latency", {
        description: "Time between consecutive tokens of a response, across all models.",
        unit: units.seconds,
        queries: [{ expression: mean(inference.tokenSeconds, nodes), legend: "mean" }],
      }),
    ],
  };
}
