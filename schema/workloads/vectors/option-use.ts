/** Where the options of the `vectors` workload have an effect. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { usesEtcd } from "../../rules/ignored-options/conditions.ts";
import { type OptionUse, within } from "../../rules/ignored-options/mode.ts";

const weaviateOptions = within("vectors", "replicationFactor", "shards", "weaviate");
const resultCacheOptions = within("vectors.cache", "queries", "queryTtl");
const graphOptions = within("vectors.index", "rebuildThreshold", "constructionThreads");

/** The condition of `usesWeaviate`, for a cluster spec. */
function supportsWeaviate(spec: ClusterSpec): boolean {
  return usesEtcd(spec) && spec.consensus.mode === "managed" && spec.regions.mode !== "stretched";
}

export function deploysWeaviate(spec: ClusterSpec): boolean {
  return supportsWeaviate(spec) && spec.vectors.weaviate.enabled;
}

export const optionUse: OptionUse = {
  exclusive: [
    "security.apiKeys.[].quotas.searchesPerDay",
    ...within("loadBalancer", "cache", "timeouts.search", "rateLimits.search"),
    "observability.alerts.thresholds.searchLatency",
  ],
  modes: [
    {
      options: weaviateOptions,
      when: (spec) => !supportsWeaviate(spec),
      because: "Weaviate runs only on members that have their own etcd, and not in stretched mode",
      fix: "deploy such members, for example with members: 3",
    },
    {
      options: weaviateOptions,
      when: ({ vectors }) => !vectors.weaviate.enabled,
      because: "every member has all documents if Weaviate is disabled",
      fix: "set vectors.weaviate.enabled to true",
    },
    {
      options: [...resultCacheOptions, ...graphOptions, "vectors.search.threads"],
      when: deploysWeaviate,
      because: "Weaviate builds and searches the index, and its results are not cached",
      fix: "deploy the cluster with vectors.weaviate.enabled: false",
    },
    {
      options: [...within("vectors.index", "hnsw", "quantization"), ...graphOptions],
      when: ({ vectors }) => vectors.index.type === "flat",
      because: "a flat index has no graph",
      fix: "set vectors.index.type to hnsw",
    },
    {
      options: resultCacheOptions,
      when: ({ vectors }) => !vectors.cache.queryResults,
      because: "search results are not cached",
      fix: "set vectors.cache.query_results to true",
    },
    {
      options: ["vectors.embedding"],
      when: ({ vectors }) => vectors.embedding.url === undefined,
      because: "there is no embedding endpoint",
      fix: "set vectors.embedding.url and model",
    },
  ],
};
