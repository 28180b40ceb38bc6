import type { CasesOf } from "../../../testing/case.ts";

export const modelServerCases: CasesOf<"modelServers"> = ({ input, node, metrics, job }) => {
  const names = metrics.inference;
  const backend = "orders-1/local";
  const model = "llama3.2:1b";
  const healthy = (of: string, instance = "orders-1") => node(names.backendHealthy, { backend: of, instance });
  const draining = (of: string) => node(names.backendDraining, { backend: of });
  const breaker = node(names.breakerOpen, { backend, instance: "orders-2" });
  const copies = (actual: number, wanted: number) => ({
    [node(names.modelCopies, { model })]: `${actual}x60`,
    [node(names.modelCopies, { model, instance: "orders-2" })]: `${actual}x60`,
    [node(names.modelCopiesWanted, { model })]: `${wanted}x60`,
  });
  const up = { [node(metrics.exporter.up)]: "1x20" };
  const transfers = (outcome: string) => node(names.transfers, { way: "blocks", outcome });
  const loads = node(names.modelLoads, { model });
  const onCpu = (ratios: string, of = backend) => ({ [node(names.modelCpuRatio, { backend: of, model })]: ratios });
  const gpuExpected = (values: string) => ({ [node(names.backendGpuExpected, { backend })]: values });
  const fallback = (value: string) => [{ labels: { backend, model, instance: "orders-1" }, value }] as const;
  const neverOnGpu = { about: "it has never used a GPU", series: onCpu("1x10"), at: "5m" };
  return {
    "InferenceBackendDown/warning": {
      fires: [
        {
          about: "one of two is down, as all nodes see it",
          series: {
            [healthy(backend)]: "0x10",
            [healthy(backend, "orders-2")]: "0x10",
            [healthy("orders-2/local")]: "1x10",
          },
          at: "3m",
          alerts: [{ labels: { backend, instance: "orders-1" } }],
        },
      ],
      silent: [
        {
          about: "one node does not know yet that it is well",
          series: { [healthy(backend)]: "1x10", [healthy(backend, "orders-2")]: "0x10" },
          at: "5m",
        },
        { about: "it is back within 2 minutes", series: { [healthy(backend)]: "1 0 0 1 1" }, at: "4m" },
      ],
    },
    "InferenceAllBackendsDown/critical": {
      fires: [
        {
          about: "one is down, the other drained",
          series: {
            ...up,
            [healthy(backend)]: "0x20",
            [healthy("orders-2/gpu")]: "1x20",
            [draining("orders-2/gpu")]: "1x20",
          },
          at: "3m",
          alerts: [{}],
        },
        { about: "no node knows of any", series: up, at: "3m", alerts: [{}] },
      ],
      silent: [
        {
          about: "one of two is well",
          series: {
            ...up,
            [healthy(backend)]: "0x20",
            [healthy("orders-2/gpu")]: "1x20",
            [draining("orders-2/gpu")]: "0x20",
          },
          at: "3m",
        },
        {
          about: "no node is up",
          series: { [node(metrics.exporter.up)]: "0x20", [healthy(backend)]: "0x20" },
          at: "3m",
        },
      ],
    },
    "InferenceDrainForgotten/info": {
      fires: [
        {
          about: "4 hours",
          series: { [draining(backend)]: "1x300" },
          at: "241m",
          alerts: [{ labels: { backend, instance: "orders-1" } }],
        },
      ],
      silent: [{ about: "3 hours and 55 minutes", series: { [draining(backend)]: "1x300" }, at: "235m" }],
    },
    "InferenceCpuFallback/warning": {
      fires: [
        {
          about: "it has lost its GPU",
          series: { ...gpuExpected("1x10"), ...onCpu("0 0 1x8") },
          at: "5m",
          alerts: fallback("100%"),
        },
        {
          about: "a part of the model did not fit, and the model has been unloaded since",
          series: { ...gpuExpected("1x20"), ...onCpu("0.25x4 stale") },
          at: "15m",
          alerts: fallback("25%"),
        },
        ...(input.modelServerGpus === true ? [{ ...neverOnGpu, alerts: fallback("100%") }] : []),
      ],
      silent: [
        { about: "the model is on the GPU", series: { ...gpuExpected("1x10"), ...onCpu("0x10") }, at: "5m" },
        { about: "it has gpu: false", series: { ...gpuExpected("0x10"), ...onCpu("1x10") }, at: "5m" },
        {
          about: "a CPU-only server runs next to one with a GPU",
          series: { ...gpuExpected("1x10"), ...onCpu("1x10", "orders-1/cpu") },
          at: "5m",
        },
        ...(input.modelServerGpus === true ? [] : [neverOnGpu]),
      ],
    },
    "InferenceBreakerOpen/warning": {
      fires: [
        {
          about: "one node leaves a healthy one out, and probes it in vain",
          series: { [breaker]: "1 0.5 1 0.5 1", [healthy(backend)]: "1x10" },
          at: "3m",
          alerts: [{ labels: { backend, instance: "orders-2" } }],
        },
      ],
      silent: [
        { about: "it is down", series: { [breaker]: "1x10", [healthy(backend)]: "0x10" }, at: "3m" },
        { about: "a probe succeeds", series: { [breaker]: "1 0.5 0 0 0", [healthy(backend)]: "1x10" }, at: "3m" },
      ],
    },
    "InferenceBreakerFlapping/warning": {
      fires: [
        {
          about: "it opens, probes and closes twice",
          series: { [breaker]: "0 1 0.5 0 0 1 0.5 0 0 0" },
          at: "9m",
          alerts: [{ labels: { backend, instance: "orders-2" }, value: "6" }],
        },
      ],
      silent: [{ about: "it opens, probes and closes once", series: { [breaker]: "0 1 0.5 0 0 0 0 0 0 0" }, at: "9m" }],
    },
    "InferenceModelWithoutCopy/critical": {
      fires: [
        { about: "none of 2", series: copies(0, 2), at: "5m", alerts: [{ labels: { model }, value: "2" }] },
        {
          about: "no node knows it any more",
          series: { [node(names.modelCopiesWanted, { model })]: "1x10" },
          at: "5m",
          alerts: [{ labels: { model }, value: "1" }],
        },
      ],
      silent: [{ about: "1 of 2", series: copies(1, 2), at: "5m" }],
    },
    "InferenceModelCopiesMissing/warning": {
      fires: [{ about: "1 of 3", series: copies(1, 3), at: "35m", alerts: [{ labels: { model }, value: "2" }] }],
      silent: [
        { about: "all of 3", series: copies(3, 3), at: "35m" },
        { about: "more than there should be", series: copies(3, 2), at: "35m" },
        { about: "none, which is told as such", series: copies(0, 2), at: "35m" },
      ],
    },
    "InferenceModelThrashing/warning": {
      fires: [
        {
          about: "a load each minute",
          series: { [loads]: "0+1x40" },
          at: "30m",
          alerts: [{ labels: { model, instance: "orders-1" }, value: "15" }],
        },
      ],
      silent: [
        { about: "one every 2 minutes", series: { [loads]: "0 0 1 1 2 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10" }, at: "20m" },
      ],
    },
    "ModelServerRestarting/warning": {
      fires: [
        {
          about: "three within half an hour",
          series: { [node(names.modelServerRestarts)]: "0x5 1x5 2x5 3x20" },
          at: "30m",
          alerts: [{ labels: { job, instance: "orders-1" }, value: "3" }],
        },
      ],
      silent: [{ about: "two", series: { [node(names.modelServerRestarts)]: "0x5 1x5 2x25" }, at: "30m" }],
    },
    "ModelTransferFailing/warning": {
      fires: [
        {
          about: "three, of which the first begins the series",
          series: { [transfers("failed")]: "_x5 3x10" },
          at: "10m",
          alerts: [{ labels: { way: "blocks", instance: "orders-1" }, value: "3" }],
        },
      ],
      silent: [
        { about: "two", series: { [transfers("failed")]: "_x5 2x10" }, at: "10m" },
        { about: "they succeed", series: { [transfers("done")]: "0+3x10" }, at: "10m" },
        { about: "they failed long ago", series: { [transfers("failed")]: "9x60" }, at: "50m" },
      ],
    },
  };
};
