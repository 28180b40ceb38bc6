/** Validation rules for the `vectors` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseSize } from "../../kit/size.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "vector-caches-fit",
    severity: "error",
    description: "The parts of the cache together are no larger than the whole.",
    reads: ["vectors.cache"],
    check: ({ vectors: { cache } }) => {
      const parts = [cache.vectors, cache.metadata, cache.queries].map((part) =>
        part === undefined ? 0 : parseSize(part),
      );
      return violationIf(parts.reduce((sum, part) => sum + part, 0) > parseSize(cache.size), {
        path: "vectors.cache.size",
        message: "the caches for vectors, metadata and queries don't fit into the whole",
        want: "at least the sum of vectors, metadata and queries",
      });
    },
    counterexample: { vectors: { cache: { vectors: "2048Mi", metadata: "1024Mi", queries: "1024Mi" } } },
  },
  {
    id: "pq-segments-divide-dimension",
    severity: "error",
    description: "Product quantization cuts a vector into parts of equal length.",
    reads: ["vectors.dimension", "vectors.index"],
    check: ({ vectors: { dimension, index } }) =>
      violationIf(index.quantization === "product" && dimension % index.pqSegments !== 0, {
        path: "vectors.index.pqSegments",
        message: "pq_segments must divide the dimension of the vectors",
        want: `a divisor of ${dimension}`,
      }),
    counterexample: { vectors: { index: { quantization: "product", pq_segments: 7 } } },
  },
  {
    id: "binary-quantization-needs-dimensions",
    severity: "warning",
    description: "Binary quantization keeps one bit a dimension, which is too little to tell short vectors apart.",
    reads: ["vectors.dimension", "vectors.index.quantization"],
    check: ({ vectors: { dimension, index } }) =>
      violationIf(index.quantization === "binary" && dimension < 512, {
        path: "vectors.index.quantization",
        message: "binary quantization misses many neighbours of vectors with few dimensions",
        want: "none or product, or a dimension of at least 512",
      }),
    counterexample: { vectors: { dimension: 128, index: { quantization: "binary" } } },
  },
  {
    id: "hnsw-construction-at-least-m",
    severity: "warning",
    description: "A vector can't be linked to more candidates than are looked at.",
    reads: ["vectors.index.hnsw"],
    check: ({ vectors: { index } }) =>
      violationIf(index.hnsw.efConstruction < index.hnsw.m, {
        path: "vectors.index.hnsw.efConstruction",
        message: "ef_construction should be at least m",
        want: `at least ${index.hnsw.m}`,
      }),
    counterexample: { vectors: { index: { hnsw: { ef_construction: 16 } } } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "vector-copies-within-members",
    severity: "error",
    description: "Every copy of a shard is on another member.",
    reads: ["system", "members", "vectors.replicationFactor"],
    check: ({ system, members, vectors: { replicationFactor } }) =>
      violationIf(system === "grape" && replicationFactor !== undefined && replicationFactor > members, {
        path: "vectors.replicationFactor",
        message: "there are fewer members than copies of a shard",
        want: `at most ${members}, the number of members`,
      }),
    counterexample: { system: "grape", vectors: { replication_factor: 3 } },
  },
];
