/** Alerts for the `vectors` workload. */
import { storeWarningShare } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { toPromDuration, seconds } from "../../promql.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";
import { records } from "./recordings.ts";

export function vectorAlerts({ node, recorded, metrics, input, window }: RuleContext) {
  const { searchLatency } = input.thresholds;
  const { indexMemory, indexMemoryLimit, storeUsage, blocked, indexUp, replicasDegraded, embeddings } = metrics.vectors;
  const embedded = (labels: Record<string, string>) =>
    `sum by (cluster) (rate(${node(embeddings, labels, window("5m"))}))`;
  const exceeds = (reason: string, usage: string, share: number) =>
    `label_replace(max by (cluster) (${usage}) > ${share}, "reason", "${reason}", "", "")`;
  return {
    "HighSearchLatency/warning": {
      expression: `${recorded(records.searchSeconds)} > ${seconds(searchLatency)}`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "Searches in {{ $labels.cluster }} are slow",
      description: `The p95 search latency is {{ $value | humanizeDuration }} (threshold ${toPromDuration(searchLatency)}).`,
    },
    "VectorCapacity/warning": {
      expression: [
        exceeds("memory", `${node(indexMemory)} / ${node(indexMemoryLimit)}`, 0.9),
        exceeds("store", node(storeUsage), storeWarningShare),
      ].join(" or "),
      for: "5m",
      summary: "Cluster {{ $labels.cluster }} is running out of capacity for documents",
      description: "The documents use {{ $value | humanizePercentage }} of the {{ $labels.reason }} limit.",
    },
    "VectorCapacity/critical": {
      expression: `max by (cluster, reason) (${node(blocked)}) == 1`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} rejects new documents",
      description: "A node has reached its {{ $labels.reason }} limit, and responds to writes with 507.",
    },
    "VectorIndexDown/critical": {
      expression: `min by (cluster, instance) (${node(indexUp)}) == 0`,
      for: "5m",
      summary: "The search index of {{ $labels.instance }} is down",
      description:
        "The index of {{ $labels.instance }} does not follow the store or cannot serve a collection, so searches on that node fail.",
    },
    "VectorReplicasDegraded/warning": {
      expression: `max by (cluster) (${node(replicasDegraded)}) == 1`,
      for: "30m",
      summary: "Replicas of {{ $labels.cluster }} are degraded",
      description:
        "A replica in Weaviate is down, is still being copied, rejects documents, or has not been repaired after a crash or a copy.",
    },
    "EmbeddingFailing/warning": {
      expression: `${embedded({ result: "error" })} / ${embedded({})} > 0.1`,
      for: "5m",
      summary: "The embedding endpoint of {{ $labels.cluster }} is failing",
      description: "{{ $value | humanizePercentage }} of the requests to the embedding endpoint fail.",
    },
  } satisfies AlertDefinitions;
}
