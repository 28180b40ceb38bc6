/** Node metrics common to all workloads. */
import { backupMetrics } from "./backup.ts";
import { commitSeconds, counter, gauge, histogram, requestSeconds } from "./definition.ts";
import { faultToleranceMetrics } from "./fault-tolerance.ts";
import { regionMetrics } from "./regions.ts";

export const nodeMetrics = {
  nodeStatus: gauge("node_status", "1 while the node is ready to serve, else 0.", ["node_id"]),
  clusterSize: gauge("cluster_size", "Nodes of the cluster that this node knows to be active, itself among them."),
  leaderStatus: gauge("cluster_leader_status", "1 while this node leads, else 0.", ["node_id"]),
  nodesConnected: gauge("cluster_nodes_connected", "Other nodes that this node is connected to."),
  clusterMembers: gauge("cluster_members", "Nodes by their part in the consensus: voter, learner, gateway.", ["role"]),
  learnerLag: gauge("cluster_learner_lag_entries", "Log entries that a learner lacks before it can vote.", ["node_id"]),
  quorumOk: gauge(
    "cluster_quorum_ok",
    "1 while this node knows of a leader and a majority of the voters is healthy, else 0.",
  ),
  integrityOk: gauge("cluster_integrity_ok", "0 after a comparison that found members with different states, else 1."),
  term: gauge("raft_term", "The term; on a lone node, the number of its starts."),
  elections: counter(
    "raft_election_count_total",
    "Elections that this process has taken part in; a lone node wins one at its start.",
  ),
  leadershipChanges: counter("raft_leadership_changes_total", "Changes of the leader since the process started."),
  logEntries: gauge("raft_log_entries", "Revisions that are kept for watches."),
  requestDuration: histogram(
    "request_duration_seconds",
    "Time from a request's headers to the end of its answer.",
    ["method", "route", "status"],
    requestSeconds,
  ),
  requests: counter("request_total", "Answered requests.", ["method", "route", "status"]),
  requestsInFlight: gauge("requests_in_flight", "Requests being answered, event streams apart."),
  watches: gauge("kv_watches", "Open watches of the key-value space."),
  watchLimit: gauge(
    "kv_watches_limit",
    "Watches of the key-value space that may be open on this node at the same time.",
  ),
  commitDuration: gauge(
    "store_commit_duration_seconds",
    "Time of a durable commit over the latest 1024: the median, the 99th percentile and the longest.",
    ["quantile"],
  ),
  writeDuration: histogram(
    "store_write_duration_seconds",
    "Time that a transaction took until it was durable, waiting for its group included.",
    [],
    commitSeconds,
  ),
  commits: counter("store_commits_total", "Durable commits; many transactions share one."),
  revision: gauge("store_revision", "Revision of the store."),
  compactRevision: gauge(
    "store_compact_revision",
    "Oldest revision that a watch can start from; 0 before the first compaction.",
  ),
  keys: gauge("store_keys", "Live keys in the store."),
  storeSize: gauge("store_size_bytes", "Size of the database file, or of its write-ahead log.", ["file"]),
  storeUsed: gauge(
    "store_used_ratio",
    "Share of storage.max_size that live data takes; at 1 writes that add are refused; absent on etcd.",
  ),
  storeHealthy: gauge("store_healthy", "1 while the store takes writes, else 0."),
  diskFree: gauge("db_disk_free_bytes", "Space left on the disk of the data directory."),
  diskTotal: gauge("db_disk_total_bytes", "Size of the disk of the data directory."),
  configGeneration: gauge("config_generation", "1 at start, one more with each reload that changed something."),
  configReloadFailed: gauge("config_reload_failed", "1 if the latest reload was refused, else 0."),
  certificateExpiry: gauge(
    "tls_certificate_expiry_timestamp_seconds",
    "When the certificate in use ends, or the first of those that came with it, in seconds since the epoch.",
    ["use"],
  ),
  clockSkew: gauge(
    "cluster_clock_skew_seconds",
    "How far another node's clock is ahead of this one's (behind: below 0), as far as their latest exchange can tell.",
    ["peer"],
  ),
  memoryUsage: gauge("db_memory_usage_bytes", "Memory in use by the node and its consensus engine."),
  memoryLimit: gauge(
    "db_memory_limit_bytes",
    "Memory that the node may have: the limit of its container or unit, else that of the machine.",
  ),
  breakerOpen: gauge(
    "breaker_open",
    "1 while a circuit breaker keeps requests away from its target (api/ and the node id), else 0.",
    ["target"],
  ),
  ...faultToleranceMetrics,
  ...backupMetrics,
  ...regionMetrics,
  buildInfo: gauge("build_info", "Always 1; the labels say what runs.", ["version", "system", "engine"]),
  nodeLabel: gauge(
    "node_label_info",
    "Always 1; a series for each of node.labels, with its name and value; absent without any.",
    ["node_id", "label", "value"],
  ),
} as const;
