import type { CasesOf } from "../case.ts";

export const faultToleranceCases: CasesOf<"faultTolerance"> = ({ node, metrics }) => {
  const nodeMetrics = metrics.node;
  const instance = "orders-1";
  const confidence = node(nodeMetrics.predictionConfidence, { signal: "disk_used_share" });
  const outcome = (name: string) => node(nodeMetrics.predictionOutcomes, { outcome: name });
  const refused = (reason: string) => node(nodeMetrics.healingRefused, { reason });
  const attempts = node(nodeMetrics.healingAttempts, { target: "etcd" });
  const suspicion = node(nodeMetrics.suspicion, { peer: "orders-2" });
  const suspected = node(metrics.exporter.up, { instance: "orders-2" });
  const copies = (metric: string) => node(metric, { component: "state" });
  const enabled = (feature: string) => node(nodeMetrics.faultToleranceEnabled, { feature });
  return {
    "TroublePredicted/warning": {
      fires: [
        {
          about: "sure for 14 minutes",
          series: { [confidence]: "0.2 0.9x20" },
          at: "15m",
          alerts: [{ labels: { instance, signal: "disk_used_share" }, value: "90%" }],
        },
      ],
      silent: [
        { about: "not sure enough", series: { [confidence]: "0.79x20" }, at: "15m" },
        { about: "sure for five minutes", series: { [confidence]: "0.9x5 0.1x15" }, at: "15m" },
      ],
    },
    "PredictionsUnreliable/info": {
      fires: [
        {
          about: "a quarter of 40 came true",
          series: { [outcome("confirmed")]: "_ 10x200", [outcome("false-alarm")]: "_ 30x200" },
          at: "100m",
          alerts: [{ value: "25%" }],
        },
      ],
      silent: [
        {
          about: "half of 40 came true",
          series: { [outcome("confirmed")]: "_ 20x200", [outcome("false-alarm")]: "_ 20x200" },
          at: "100m",
        },
        {
          about: "none of too few came true",
          series: { [outcome("confirmed")]: "_ 0x200", [outcome("false-alarm")]: "_ 9x200" },
          at: "100m",
        },
      ],
    },
    "HealingRefused/warning": {
      fires: [
        {
          about: "the budget is used up for 50 minutes",
          series: { [refused("budget")]: "0+1x50" },
          at: "45m",
          alerts: [{ labels: { reason: "budget" } }],
        },
      ],
      silent: [
        { about: "for a quarter of an hour", series: { [refused("budget")]: "0+1x15 15x35" }, at: "45m" },
        { about: "somebody switched it off", series: { [refused("switched-off")]: "0+1x50" }, at: "45m" },
        { about: "there is a wait between two attempts", series: { [refused("cooldown")]: "0+1x50" }, at: "45m" },
      ],
    },
    "HealingRepeating/warning": {
      fires: [
        {
          about: "the first attempts there were, six of them",
          series: { [attempts]: "_x10 6x10" },
          at: "15m",
          alerts: [{ labels: { instance, target: "etcd" }, value: "6" }],
        },
      ],
      silent: [{ about: "five attempts", series: { [attempts]: "_x10 5x10" }, at: "15m" }],
    },
    "NodeSuspected/warning": {
      fires: [
        {
          about: "Prometheus reaches it, and its peers don't",
          series: { [suspicion]: "0 12x8", [suspected]: "1x9" },
          at: "5m",
          alerts: [{ labels: { peer: "orders-2" }, value: "12.0" }],
        },
      ],
      silent: [
        { about: "it is down", series: { [suspicion]: "0 12x8", [suspected]: "1 0x8" }, at: "5m" },
        { about: "it is slow", series: { [suspicion]: "0 5x8", [suspected]: "1x9" }, at: "5m" },
      ],
    },
    "RedundancyReduced/warning": {
      fires: [
        {
          about: "one of two copies",
          series: { [copies(nodeMetrics.redundancyCopies)]: "2 1x15", [copies(nodeMetrics.redundancyWanted)]: "2x16" },
          at: "14m",
          alerts: [{ labels: { component: "state" }, value: "1" }],
        },
      ],
      silent: [
        {
          about: "there are more than are wanted",
          series: { [copies(nodeMetrics.redundancyCopies)]: "3x16", [copies(nodeMetrics.redundancyWanted)]: "2x16" },
          at: "14m",
        },
      ],
    },
    "FaultToleranceOff/info": {
      fires: [
        {
          about: "off on one node for more than four hours",
          series: {
            [enabled("self_healing")]: "0x300",
            [node(nodeMetrics.faultToleranceEnabled, { feature: "self_healing", instance: "orders-2" })]: "1x300",
          },
          at: "250m",
          alerts: [{ labels: { feature: "self_healing" } }],
        },
      ],
      silent: [
        { about: "off for three hours", series: { [enabled("self_healing")]: "0x180 1x120" }, at: "250m" },
        { about: "on", series: { [enabled("redundancy")]: "1x300" }, at: "250m" },
      ],
    },
  };
};

export const faultCases: CasesOf<"faults"> = ({ node, metrics }) => {
  const { breakerOpen, healingAttempts, healingSuccesses } = metrics.node;
  const breaker = node(breakerOpen, { target: "api/orders-2" });
  const target = node(metrics.exporter.up, { instance: "orders-2" });
  const attempts = node(healingAttempts, { target: "etcd" });
  const successes = node(healingSuccesses, { target: "etcd" });
  return {
    "BreakerOpen/warning": {
      fires: [
        {
          about: "open for two minutes, to a node that is up",
          series: { [breaker]: "0 1x5", [target]: "1x6" },
          at: "4m",
          alerts: [{ labels: { instance: "orders-1", target: "api/orders-2", node_id: "orders-2" } }],
        },
      ],
      silent: [
        { about: "open for less than two minutes", series: { [breaker]: "0 0 1 0 0", [target]: "1x6" }, at: "4m" },
        { about: "open to a node that is down", series: { [breaker]: "0 1x5", [target]: "1 0x5" }, at: "4m" },
      ],
    },
    "FaultToleranceFailure/critical": {
      fires: [
        {
          about: "half of the attempts succeed",
          series: { [attempts]: "0+2x70", [successes]: "0+1x70" },
          at: "70m",
          alerts: [{ value: "50%" }],
        },
        { about: "none has ever succeeded", series: { [attempts]: "0+1x70" }, at: "70m", alerts: [{ value: "0%" }] },
      ],
      silent: [
        { about: "4 of 5 attempts succeed", series: { [attempts]: "0+5x70", [successes]: "0+4x70" }, at: "70m" },
        { about: "nothing had to be healed", series: { [attempts]: "3x70", [successes]: "0x70" }, at: "70m" },
      ],
    },
  };
};
