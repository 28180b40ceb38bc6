/** Metrics of the `vectors` workload. */
import { counter, gauge, histogram, requestSeconds } from "../../metrics/definition.ts";

/** All metrics of the workload. Every node reports the whole cluster, so aggregate the gauges with `max`, not `sum`. */
export const vectorMetrics = {
  searchDuration: histogram(
    "search_duration_seconds",
    "Latency of successful searches, including the embedding of the query.",
    [],
    requestSeconds,
  ),
  searches: counter(
    "search_requests_total",
    "Successful searches, by mode (vector, keyword, hybrid, sparse, fusion, order).",
    ["mode"],
  ),
  cacheHits: counter("search_cache_hits_total", "Searches served from the result cache."),
  documents: gauge("db_documents_total", "Documents, by collection.", ["collection"]),
  documentLimit: gauge("db_documents_limit", "The value of vectors.max_documents."),
  written: counter("db_documents_written_total", "Documents written through this node."),
  deleted: counter("db_documents_deleted_total", "Documents deleted through this node."),
  rejected: counter(
    "db_writes_rejected_total",
    "Writes rejected with 507, by reason (documents, collections, memory, disk, store).",
    ["reason"],
  ),
  blocked: gauge(
    "db_writes_blocked",
    "1 while new documents are rejected, by reason (documents, memory, disk, store).",
    ["reason"],
  ),
  storeUsage: gauge("db_store_usage_ratio", "Size of the documents in etcd, as a share of half of its quota."),
  diskUsage: gauge("db_disk_usage_bytes", "Size of the store and the search index on disk."),
  diskReads: counter("db_disk_reads_total", "Blocks of 512 bytes that the node process has read from disk."),
  diskWrites: counter("db_disk_writes_total", "Blocks of 512 bytes that the node process has written to disk."),
  indexUp: gauge("index_up", "1 if the search index follows the store, and can serve every collection."),
  replicasDegraded: gauge(
    "index_replicas_degraded",
    "1 while a replica in Weaviate is down, is being copied, rejects documents, or awaits a repair.",
  ),
  indexMemory: gauge("index_memory_bytes", "Estimated memory that the HNSW graphs need for all stored vectors."),
  indexMemoryLimit: gauge("index_memory_limit_bytes", "Memory available to the HNSW graphs."),
  indexBacklog: gauge("index_backlog_vectors", "Vectors that are not in a graph yet. Each search scans them."),
  indexRebuilds: counter("index_rebuilds_total", "Completed rebuilds of HNSW graphs."),
  embeddings: counter("embedding_requests_total", "Requests to the embedding endpoint, by result (success, error).", [
    "result",
  ]),
  embeddingDuration: histogram(
    "embedding_duration_seconds",
    "Latency of successful requests to the embedding endpoint.",
    [],
    requestSeconds,
  ),
} as const;
