/** Metrics of a node's managed etcd, which the node re-exports. They keep etcd's names and have no system prefix. */
import { counter, gauge } from "./definition.ts";

/**
 * The operationally relevant subset of etcd's six hundred metrics. Names that start with `process_` get an `etcd_` prefix,
 * because the node's process has the same metrics.
 */
export const engineMetrics = {
  up: gauge("etcd_up", "1 while the managed etcd of this node answers clients."),
  restarts: counter("etcd_restarts_total", "Starts of the managed etcd of this node after its first."),
  hasLeader: gauge("etcd_server_has_leader", "1 while the member knows a leader."),
  isLeader: gauge("etcd_server_is_leader", "1 while the member leads."),
  isLearner: gauge("etcd_server_is_learner", "1 while the member has no vote."),
  leaderChanges: counter("etcd_server_leader_changes_seen_total", "Changes of the leader that the member has seen."),
  proposalsCommitted: gauge("etcd_server_proposals_committed_total", "Proposals that a majority has."),
  proposalsApplied: gauge("etcd_server_proposals_applied_total", "Proposals that the member has carried out."),
  proposalsPending: gauge("etcd_server_proposals_pending", "Proposals that wait for a majority."),
  proposalsFailed: counter("etcd_server_proposals_failed_total", "Proposals that came to nothing."),
  quota: gauge("etcd_server_quota_backend_bytes", "Size that the database may have."),
  fsync: {
    name: "etcd_disk_wal_fsync_duration_seconds",
    type: "histogram",
    help: "Time of an fsync of the log.",
    labels: [],
  },
  commit: {
    name: "etcd_disk_backend_commit_duration_seconds",
    type: "histogram",
    help: "Time of a commit of the database.",
    labels: [],
  },
  databaseSize: gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the database."),
  databaseSizeInUse: gauge(
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "Size of the database without what a defragmentation would free.",
  ),
  peerRoundTrip: {
    name: "etcd_network_peer_round_trip_time_seconds",
    type: "histogram",
    help: "Time of a message to another member and back.",
    labels: ["To"],
  },
  residentMemory: gauge("etcd_process_resident_memory_bytes", "Memory of the etcd process."),
  cpuSeconds: counter("etcd_process_cpu_seconds_total", "Processor time of the etcd process."),
  openFiles: gauge("etcd_process_open_fds", "Files that the etcd process has open."),
} as const;
