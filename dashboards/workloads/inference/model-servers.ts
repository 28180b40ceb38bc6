/** The rows of the `inference` dashboard for model servers and model replicas. */
import { units, type DashboardContext, type Row } from "../../definition.ts";
import { bars, states, table, timeSeries } from "../../kit/panel-kinds.ts";
import { maximum, orZero, rate, sum } from "../../kit/query.ts";
import { badFrom, yesOrNo } from "../../kit/thresholds.ts";

export function serversRow({ metrics: { inference }, select: { nodes, chosen } }: DashboardContext): Row {
  const healthy = maximum(nodes(inference.backendHealthy), "backend");
  const drained = orZero(`${maximum(nodes(inference.backendDraining), "backend")} * ${healthy}`, healthy);
  return {
    title: "Model servers",
    panels: [
      states("Health of model servers", {
        description: "As the nodes see them. Drained: it is well, and gets no requests because somebody wants it so.",
        queries: [
          {
            expression: `${healthy} + ${drained}`,
            legend: "{{backend}}",
          },
        ],
        meanings: {
          "0": { text: "down", color: "red" },
          "1": { text: "healthy", color: "green" },
          "2": { text: "drained", color: "blue" },
        },
        alerts: ["InferenceBackendDown", "InferenceDrainForgotten"],
      }),
      states("Breakers", {
        description: "The worst that any of the chosen nodes makes of a model server.",
        queries: [{ expression: maximum(chosen(inference.breakerOpen), "backend"), legend: "{{backend}}" }],
        meanings: {
          ...yesOrNo({ text: "closed", color: "green" }, { text: "open", color: "red" }),
          "0.5": { text: "probing", color: "orange" },
        },
        alerts: ["InferenceBreakerOpen", "InferenceBreakerFlapping"],
      }),
      timeSeries("Requests in flight", {
        description: "Requests that a model server works on, of all nodes together.",
        unit: units.count,
        stacked: true,
        queries: [{ expression: sum(nodes(inference.inFlight), "backend"), legend: "{{backend}}" }],
      }),
      bars("Models loaded", {
        description: "Models in the memory of each model server.",
        unit: units.count,
        mayBeEmpty: "no model is loaded",
        queries: [
          {
            expression: sum(maximum(nodes(inference.modelLoaded), "backend", "model"), "backend"),
            legend: "{{backend}}",
          },
        ],
      }),
      timeSeries("Restarts of model servers", {
        description: "Restarts per second of the model server that a node runs itself.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(chosen(inference.modelServerRestarts)), "instance"), legend: "{{instance}}" }],
        alerts: ["ModelServerRestarting"],
      }),
    ],
  };
}

export function replicasRow({ metrics: { inference }, select: { nodes, chosen } }: DashboardContext): Row {
  const copies = maximum(nodes(inference.modelCopies), "model");
  const wanted = maximum(nodes(inference.modelCopiesWanted), "model");
  const transfers = (outcome: string): string =>
    orZero(sum(rate(nodes(inference.transfers, { outcome: `=${outcome}` }))), sum(nodes(inference.queueLimit)));
  return {
    title: "Models",
    panels: [
      table("Copies", {
        description: "Model servers that have a model, those that should, and those that have it loaded.",
        width: 8,
        labels: [{ name: "model", title: "Model" }],
        columns: [
          { title: "Copies", expression: copies },
          { title: "Wanted", expression: wanted },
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
      timeSeries("Loads of models", {
        description: "Loads per second, by model. A model that is loaded all the time is pushed out all the time.",
        unit: units.perSecond,
        mayBeEmpty: "no model was loaded",
        queries: [{ expression: sum(rate(nodes(inference.modelLoads)), "model"), legend: "{{model}}" }],
        alerts: ["InferenceModelThrashing"],
      }),
      timeSeries("Copies fetched", {
        description: "Copies of models per second that nodes fetched from each other or from a registry.",
        unit: units.perSecond,
        queries: [
          { expression: transfers("done"), legend: "done" },
          { expression: transfers("failed"), legend: "failed" },
        ],
        alerts: ["ModelTransferFailing"],
      }),
      timeSeries("Bytes fetched", {
        description: "Bytes of models per second that a node fetched from other nodes.",
        unit: units.bytesPerSecond,
        queries: [{ expression: sum(rate(chosen(inference.transferBytes)), "instance"), legend: "{{instance}}" }],
      }),
    ],
  };
}
