/** Validation rules for the `vectors` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseSize } from "../../kit/size.ts";
import { countAllowedCopies, countLargestCluster } from "../../rules/member-counts.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";
import { computeIndexBudget, estimateVectorMemory, toGraphShape } from "./memory.ts";
import { deploysWeaviate } from "./option-use.ts";
import { noProductQuantization, vectors } from "./options.ts";

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "vector-caches-fit",
    severity: "error",
    description: "The metadata and query caches together must not exceed vectors.cache.size.",
    reads: ["vectors.cache"],
    check: ({ vectors: { cache } }) => {
      const parts = [cache.metadata, cache.queries].map((part) => (part === undefined ? 0 : parseSize(part)));
      return violationIf(parts.reduce((sum, part) => sum + part, 0) > parseSize(cache.size), {
        path: "vectors.cache.size",
        message: "the metadata and query caches together exceed the total cache size",
        want: "at least the sum of metadata and queries",
      });
    },
    counterexample: { vectors: { cache: { metadata: "2048Mi", queries: "1024Mi" } } },
  },
  {
    id: "binary-quantization-needs-dimensions",
    severity: "warning",
    description:
      "Binary quantization should be used only with 512 or more dimensions, because it keeps one bit per dimension.",
    reads: ["vectors.dimension", "vectors.index.quantization"],
    check: ({ vectors: { dimension, index } }) =>
      violationIf(index.quantization === "binary" && dimension < 512, {
        path: "vectors.index.quantization",
        message: "binary quantization has poor recall for vectors with few dimensions",
        want: "none or product, or a dimension of at least 512",
      }),
    counterexample: { vectors: { dimension: 128, index: { quantization: "binary" } } },
  },
  {
    id: "hnsw-construction-at-least-m",
    severity: "warning",
    description:
      "HNSW's ef_construction should be at least m, because a vector can link only to the candidates that were considered.",
    reads: ["vectors.index.hnsw"],
    check: ({ vectors: { index } }) =>
      violationIf(index.hnsw.efConstruction < index.hnsw.m, {
        path: "vectors.index.hnsw.efConstruction",
        message: "ef_construction should be at least m",
        want: `at least ${index.hnsw.m}`,
      }),
    counterexample: { vectors: { index: { hnsw: { ef_construction: 16 } } } },
  },
  {
    id: "product-quantization-unsupported",
    severity: "warning",
    description: "Product quantization has no effect.",
    reads: ["vectors.index.quantization"],
    check: ({ vectors: { index } }) =>
      violationIf(index.quantization === "product", {
        path: "vectors.index.quantization",
        message: `product quantization has no effect, so the full vectors stay in memory: ${noProductQuantization}`,
        want: "none or binary",
      }),
    counterexample: { vectors: { index: { quantization: "product" } } },
  },
  {
    id: "embedding-needs-url-and-model",
    severity: "error",
    description: "Embedding needs both an endpoint and a model.",
    reads: ["vectors.embedding"],
    check: ({ vectors: { embedding } }) => [
      ...violationIf(embedding.url !== undefined && embedding.model === undefined, {
        path: "vectors.embedding.model",
        message: "an embedding endpoint is set, but no model",
        want: "the name of an embedding model of that endpoint",
      }),
      ...violationIf(embedding.url === undefined && embedding.model !== undefined, {
        path: "vectors.embedding.url",
        message: "an embedding model is set, but no endpoint",
        want: "the base URL of an OpenAI-compatible API, for example http://127.0.0.1:11434/v1",
      }),
    ],
    counterexample: { vectors: { embedding: { model: "all-minilm" } } },
  },
  {
    id: "vectors-fit-memory",
    severity: "warning",
    description: "If vectors.max_documents is set, the index for that many vectors should fit within the memory limit.",
    reads: ["system", "vectors.maxDocuments", "vectors.dimension", "vectors.index", "resources.limits.memory"],
    check: ({ system, vectors: { maxDocuments, dimension, index }, resources }) => {
      const perVector = estimateVectorMemory(dimension, toGraphShape(index, false));
      const capacity = Math.floor(computeIndexBudget(parseSize(resources.limits.memory)) / perVector);
      const isSet = maxDocuments !== vectors.shape.maxDocuments.parse(undefined);
      return violationIf(system === "grape" && index.type === "hnsw" && isSet && maxDocuments > capacity, {
        path: "vectors.maxDocuments",
        message: `resources.limits.memory (${resources.limits.memory}) holds about ${capacity} vectors of ${dimension} dimensions, and further documents get 507`,
        want: `at most ${capacity}, a higher memory limit, or vectors.index.quantization: bfloat16 or binary`,
      });
    },
    counterexample: { system: "grape", vectors: { max_documents: 20_000_000 } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "vector-copies-within-members",
    severity: "error",
    description: "vectors.replication_factor must not exceed the number of members.",
    reads: ["system", "members", "vectors.replicationFactor"],
    check: (spec) => {
      const {
        system,
        vectors: { replicationFactor },
      } = spec;
      const members = countAllowedCopies(spec);
      return violationIf(system === "grape" && replicationFactor !== undefined && replicationFactor > members, {
        path: "vectors.replicationFactor",
        message:
          "replication_factor exceeds the number of members, but each replica of a shard needs a different member",
        want: `at most ${members}, the number of members`,
      });
    },
    counterexample: { system: "grape", vectors: { replication_factor: 3 } },
  },
  {
    id: "two-replicas-tolerate-no-failure",
    severity: "warning",
    description: "vectors.replication_factor should not be 2, because a write needs a majority of the replicas.",
    reads: ["system", "vectors.replicationFactor"],
    check: ({ system, vectors: { replicationFactor } }) =>
      violationIf(system === "grape" && replicationFactor === 2, {
        path: "vectors.replicationFactor",
        message:
          "Weaviate needs both of 2 replicas for a write, so writes to all collections stop while one member is down, also in each rolling update",
        want: "3",
      }),
    counterexample: {
      system: "grape",
      members: 3,
      target: { kind: "compose" },
      vectors: { replication_factor: 2, weaviate: { enabled: false } },
    },
  },
  {
    id: "bfloat16-without-weaviate",
    severity: "warning",
    description: "A half-precision graph has no effect on Weaviate.",
    reads: ["system", "members", "consensus", "regions.mode", "vectors.weaviate.enabled", "vectors.index.quantization"],
    check: (spec) =>
      violationIf(spec.system === "grape" && deploysWeaviate(spec) && spec.vectors.index.quantization === "bfloat16", {
        path: "vectors.index.quantization",
        message: "Weaviate has no half-precision graph, so the full vectors stay in memory",
        want: "none or binary",
      }),
    counterexample: {
      system: "grape",
      consensus: { engine: "etcd" },
      vectors: { index: { quantization: "bfloat16" } },
    },
  },
  {
    id: "weaviate-traffic-is-unencrypted",
    severity: "warning",
    description: "Weaviate has no TLS between members, so its ports must be closed to everyone else.",
    reads: ["system", "members", "consensus.mode", "vectors.weaviate", "target"],
    check: (spec) => {
      const {
        system,
        consensus,
        vectors: { weaviate },
        target,
      } = spec;
      const members = countLargestCluster(spec);
      const { enabled, port, raftPort } = weaviate;
      const isolation = {
        kubernetes: target.kubernetes.networkPolicies.enabled
          ? "network policies admit only this cluster's nodes, if the CNI enforces them"
          : "every pod can reach them, because target.kubernetes.network_policies is disabled",
        compose: "they are not published, and only the containers of this stack's network can reach them",
        "local-cluster":
          "the traffic stays on loopback, but the password-protected gRPC and replication ports listen on all addresses",
        hosts: target.hosts.firewall.enabled
          ? "the hosts' nftables rules admit only this cluster's hosts and target.hosts.firewall.allow"
          : "a firewall must close them to everyone else, for example with target.hosts.firewall.enabled",
        "single-node": "a firewall must close them to everyone else",
      }[target.kind];
      return violationIf(system === "grape" && enabled && members > 1 && consensus.mode === "managed", {
        path: "vectors.weaviate.enabled",
        message: `Weaviate has no TLS between members (ports ${port}-${port + 3} and ${raftPort}-${raftPort + 1}), and its gossip and Raft are unauthenticated; ${isolation}`,
        want: "a trusted or encrypted network between the members",
      });
    },
    counterexample: { system: "grape", members: 3, target: { kind: "compose" } },
  },
];
