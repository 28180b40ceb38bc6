/** The dashboard of the `inference` workload: requests, latency and model servers. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../../definition.ts";
import { gauge, stat, table, timeSeries } from "../../kit/panel-kinds.ts";
import { maximum, mean, orZero, percentiles, quantile, rate, sum } from "../../kit/query.ts";
import { badAbove, badBelow, badFrom, neutral, toSeconds } from "../../kit/thresholds.ts";
import { rejectionRow } from "./rejections.ts";
import { replicasRow, serversRow } from "./model-servers.ts";

/** The alert thresholds from alerts/workloads/inference/requests.ts. */
const [maxErrorRatio, maxQueueUsage] = [0.05, 0.8];

/** The p99 latency that the gateway itself may add. */
const maxOverheadSeconds = 0.025;

export function inferenceDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "inference",
    title: "Inference",
    description: "What is asked of models, how soon they answer, and which model servers do it.",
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
  const failures = sum(rate(nodes(inference.requests, { code: "=~5.." })));
  const queue = `${maximum(nodes(inference.queued), "instance")} / ${maximum(nodes(inference.queueLimit), "instance")}`;
  return {
    title: "State",
    panels: [
      stat("Model servers healthy", {
        description: "Model servers that answer, of those that the nodes know.",
        queries: [
          { expression: sum(maximum(nodes(inference.backendHealthy), "backend")), legend: "healthy" },
          { expression: `count(${maximum(nodes(inference.backendHealthy), "backend")})`, legend: "known" },
        ],
        thresholds: badBelow(1),
        alerts: ["InferenceAllBackendsDown", "InferenceBackendDown"],
      }),
      stat("Requests", {
        description: "Requests to models answered per second.",
        unit: units.requestsPerSecond,
        trend: true,
        queries: [{ expression: all, legend: "requests" }],
        thresholds: neutral(),
      }),
      stat("Failed", {
        description: "Share of the requests to models that were answered with 5xx.",
        unit: units.share,
        decimals: 2,
        trend: true,
        queries: [{ expression: `${orZero(failures, all)} / ${all}`, legend: "failed" }],
        thresholds: badAbove(maxErrorRatio, maxErrorRatio / 5),
        alerts: ["InferenceErrors", "AvailabilityBudgetBurn"],
      }),
      stat("First token (p95)", {
        description: "From a request to the first part of its answer, the queue included.",
        unit: units.seconds,
        trend: true,
        queries: [{ expression: quantile(0.95, inference.firstTokenSeconds, nodes), legend: "p95" }],
        thresholds: badFrom(toSeconds(thresholds.requestLatency)),
        alerts: ["InferenceFirstTokenSlow"],
      }),
      stat("Tokens written", {
        description: "Tokens per second that models wrote.",
        unit: units.perSecond,
        trend: true,
        queries: [{ expression: sum(rate(nodes(inference.outputTokens))), legend: "tokens" }],
        thresholds: neutral("green"),
      }),
      gauge("Queue", {
        description: "Used share of the fullest node's queue (inference.queue.max_length); at 100 % requests get 503.",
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
        description: "Requests per second. A model that the cluster hasn't got is (unknown).",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: [{ expression: by("model"), legend: "{{model}}" }],
      }),
      timeSeries("Requests by code", {
        description:
          "200: answered. 404: no such model. 499: the client left. 503: no room. 502, 504: a model server failed.",
        unit: units.requestsPerSecond,
        stacked: true,
        queries: [{ expression: by("code"), legend: "{{code}}" }],
        alerts: ["InferenceErrors"],
      }),
      timeSeries("Requests by working node", {
        description: "Requests per second that the model servers of a node worked on, whichever node took them.",
        unit: units.requestsPerSecond,
        queries: [{ expression: sum(rate(nodes(inference.requests, { node: "!=" })), "node"), legend: "{{node}}" }],
      }),
      table("Models", {
        description: "What is asked for most: requests per second, how soon answers begin, share of 5xx.",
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
            expression: `${orZero(sum(rate(nodes(inference.requests, { code: "=~5.." })), "model"), by("model"))} / ${by("model")}`,
            unit: units.share,
            decimals: 2,
            thresholds: badAbove(maxErrorRatio, maxErrorRatio / 5),
          },
        ],
        sortBy: "Requests",
      }),
      timeSeries("Requests by operation", {
        description: "Requests per second: generate, chat, embed, by either API.",
        unit: units.requestsPerSecond,
        queries: [{ expression: by("operation"), legend: "{{operation}}" }],
      }),
    ],
  };
}

function latencyRow({
  metrics: { inference },
  select: { nodes, chosen },
  alerts: { thresholds },
}: DashboardContext): Row {
  return {
    title: "Time",
    panels: [
      timeSeries("Time to first token (p95)", {
        description: "From a request to the first part of its answer, by model. The line is where the alert fires.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.95, inference.firstTokenSeconds, nodes, "model"), legend: "{{model}}" }],
        thresholds: badFrom(toSeconds(thresholds.requestLatency)),
        alerts: ["InferenceFirstTokenSlow"],
      }),
      timeSeries("Time for each token (p95)", {
        description: "Between two tokens of an answer after the first, by model.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.95, inference.tokenSeconds, nodes, "model"), legend: "{{model}}" }],
      }),
      timeSeries("Time of a whole answer", {
        description: "From a request to the end of its answer; long answers take long.",
        unit: units.seconds,
        queries: percentiles(inference.requestSeconds, nodes),
      }),
      timeSeries("Waiting in the queue (p95)", {
        description: "Time that requests waited for a model server, by priority.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.95, inference.queueSeconds, nodes, "priority"), legend: "{{priority}}" }],
        alerts: ["InferenceQueueFilling"],
      }),
      timeSeries("Waiting requests", {
        description: "Requests that wait for a model server, by the node that took them.",
        unit: units.count,
        queries: [{ expression: maximum(chosen(inference.queued), "instance"), legend: "{{instance}}" }],
        alerts: ["InferenceQueueFilling", "InferenceRequestsRefused"],
      }),
      timeSeries("Overhead of the gateway (p99)", {
        description: "Time that a node itself adds before a request goes out, the queue apart. Below 5 ms is usual.",
        unit: units.seconds,
        queries: [
          { expression: quantile(0.99, inference.overheadSeconds, chosen, "instance"), legend: "{{instance}}" },
        ],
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
      timeSeries("Tokens written", {
        description: "Tokens per second that models wrote, as model servers counted them.",
        unit: units.perSecond,
        stacked: true,
        queries: [{ expression: sum(rate(nodes(inference.outputTokens)), "model"), legend: "{{model}}" }],
      }),
      timeSeries("Tokens read", {
        description: "Tokens per second of prompts, as model servers counted them.",
        unit: units.perSecond,
        stacked: true,
        queries: [{ expression: sum(rate(nodes(inference.inputTokens)), "model"), legend: "{{model}}" }],
      }),
      timeSeries("Mean time for each token", {
        description: "Between two tokens of an answer after the first, all models together.",
        unit: units.seconds,
        queries: [{ expression: mean(inference.tokenSeconds, nodes), legend: "mean" }],
      }),
    ],
  };
}
