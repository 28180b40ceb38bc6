/** Metrics of the `artifacts` workload. */
import { counter, gauge } from "../../metrics/definition.ts";

/** Every node reports the gauges that say "in the cluster", so aggregate those with `max`, not `sum`. */
export const artifactMetrics = {
  repositories: gauge("artifact_repositories", "Repositories in the cluster."),
  blobs: gauge("artifact_blobs", "Distinct blobs in the cluster."),
  storedBytes: gauge("artifact_stored_bytes", "Size of the distinct blobs in the cluster, without replicas."),
  garbageBytes: gauge("artifact_garbage_bytes", "Size of the deleted blobs in the cluster that still use storage."),
  uploads: gauge("artifact_uploads", "Incomplete uploads in the cluster."),
  quotaUsed: gauge(
    "artifact_quota_used_ratio",
    "The share of a storage quota that is in use, by its repository patterns. Only the leader reports it.",
    ["repositories"],
  ),
  transferred: counter(
    "artifact_transferred_bytes_total",
    "Content that clients sent to and received from this node, by direction (upload, download).",
    ["direction"],
  ),
  pushes: counter("artifact_pushes_total", "Manifests and versions pushed through this node."),
  rejected: counter(
    "artifact_uploads_rejected_total",
    "Uploads that this node rejected, by reason (size, digest, disk, placement, quota).",
    ["reason"],
  ),
  upstreamFetches: counter(
    "artifact_upstream_fetches_total",
    "Manifests and blobs that this node has requested from upstream registries, by result (stored, failed).",
    ["result"],
  ),
  blockReads: counter(
    "artifact_block_reads_total",
    "Verified blocks that this node read, by source (disk, cache, peer, bucket).",
    ["source"],
  ),
  storageErrors: counter(
    "artifact_storage_errors_total",
    "Blocks that this node could not read from any source, store with enough copies or delete, by operation (read, write).",
    ["operation"],
  ),
  corrupted: counter("artifact_blocks_corrupted_total", "Copies of blocks that failed verification on this node."),
  repaired: counter("artifact_blocks_repaired_total", "Missing or corrupted blocks that this node has replaced."),
  missingBlocks: gauge(
    "artifact_blocks_missing",
    "Blocks that this member should store and has not been able to repair. On gateways and with the backend s3: blobs that a read has found to be lost.",
  ),
  replicasWanted: gauge("artifact_replicas_wanted", "The effective replication factor; 1 with the backend s3."),
  replicasAvailable: gauge(
    "artifact_replicas_available",
    "Copies that a new block can get: the reachable members, up to the replication factor.",
  ),
  scrubOverdue: gauge(
    "artifact_scrub_overdue_seconds",
    "Time since this member's next scrub was due; 0 if it is not due or repair is disabled.",
  ),
  collectionOverdue: gauge(
    "artifact_garbage_collection_overdue_seconds",
    "Time since the next garbage collection in the cluster was due to finish; 0 if it is not due, disabled or paused.",
  ),
  collectedBytes: counter(
    "artifact_garbage_collected_bytes_total",
    "Blocks that this node has deleted from its disk or the bucket.",
  ),
  cacheBytes: gauge("artifact_cache_bytes", "Disk space used by this node's block cache."),
  cacheLimit: gauge("artifact_cache_limit_bytes", "The value of artifacts.cache_size; 0 on a node without a cache."),
  diskFree: gauge(
    "artifact_disk_free_bytes",
    "Disk space that new blocks may use. Only members with the backend filesystem report it.",
  ),
  diskSize: gauge("artifact_disk_size_bytes", "Size of the filesystem that stores this member's blocks."),
} as const;
