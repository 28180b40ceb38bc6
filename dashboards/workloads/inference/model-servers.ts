/** The rows of the `inference` dashboard for model servers and model replicas. */
import { units, type DashboardContext, type Row } from "../../definition.ts";
import { bars, states, table, timeSeries } from "../../kit/panel-kinds.ts";
import { counterBreakdown, maxBy, maximum, orZero, rate, sum, sumBy } from "../../kit/query.ts";
import { badFrom, yesOrNo } from "../../kit/thresholds.ts";

export function serversRow({ metrics: { inference }, select: { nodes, selected } }: DashboardContext): Row {
  const healthy = maximum(nodes(inference.backendHealthy), "backend");
  const drained = orZero(`${maximum(nodes(inference.backendDraining), "backend")} * ${healthy}`, healthy);
  return {
    title: "Model servers",
    panels: [
      states("Model server health", {
        description:
          "Health as seen by the nodes. A drained server is healthy, but an operator has taken it out of rotation.",
        queries: [
          {
            expression: `${healthy} + ${drained}`,
            legend: "{{backend}}",
          },
        ],
        mappings: {
          "0": { text: "down", color: "red" },
          "1": { text: "healthy", color: "green" },
          "2": { text: "drained", color: "blue" },
        },
        alerts: ["InferenceBackendDown", "InferenceDrainForgotten"],
      }),
      states("Circuit breakers", {
        description: "The worst circuit breaker state for each model server among the selected nodes.",
        queries: [maxBy(selected(inference.breakerOpen), "backend")],
        mappings: {
          ...yesOrNo({ text: "closed", color: "green" }, { text: "open", color: "red" }),
          "0.5": { text: "half-open", color: "orange" },
        },
        alerts: ["InferenceBreakerOpen", "InferenceBreakerFlapping"],
      }),
      timeSeries("Requests in flight", {
        description: "Requests that each model server is processing, summed over all nodes.",
        unit: units.count,
        stacked: true,
        queries: [sumBy(nodes(inference.inFlight), "backend")],
      }),
      bars("Models loaded", {
        description: "Models in the memory of each model server.",
        unit: units.count,
        mayBeEmpty: "no model is loaded",
        queries: [sumBy(maximum(nodes(inference.modelLoaded), "backend", "model"), "backend")],
      }),
      states("GPU expected", {
        description: "Whether each model server has used a GPU or has the option gpu. Other servers are not shown.",
        mayBeEmpty: "no model server has used a GPU",
        queries: [maxBy(nodes(inference.backendGpuExpected), "backend")],
        mappings: yesOrNo({ text: "no", color: "blue" }, { text: "yes", color: "green" }),
      }),
      timeSeries("Models on the CPU", {
        description:
          "Percentage of each loaded model that is not in GPU memory. It should be 0% on a server with a GPU, and is 100% on a server without one.",
        unit: units.share,
        mayBeEmpty: "no model is loaded",
        queries: [maxBy(nodes(inference.modelCpuRatio), "backend", "model")],
        alerts: ["InferenceCpuFallback"],
      }),
      timeSeries("Model server restarts", {
        description: "Restarts per second of the model server that each node manages.",
        unit: units.perSecond,
        queries: [sumBy(rate(selected(inference.modelServerRestarts)), "instance")],
        alerts: ["ModelServerRestarting"],
      }),
    ],
  };
}

export function replicasRow({ metrics: { inference }, select: { nodes, selected } }: DashboardContext): Row {
  const copies = maximum(nodes(inference.modelCopies), "model");
  const wanted = maximum(nodes(inference.modelCopiesWanted), "model");
  const ratesBy = counterBreakdown(nodes, sum(nodes(inference.queueLimit)));
  return {
    title: "Models",
    panels: [
      table("Replicas", {
        description:
          "For each model, the number of model servers that have it, should have it, lack it, and have it loaded.",
        width: 8,
        labels: [{ name: "model", title: "Model" }],
        columns: [
          { title: "Replicas", expression: copies },
          { title: "Desired", expression: wanted },
          {
            title: "Missing",
            expression: `clamp_min(${wanted} - ${copies}, 0)`,
            thresholds: badFrom(1),
          },
          {
            title: "Loaded",
            expression: `(${sum(maximum(nodes(inference.modelLoaded), "backend", "model"), "model")} or 0 * ${copies})`,
          },
        ],
        sortBy: "Missing",
        alerts: ["InferenceModelWithoutCopy", "InferenceModelCopiesMissing"],
      }),
      timeSeries("Model loads", {
        description:
          "Loads per second, by model. Constant loading means that the model keeps being evicted from memory.",
        unit: units.perSecond,
        mayBeEmpty: "no model was loaded",
        queries: [sumBy(rate(nodes(inference.modelLoads)), "model")],
        alerts: ["InferenceModelThrashing"],
      }),
      timeSeries("Model transfers", {
        description: "Models per second that nodes fetched from each other or from a registry.",
        unit: units.perSecond,
        queries: ratesBy(inference.transfers, "outcome", ["done", "failed"]),
        alerts: ["ModelTransferFailing"],
      }),
      timeSeries("Transfer throughput", {
        description: "Bytes per second of models that each node fetched from other nodes.",
        unit: units.bytesPerSecond,
        queries: [sumBy(rate(selected(inference.transferBytes)), "instance")],
      }),
    ],
  };
}
