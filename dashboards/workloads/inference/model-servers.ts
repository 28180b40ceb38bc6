/** The rows of the `inference` dashboard for model servers and model replicas. */
import { units, type DashboardContext, type Row } from "../../definition.ts";
import { maximum, orZero, rate, sum } from "../../kit/query.ts";
import { badFrom, yesOrNo } from "../../kit/thresholds.ts";

export function serversRow({ metrics: { inference }, select: { nodes, chosen } }: DashboardContext): Row {
  const healthy = maximum(nodes(inference.backendHealthy), "backend");
  const drained = orZero(`${maximum(nodes(inference.backendDraining), "backend")} * ${healthy}`, healthy);
  return {
    title: "Model servers",
    panels: [
      {
        kind: "states",
        title: "Health of model servers",
        description: "As the nodes see them. Drained: it is well, and gets no requests because somebody wants it so.",
        unit: units.number,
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
      },
      {
        kind: "states",
        title: "Breakers",
        description: "The worst that any of the chosen nodes makes of a model server.",
        unit: units.number,
        queries: [{ expression: maximum(chosen(inference.breakerOpen), "backend"), legend: "{{backend}}" }],
        meanings: {
          ...yesOrNo({ text: "closed", color: "green" }, { text: "open", color: "red" }),
          "0.5": { text: "probing", color: "orange" },
        },
        alerts: ["InferenceBreakerOpen", "InferenceBreakerFlapping"],
      },
      {
        kind: "time-series",
        title: "Requests in flight",
        description: "Requests that a model server works on, of all nodes together.",
        unit: units.count,
        stacked: true,
        queries: [{ expression: sum(nodes(inference.inFlight), "backend"), legend: "{{backend}}" }],
      },
      {
        kind: "bars",
        title: "Models loaded",
        description: "Models in the memory of each model server.",
        unit: units.count,
        minimum: 0,
        mayBeEmpty: "no model is loaded",
        queries: [
          {
            expression: sum(maximum(nodes(inference.modelLoaded), "backend", "model"), "backend"),
            legend: "{{backend}}",
          },
        ],
      },
      {
        kind: "time-series",
        title: "Restarts of model servers",
        description: "Restarts per second of the model server that a node runs itself.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(chosen(inference.modelServerRestarts)), "instance"), legend: "{{instance}}" }],
        alerts: ["ModelServerRestarting"],
      },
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
      {
        kind: "table",
        title: "Copies",
        description: "Model servers that have a model, those that should, and those that have it loaded.",
        width: 8,
        labels: [{ name: "model", title: "Model" }],
        columns: [
          { title: "Copies", expression: copies, unit: units.number },
          { title: "Wanted", expression: wanted, unit: units.number },
          {
            title: "Missing",
            expression: `clamp_min(${wanted} - ${copies}, 0)`,
            unit: units.number,
            thresholds: badFrom(1),
          },
          {
            title: "Loaded",
            expression: `(${sum(maximum(nodes(inference.modelLoaded), "backend", "model"), "model")} or 0 * ${copies})`,
            unit: units.number,
          },
        ],
        sortBy: "Missing",
        alerts: ["InferenceModelWithoutCopy", "InferenceModelCopiesMissing"],
      },
      {
        kind: "time-series",
        title: "Loads of models",
        description: "Loads per second, by model. A model that is loaded all the time is pushed out all the time.",
        unit: units.perSecond,
        mayBeEmpty: "no model was loaded",
        queries: [{ expression: sum(rate(nodes(inference.modelLoads)), "model"), legend: "{{model}}" }],
        alerts: ["InferenceModelThrashing"],
      },
      {
        kind: "time-series",
        title: "Copies fetched",
        description: "Copies of models per second that nodes fetched from each other or from a registry.",
        unit: units.perSecond,
        queries: [
          { expression: transfers("done"), legend: "done" },
          { expression: transfers("failed"), legend: "failed" },
        ],
        alerts: ["ModelTransferFailing"],
      },
      {
        kind: "time-series",
        title: "Bytes fetched",
        description: "Bytes of models per second that a node fetched from other nodes.",
        unit: units.bytesPerSecond,
        queries: [{ expression: sum(rate(chosen(inference.transferBytes)), "instance"), legend: "{{instance}}" }],
      },
    ],
  };
}
