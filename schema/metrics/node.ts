/** Node metrics common to all workloads. */
import { backupMetrics } from "./backup.ts";
import { commitSeconds, counter, gauge, histogram, requestSeconds } from "./definition.ts";
import { faultToleranceMetrics } from "./fault-tolerance.ts";
import { regionMetrics } from "./regions.ts";

export const nodeMetrics = {
  nodeStatus: gauge("node_status", "1 if the node is ready to serve, otherwise 0.", ["node_id"]),
  clusterSize: gauge("cluster_size", "Number of active nodes that this node knows of, including itself."),
  leaderStatus: gauge("cluster_leader_status", "1 if this node is the leader, otherwise 0.", ["node_id"]),
  nodesConnected: gauge("cluster_nodes_connected", "Number of other nodes that this node is connected to."),
  clusterMembers: gauge("cluster_members", "Number of nodes, by role (voter, learner, gateway).", ["role"]),
  learnerLag: gauge("cluster_learner_lag_entries", "Log entries that a learner must catch up on before it can vote.", [
    "node_id",
  ]),
  quorumOk: gauge(
    "cluster_quorum_ok",
    "1 if this node has a leader and a majority of the voters is healthy, otherwise 0.",
  ),
  integrityOk: gauge(
    "cluster_integrity_ok",
    "0 if an integrity check found members with different states, otherwise 1.",
  ),
  term: gauge("raft_term", "Current Raft term; on a single node, the number of times it has started."),
  elections: counter(
    "raft_election_count_total",
    "Elections that this process has taken part in; a single node wins one when it starts.",
  ),
  // A gauge, because the name of a counter must end in _total.
  leaderElectionCount: gauge(
    "leader_election_count",
    "The same value as raft_election_count_total, under the name that OllamaMax's dashboards use.",
  ),
  leadershipChanges: counter("raft_leadership_changes_total", "Leader changes since the process started."),
  logEntries: gauge("raft_log_entries", "Number of revisions retained for watches."),
  requestDuration: histogram(
    "request_duration_seconds",
    "Request latency, from receiving the headers to the end of the response.",
    ["method", "route", "status"],
    requestSeconds,
  ),
  requests: counter("request_total", "Completed requests.", ["method", "route", "status"]),
  requestsInFlight: gauge("requests_in_flight", "Requests in flight, excluding event streams."),
  watches: gauge("kv_watches", "Open watches on the key-value store."),
  watchLimit: gauge("kv_watches_limit", "Maximum number of concurrent key-value watches on this node."),
  commitDuration: gauge(
    "store_commit_duration_seconds",
    "Latency of the last 1024 durable commits: the median, the 99th percentile and the maximum.",
    ["quantile"],
  ),
  writeDuration: histogram(
    "store_write_duration_seconds",
    "Latency until a transaction is durable, including the wait for its group commit.",
    [],
    commitSeconds,
  ),
  commits: counter("store_commits_total", "Durable commits; one commit can contain many transactions."),
  revision: gauge("store_revision", "Current revision of the store."),
  compactRevision: gauge(
    "store_compact_revision",
    "Oldest revision that a watch can start from; 0 before the first compaction.",
  ),
  keys: gauge("store_keys", "Live keys in the store."),
  storeSize: gauge("store_size_bytes", "Size of the database file, or of its write-ahead log.", ["file"]),
  storeUsed: gauge(
    "store_used_ratio",
    "Fraction of storage.max_size used by live data; at 1, writes that add data are rejected; absent on etcd.",
  ),
  storeHealthy: gauge("store_healthy", "1 if the store accepts writes, otherwise 0."),
  missingCopies: gauge(
    "missing_copies",
    "Copies of data outside the Raft log that this member should hold and does not; absent while it does not know.",
  ),
  diskFree: gauge("db_disk_free_bytes", "Free space on the disk that holds the data directory."),
  diskTotal: gauge("db_disk_total_bytes", "Size of the disk that holds the data directory."),
  configGeneration: gauge(
    "config_generation",
    "Config generation: starts at 1 and increases with each reload that changes the config.",
  ),
  configReloadFailed: gauge("config_reload_failed", "1 if the latest config reload was rejected, otherwise 0."),
  certificateExpiry: gauge(
    "tls_certificate_expiry_timestamp_seconds",
    "Unix time of the earliest expiry among the certificate in use and its chain.",
    ["use"],
  ),
  clockSkew: gauge(
    "cluster_clock_skew_seconds",
    "Estimated offset of a peer's clock from this node's clock at their latest exchange; negative if the peer is behind.",
    ["peer"],
  ),
  memoryUsage: gauge("db_memory_usage_bytes", "Memory used by the node and its store."),
  memoryLimit: gauge(
    "db_memory_limit_bytes",
    "Memory limit of the node's container or systemd unit, or the host's memory if there is none.",
  ),
  breakerOpen: gauge(
    "breaker_open",
    "1 if the circuit breaker for the target (api/ followed by the node ID) is open, otherwise 0.",
    ["target"],
  ),
  tracingSpans: counter(
    "tracing_spans_total",
    "Sampled spans, by outcome (exported, failed, dropped); absent if tracing is off.",
    ["outcome"],
  ),
  ...faultToleranceMetrics,
  ...backupMetrics,
  ...regionMetrics,
  buildInfo: gauge("build_info", "Always 1; the labels identify the version, system and engine.", [
    "version",
    "system",
    "engine",
  ]),
  nodeLabel: gauge(
    "node_label_info",
    "Always 1; one series for each entry of node.labels, with its name and value; absent if there are none.",
    ["node_id", "label", "value"],
  ),
} as const;
