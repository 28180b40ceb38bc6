/** Metrics of a node's managed etcd, which the node re-exports. They keep etcd's names and have no system prefix. */
import { counter, gauge } from "./definition.ts";

/**
 * The operationally relevant subset of etcd's six hundred metrics. Names that start with `process_` get an `etcd_` prefix,
 * because the node's process has the same metrics.
 */
export const engineMetrics = {
  up: gauge("etcd_up", "1 if this node's managed etcd responds to clients."),
  restarts: counter("etcd_restarts_total", "Restarts of this node's managed etcd."),
  hasLeader: gauge("etcd_server_has_leader", "1 if the member has a leader."),
  isLeader: gauge("etcd_server_is_leader", "1 if the member is the leader."),
  isLearner: gauge("etcd_server_is_learner", "1 if the member is a learner, which does not vote."),
  leaderChanges: counter("etcd_server_leader_changes_seen_total", "Leader changes that the member has seen."),
  proposalsCommitted: gauge("etcd_server_proposals_committed_total", "Raft proposals committed."),
  proposalsApplied: gauge("etcd_server_proposals_applied_total", "Raft proposals that the member has applied."),
  proposalsPending: gauge("etcd_server_proposals_pending", "Raft proposals waiting to be committed."),
  proposalsFailed: counter("etcd_server_proposals_failed_total", "Raft proposals that failed."),
  quota: gauge("etcd_server_quota_backend_bytes", "Storage quota of the etcd database."),
  fsync: {
    name: "etcd_disk_wal_fsync_duration_seconds",
    type: "histogram",
    help: "Latency of fsync calls on etcd's write-ahead log (WAL).",
    labels: [],
  },
  commit: {
    name: "etcd_disk_backend_commit_duration_seconds",
    type: "histogram",
    help: "Latency of etcd's backend commits.",
    labels: [],
  },
  databaseSize: gauge(
    "etcd_mvcc_db_total_size_in_bytes",
    "Total size of the etcd database, including fragmented space.",
  ),
  databaseSizeInUse: gauge(
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "In-use size of the etcd database, excluding the space that defragmentation would free.",
  ),
  peerRoundTrip: {
    name: "etcd_network_peer_round_trip_time_seconds",
    type: "histogram",
    help: "Round-trip time to another member.",
    labels: ["To"],
  },
  residentMemory: gauge("etcd_process_resident_memory_bytes", "Resident memory of the etcd process."),
  cpuSeconds: counter("etcd_process_cpu_seconds_total", "CPU time of the etcd process."),
  openFiles: gauge("etcd_process_open_fds", "Open file descriptors of the etcd process."),
} as const;
