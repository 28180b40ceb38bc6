/** Alerts for model servers and model replicas. */
import { localBackend } from "@quorumkit/schema/internal/workloads.ts";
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

export function modelServerAlerts({ input, node, nodeIncrease, metrics, window }: RuleContext) {
  const names = metrics.inference;
  const healthy = node(names.backendHealthy);
  const maxBy = (metric: string, by: string) => `max by (cluster, ${by}) (${node(metric)})`;
  // A backend is `<node>/<name>`. Setting `instance` to its node lets NodeDown inhibit the alert.
  const withNodeInstance = (vector: string) => `label_replace(${vector}, "instance", "$1", "backend", "(.+)/.*")`;
  const missing = `${maxBy(names.modelCopiesWanted, "model")} - ${maxBy(names.modelCopies, "model")}`;
  const gpuExpected = maxBy(names.backendGpuExpected, "backend");
  const onCpu = (backend: string) =>
    `max by (cluster, backend, model) (${node(names.modelCpuRatio, { backend: { matches: backend } })}) > 0`;
  const fallbacks = [
    `${onCpu(".+")} and on (cluster, backend) ${gpuExpected} == 1`,
    // The nodes do not know the spec, so they cannot tell if a deployed server has never used its GPU.
    ...(input.modelServerGpus === true
      ? [`${onCpu(`.+/${localBackend}`)} unless on (cluster, backend) ${gpuExpected} == 0`]
      : []),
  ];
  return {
    "InferenceBackendDown/warning": {
      expression: withNodeInstance(`max by (cluster, backend) (${healthy}) == 0`),
      for: "2m",
      summary: "Model server {{ $labels.backend }} is down",
      description:
        "Model server {{ $labels.backend }} of {{ $labels.cluster }} has been unhealthy for more than two minutes.",
    },
    "InferenceAllBackendsDown/critical": {
      // Also fires if no node reports any model server.
      expression: `max by (cluster) (${node(metrics.exporter.up)}) == 1 unless on (cluster) (${healthy} == 1 unless on (cluster, instance, backend) ${node(names.backendDraining)} == 1)`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} has no available model servers",
      description:
        "Every model server of {{ $labels.cluster }} is down or drained. All inference requests are failing.",
    },
    "InferenceDrainForgotten/info": {
      expression: withNodeInstance(`max by (cluster, backend) (${node(names.backendDraining)}) == 1`),
      for: "4h",
      summary: "Model server {{ $labels.backend }} is still drained",
      description:
        "Model server {{ $labels.backend }} has been drained for more than four hours and receives no requests.",
    },
    "InferenceCpuFallback/warning": {
      expression: withNodeInstance(fallbacks.join(" or ")),
      for: "2m",
      // An idle model is unloaded, which fixes nothing.
      keepFiringFor: "15m",
      summary: "Model server {{ $labels.backend }} has fallen back from GPU to CPU",
      description:
        "Model server {{ $labels.backend }} should use a GPU, but runs {{ $value | humanizePercentage }} of model {{ $labels.model }} on the CPU.",
    },
    "InferenceBreakerOpen/warning": {
      // A model server that is down has its own alert.
      expression: `max by (cluster, instance, backend) (${node(names.breakerOpen)}) > 0 and on (cluster, backend) max by (cluster, backend) (${healthy}) == 1`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "The circuit breaker from {{ $labels.instance }} to model server {{ $labels.backend }} is open",
      description:
        "Model server {{ $labels.backend }} is healthy, but the circuit breaker of node {{ $labels.instance }} has blocked requests to it for more than two minutes.",
    },
    "InferenceBreakerFlapping/warning": {
      expression: `max by (cluster, instance, backend) (changes(${node(names.breakerOpen, {}, window("15m"))})) >= ${breakerFlapThreshold}`,
      keepFiringFor: "15m",
      summary: "The circuit breaker for model server {{ $labels.backend }} is flapping",
      description: `The circuit breaker of node {{ $labels.instance }} for model server {{ $labels.backend }} changed state {{ $value }} times in the last ${window("15m")}.`,
    },
    "InferenceModelWithoutCopy/critical": {
      expression: `${maxBy(names.modelCopiesWanted, "model")} > 0 unless on (cluster, model) ${maxBy(names.modelCopies, "model")} > 0`,
      for: "2m",
      summary: "Model {{ $labels.model }} of {{ $labels.cluster }} has no replicas",
      description:
        "No available model server of {{ $labels.cluster }} has model {{ $labels.model }} (desired replicas: {{ $value }}). All requests for it are failing.",
    },
    "InferenceModelCopiesMissing/warning": {
      expression: `${missing} > 0 and on (cluster, model) ${maxBy(names.modelCopies, "model")} > 0`,
      for: "30m",
      summary: "Model {{ $labels.model }} of {{ $labels.cluster }} is under-replicated",
      description: "Missing replicas of model {{ $labels.model }}: {{ $value }}.",
    },
    "InferenceModelThrashing/warning": {
      expression: `sum by (cluster, instance, model) (${nodeIncrease(names.modelLoads, {}, window("15m"))}) >= ${thrashingThreshold}`,
      for: "5m",
      keepFiringFor: "15m",
      summary: "Node {{ $labels.instance }} keeps reloading model {{ $labels.model }}",
      description: `Node {{ $labels.instance }} loaded model {{ $labels.model }} {{ $value | humanize }} times in the last ${window("15m")}. Models are evicting each other from memory.`,
    },
    "ModelServerRestarting/warning": {
      expression: `round(increase(${node(names.modelServerRestarts, {}, window("30m"))})) >= ${restartThreshold}`,
      keepFiringFor: "15m",
      summary: "The model server of {{ $labels.instance }} keeps restarting",
      description: `Node {{ $labels.instance }} restarted its model server {{ $value }} times in the last ${window("30m")}.`,
    },
    "ModelTransferFailing/warning": {
      expression: `sum by (cluster, instance, way) (${nodeIncrease(names.transfers, { outcome: "failed" }, window("30m"))}) >= ${failedTransfers}`,
      keepFiringFor: "15m",
      summary: "Model transfers to node {{ $labels.instance }} are failing",
      description: `{{ $value | humanize }} model transfers ({{ $labels.way }}) to node {{ $labels.instance }} failed in the last ${window("30m")}.`,
    },
  } satisfies AlertDefinitions;
}
