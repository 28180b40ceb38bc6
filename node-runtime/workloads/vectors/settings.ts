/** The workload's options, converted to its internal units: milliseconds and bytes. */
import { availableParallelism, totalmem } from "node:os";
import { join } from "node:path";
import { defaultReplicationFactor } from "@quorumkit/schema/internal/redundancy.ts";
import { engineOfNode, type NodeConfig, parseDuration, parseSize, quotaOf } from "@quorumkit/schema";
import { usesWeaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import { computeIndexBudget } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import type { IndexSettings } from "./local-index/protocol.ts";
import type { Distance } from "./types.ts";

export interface EmbeddingSettings {
  readonly url: string;
  readonly model: string;
  readonly apiKey: string | undefined;
  readonly caCertificate: string | undefined;
  readonly batchSize: number;
  readonly timeout: number;
}

export interface VectorSettings {
  readonly dataDirectory: string;
  readonly indexDirectory: string;
  /** Whether all writes to the store go through this process, which therefore knows the latest revision. */
  readonly isOnlyWriter: boolean;
  readonly requestTimeout: number;
  readonly dimension: number;
  readonly distance: Distance;
  readonly maxDocuments: number;
  readonly maxCollections: number;
  /** Half of etcd's quota, because history counts too and a full etcd rejects all writes. SQLite enforces its own limit. */
  readonly maxStoredBytes: number;
  readonly compression: boolean;
  readonly readConsistency: "one" | "quorum" | "all";
  readonly writes: {
    readonly maxBatchSize: number;
    readonly maxBody: number;
    readonly transactionSize: number;
    readonly bufferSize: number;
    readonly maxConcurrent: number;
  };
  readonly search: { readonly ef: number; readonly timeout: number; readonly maxResults: number };
  /** Null if results are not cached. */
  readonly resultCache: { readonly bytes: number; readonly ttl: number } | null;
  readonly index: IndexSettings;
  readonly embedding: EmbeddingSettings | null;
  readonly weaviate: {
    readonly shards: number;
    readonly replicationFactor: number;
    readonly offloadAfter: number;
    /** Writes wait while etcd has this many bytes of documents in full. */
    readonly maxBacklogBytes: number;
    readonly memoryLimit: number;
  };
}

/** Larger transactions would delay other writes, and etcd limits their operations. */
const maxTransactionSize = 100;

const defaultCacheBytes = 32 * 1024 * 1024;

/** The rest is for its memtables and for Go's garbage. */
const weaviateGraphShare = 0.6;
const minWeaviateMemory = 384 * 1024 * 1024;

export function vectorSettings(config: NodeConfig): VectorSettings {
  const { vectors } = config;
  const { cache, writes, index, search, embedding } = vectors;
  const memory = Math.min(
    parseSize(config.resources.limits.memory),
    totalmem(),
    process.constrainedMemory() || Infinity,
  );
  const cacheLimit = parseSize(cache.size);
  const cacheBytes = (size: string | undefined, other = "0B"): number =>
    size === undefined
      ? Math.min(defaultCacheBytes, Math.floor(cacheLimit / 4), cacheLimit - parseSize(other))
      : parseSize(size);
  const resultCacheBytes = cache.queryResults && !usesWeaviate(config) ? cacheBytes(cache.queries, cache.metadata) : 0;
  const { m, efConstruction, efSearch } = index.hnsw;
  const memoryBudget = computeIndexBudget(memory);
  return {
    dataDirectory: config.storage.dataDir,
    indexDirectory: join(config.storage.dataDir, "vector-index"),
    isOnlyWriter: engineOfNode(config) === "embedded" && config.multiRegion === undefined,
    requestTimeout: parseDuration(config.api.requestTimeout),
    dimension: vectors.dimension,
    distance: vectors.distance,
    maxDocuments: vectors.maxDocuments,
    maxCollections: vectors.maxCollections,
    maxStoredBytes: engineOfNode(config) === "etcd" ? quotaOf(config) / 2 : Infinity,
    compression: vectors.compression,
    readConsistency: vectors.readConsistency,
    writes: {
      maxBatchSize: writes.maxBatchSize,
      maxBody: parseSize(writes.maxBody),
      transactionSize: Math.min(writes.batchSize, maxTransactionSize),
      bufferSize: Math.min(parseSize(writes.bufferSize), memory / 8),
      maxConcurrent: writes.maxConcurrent,
    },
    search: { ef: efSearch, timeout: parseDuration(search.timeout), maxResults: search.maxResults },
    resultCache: resultCacheBytes > 0 ? { bytes: resultCacheBytes, ttl: parseDuration(cache.queryTtl) } : null,
    index: {
      shape: index.type === "flat" ? null : { m, efConstruction, binary: index.quantization === "binary" },
      rebuildThreshold: index.rebuildThreshold,
      // One core is left for the thread that serves HTTP.
      searchThreads: search.threads ?? Math.max(1, Math.min(8, availableParallelism() - 1)),
      memoryBudget: usesWeaviate(config) ? weaviateGraphShare * memoryBudget : memoryBudget,
      pageCacheBytes: cacheBytes(cache.metadata, cache.queries),
    },
    weaviate: {
      shards: vectors.shards.count,
      replicationFactor: vectors.replicationFactor ?? defaultReplicationFactor,
      offloadAfter: parseDuration(vectors.weaviate.offloadAfter),
      maxBacklogBytes: quotaOf(config) / 8,
      memoryLimit: Math.max(memoryBudget, minWeaviateMemory),
    },
    embedding:
      embedding.url === undefined || embedding.model === undefined
        ? null
        : {
            url: `${embedding.url.replace(/\/+$/, "")}/embeddings`,
            model: embedding.model,
            apiKey: embedding.apiKey,
            caCertificate: embedding.caCertificate,
            batchSize: embedding.batchSize,
            timeout: parseDuration(embedding.timeout),
          },
  };
}
