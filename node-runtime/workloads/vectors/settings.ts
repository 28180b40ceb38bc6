/** The workload's options, converted to its internal units: milliseconds and bytes. */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defaultReplicationFactor } from "@quorumkit/schema/internal/redundancy.ts";
import { engineOfNode, type NodeConfig, parseDuration, parseSize, quotaOf } from "@quorumkit/schema";
import { usesWeaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import { computeIndexBudget, toGraphShape } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { getMemoryLimit } from "../../common/memory-limit.ts";

export type VectorSettings = ReturnType<typeof vectorSettings>;
export type EmbeddingSettings = NonNullable<VectorSettings["embedding"]>;
export type IndexSettings = VectorSettings["index"];

/** Larger transactions would delay other writes, and etcd limits their operations. */
const maxTransactionSize = 100;

/**
 * Both are below the limit of the replication to standbys. Every member of etcd keeps over a thousand recent transactions in
 * memory, whichever shards it holds.
 */
const maxTransactionBytes = { embedded: 1024 * 1024, etcd: 256 * 1024 };

const defaultCacheBytes = 32 * 1024 * 1024;

/** The rest is for its memtables and for Go's garbage. */
const weaviateGraphShare = 0.6;
const minWeaviateMemory = 384 * 1024 * 1024;

export function vectorSettings(config: NodeConfig) {
  const { cache, writes, index, search, embedding, shards, replicationFactor, weaviate, ...unconverted } =
    config.vectors;
  const memory = Math.min(parseSize(config.resources.limits.memory), getMemoryLimit());
  const cacheLimit = parseSize(cache.size);
  const cacheBytes = (size: string | undefined, other = "0B"): number =>
    size === undefined
      ? Math.min(defaultCacheBytes, Math.floor(cacheLimit / 4), cacheLimit - parseSize(other))
      : parseSize(size);
  const resultCacheBytes = cache.queryResults && !usesWeaviate(config) ? cacheBytes(cache.queries, cache.metadata) : 0;
  const memoryBudget = computeIndexBudget(memory);
  return {
    ...unconverted,
    dataDirectory: config.storage.dataDir,
    indexDirectory: join(config.storage.dataDir, "vector-index"),
    /** Whether all writes to the store go through this process, which therefore knows the latest revision. */
    isOnlyWriter: engineOfNode(config) === "embedded" && config.multiRegion === undefined,
    requestTimeout: parseDuration(config.api.requestTimeout),
    /** Half of etcd's quota, because history counts too and a full etcd rejects all writes. SQLite enforces its own limit. */
    maxStoredBytes: engineOfNode(config) === "etcd" ? quotaOf(config) / 2 : Infinity,
    writes: {
      ...writes,
      maxBody: parseSize(writes.maxBody),
      transactionSize: Math.min(writes.batchSize, maxTransactionSize),
      transactionBytes: maxTransactionBytes[engineOfNode(config)],
      bufferSize: Math.min(parseSize(writes.bufferSize), memory / 8),
    },
    search: { ef: index.hnsw.efSearch, timeout: parseDuration(search.timeout), maxResults: search.maxResults },
    /** Null if results are not cached. */
    // The cache accepts only whole milliseconds.
    resultCache:
      resultCacheBytes > 0 ? { bytes: resultCacheBytes, ttl: Math.round(parseDuration(cache.queryTtl)) } : null,
    index: {
      shape: index.type === "flat" ? null : toGraphShape(index, usesWeaviate(config)),
      rebuildThreshold: index.rebuildThreshold,
      // One core is left for the thread that serves HTTP.
      searchThreads: search.threads ?? Math.max(1, Math.min(8, availableParallelism() - 1)),
      constructionThreads: index.constructionThreads ?? Math.min(8, availableParallelism()),
      /** Bytes for all graphs together. */
      memoryBudget: usesWeaviate(config) ? weaviateGraphShare * memoryBudget : memoryBudget,
      pageCacheBytes: cacheBytes(cache.metadata, cache.queries),
    },
    weaviate: {
      shards: shards.count,
      replicationFactor: replicationFactor ?? defaultReplicationFactor,
      offloadAfter: parseDuration(weaviate.offloadAfter),
      /** Writes wait while etcd has this many bytes of documents in full. */
      maxBacklogBytes: quotaOf(config) / 8,
      memoryLimit: Math.max(memoryBudget, minWeaviateMemory),
    },
    embedding:
      embedding.url === undefined || embedding.model === undefined
        ? null
        : {
            ...embedding,
            url: `${embedding.url.replace(/\/+$/, "")}/embeddings`,
            model: embedding.model,
            timeout: parseDuration(embedding.timeout),
          },
  } as const;
}
