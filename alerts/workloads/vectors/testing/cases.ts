import type { CasesOf } from "../../../testing/case.ts";
import { histogram } from "../../../testing/sample.ts";

export const vectorCases: CasesOf<"vectors"> = ({ node, metrics }) => {
  const searched = (suffix: string, labels: object) =>
    node(`${metrics.vectors.searchDuration}${suffix}`, { ...labels });
  const { indexMemory, indexMemoryLimit, storeUsage, blocked, indexUp, replicasDegraded, embeddings } = metrics.vectors;
  const memory = (percent: number) => ({ [node(indexMemory)]: `${percent}x20`, [node(indexMemoryLimit)]: "100x20" });
  const embedded = (errors: number) => ({
    [node(embeddings, { result: "error" })]: `0+${errors}x20`,
    [node(embeddings, { result: "success" })]: `0+${100 - errors}x20`,
  });
  return {
    "VectorCapacity/warning": {
      fires: [
        {
          about: "the index uses 95%",
          series: memory(95),
          at: "10m",
          alerts: [{ labels: { reason: "memory" }, value: "95%" }],
        },
        {
          about: "the documents use 75% of their space in etcd",
          series: { ...memory(50), [node(storeUsage)]: "0.75x20" },
          at: "10m",
          alerts: [{ labels: { reason: "store" }, value: "75%" }],
        },
      ],
      silent: [
        {
          about: "the index uses 85%, and etcd 65%",
          series: { ...memory(85), [node(storeUsage)]: "0.65x20" },
          at: "10m",
        },
      ],
    },
    "VectorCapacity/critical": {
      fires: [
        {
          about: "the disk is full",
          series: { [node(blocked, { reason: "disk" })]: "1x20" },
          at: "5m",
          alerts: [{ labels: { reason: "disk" } }],
        },
      ],
      silent: [{ about: "no limit is reached", series: { [node(blocked, { reason: "disk" })]: "0x20" }, at: "5m" }],
    },
    "VectorIndexDown/critical": {
      fires: [
        {
          about: "the index stays down",
          series: { [node(indexUp)]: "0x20" },
          at: "10m",
          alerts: [{ labels: { instance: "orders-1" } }],
        },
      ],
      silent: [{ about: "the index loads for three minutes", series: { [node(indexUp)]: "0x3 1x20" }, at: "6m" }],
    },
    "VectorReplicasDegraded/warning": {
      fires: [{ about: "a replica stays down", series: { [node(replicasDegraded)]: "1x40" }, at: "35m", alerts: [{}] }],
      silent: [{ about: "a repair takes 20 minutes", series: { [node(replicasDegraded)]: "1x20 0x20" }, at: "35m" }],
    },
    "EmbeddingFailing/warning": {
      fires: [{ about: "half of the requests fail", series: embedded(50), at: "12m", alerts: [{ value: "50%" }] }],
      silent: [{ about: "one request in twenty fails", series: embedded(5), at: "12m" }],
    },
    "HighSearchLatency/warning": {
      fires: [
        {
          about: "all searches take between 0.5 and 1 s",
          series: histogram(searched, { above: 0.5, upTo: 1, times: 20 }),
          at: "10m",
          alerts: [{ value: "975ms" }],
        },
      ],
      silent: [
        {
          about: "all searches take between 0.25 and 0.5 s",
          series: histogram(searched, { above: 0.25, upTo: 0.5, times: 20 }),
          at: "10m",
        },
      ],
    },
  };
};
