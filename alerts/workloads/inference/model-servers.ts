/** Alerts for model servers and model replicas. */
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

/** Breaker state changes in 15 minutes: more than one cycle of open, half-open and closed. */
const breakerFlapThreshold = 6;
/** Restarts of a model server in 30 minutes. */
const restartThreshold = 3;
/** This many loads of one model on one node in 15 minutes indicate that models evict each other from memory. */
const thrashingThreshold = 12;
/** Failed model transfers in 30 minutes. */
const failedTransfers = 3;

export function modelServerAlerts({ node, nodeIncrease, metrics, window }: RuleContext) {
  const names = metrics.inference;
  const healthy = node(names.backendHealthy);
  const maxBy = (metric: string, by: string) => `max by (cluster, ${by}) (${node(metric)})`;
  // A backend is `<node>/<name>`. Setting `instance` to its node lets NodeDown inhibit the alert.
  const withNodeInstance = (vector: string) => `label_replace(${vector}, "instance", "$1", "backend", "(.+)/.*")`;
  const missing = `${maxBy(names.modelCopiesWanted, "model")} - ${maxBy(names.modelCopies, "model")}`;
  return {
    "InferenceBackendDown/warning": {
      expression: withNodeInstance(`max by (cluster, backend) (${healthy}) == 0`),
      for: "2m",
      summary: "Model server {{ $labels.backend }} does not answer",
      description:
        "Model server {{ $labels.backend }} of {{ $labels.cluster }} has not been healthy for more than two minutes.",
    },
    "InferenceAllBackendsDown/critical": {
      // Also fires if no node reports any model server.
      expression: `max by (cluster) (${node(metrics.exporter.up)}) == 1 unless on (cluster) (${healthy} == 1 unless on (cluster, instance, backend) ${node(names.backendDraining)} == 1)`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} has no model server",
      description:
        "No model server of {{ $labels.cluster }} takes requests: each is down or drained. Every request to a model fails.",
    },
    "InferenceDrainForgotten/info": {
      expression: withNodeInstance(`max by (cluster, backend) (${node(names.backendDraining)}) == 1`),
      for: "4h",
      summary: "Model server {{ $labels.backend }} is still drained",
      description: "Model server {{ $labels.backend }} has had no requests for more than four hours: it is drained.",
    },
    "InferenceBreakerOpen/warning": {
      // A model server that is down has its own alert.
      expression: `max by (cluster, instance, backend) (${node(names.breakerOpen)}) > 0 and on (cluster, backend) max by (cluster, backend) (${healthy}) == 1`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "Node {{ $labels.instance }} leaves model server {{ $labels.backend }} out",
      description:
        "Model server {{ $labels.backend }} is well, but the breaker of node {{ $labels.instance }} has kept requests away from it for more than two minutes.",
    },
    "InferenceBreakerFlapping/warning": {
      expression: `max by (cluster, instance, backend) (changes(${node(names.breakerOpen, {}, window("15m"))})) >= ${breakerFlapThreshold}`,
      keepFiringFor: "15m",
      summary: "Model server {{ $labels.backend }} comes and goes",
      description: `The breaker of node {{ $labels.instance }} for model server {{ $labels.backend }} has changed {{ $value }} times within ${window("15m")}.`,
    },
    "InferenceModelWithoutCopy/critical": {
      expression: `${maxBy(names.modelCopiesWanted, "model")} > 0 unless on (cluster, model) ${maxBy(names.modelCopies, "model")} > 0`,
      for: "2m",
      summary: "No model server of {{ $labels.cluster }} has {{ $labels.model }}",
      description:
        "Model {{ $labels.model }} is wanted on {{ $value }} model servers of {{ $labels.cluster }}, and none that is there has it: every request for it fails.",
    },
    "InferenceModelCopiesMissing/warning": {
      expression: `${missing} > 0 and on (cluster, model) ${maxBy(names.modelCopies, "model")} > 0`,
      for: "30m",
      summary: "Model {{ $labels.model }} of {{ $labels.cluster }} lacks copies",
      description: "Model {{ $labels.model }} is on {{ $value }} model servers fewer than it should be.",
    },
    "InferenceModelThrashing/warning": {
      expression: `sum by (cluster, instance, model) (${nodeIncrease(names.modelLoads, {}, window("15m"))}) >= ${thrashingThreshold}`,
      for: "5m",
      keepFiringFor: "15m",
      summary: "Node {{ $labels.instance }} loads {{ $labels.model }} again and again",
      description: `Model {{ $labels.model }} was loaded {{ $value | humanize }} times within ${window("15m")} on node {{ $labels.instance }}: models push each other out of memory.`,
    },
    "ModelServerRestarting/warning": {
      expression: `round(increase(${node(names.modelServerRestarts, {}, window("30m"))})) >= ${restartThreshold}`,
      keepFiringFor: "15m",
      summary: "The model server of {{ $labels.instance }} keeps restarting",
      description: `Node {{ $labels.instance }} has started its model server {{ $value }} times within ${window("30m")}.`,
    },
    "ModelTransferFailing/warning": {
      expression: `sum by (cluster, instance, way) (${nodeIncrease(names.transfers, { outcome: "failed" }, window("30m"))}) >= ${failedTransfers}`,
      keepFiringFor: "15m",
      summary: "Node {{ $labels.instance }} can't fetch models",
      description: `Node {{ $labels.instance }} failed {{ $value | humanize }} times within ${window("30m")} to fetch a copy of a model ({{ $labels.way }}).`,
    },
  } satisfies AlertDefinitions;
}
