/** Imports the Coordinator's JSON config files: the node config, recovery config and tuning blocks. */
import { valueAt } from "../kit/problems.ts";
import { parseSize } from "../kit/size.ts";
import { bytes, logLevel, mebibytes, megabytes, milliseconds, seconds, sqliteFile } from "./conversions.ts";
import type { Draft } from "./draft.ts";
import { addressReason, countPeers, identityReason, importCommonValue } from "./nodes.ts";
import { dropped, handled, option, type Format } from "./types.ts";

const unit = "coordinator.shared_timeouts_units";
const inMilliseconds = { conversion: milliseconds, reason: "converted from milliseconds to a duration" };
const inSeconds = {
  conversion: seconds,
  reason: "the value has no unit, and was read as seconds",
  ruling: unit,
};
/** The default of resources.requests.memory. */
const defaultMemoryRequest = "2Gi";

export const coordinator: Format = {
  name: "coordinator",
  entries: [
    dropped("node_id", "import.node-identity", identityReason),
    option("port", "api.port"),
    option("data_dir", "storage.data_dir"),
    option("db_path", "storage.database.path", {
      conversion: sqliteFile,
      reason: "quorumkit uses SQLite, which cannot open a DuckDB file; you must migrate the data separately",
      ruling: "import.duckdb-file",
    }),
    option("log_level", "monitoring.log_level", {
      conversion: logLevel,
      reason: "converted to quorumkit's lower-case log levels",
    }),
    option("election_timeout_max", "consensus.election_timeout", inMilliseconds),
    dropped(
      "election_timeout_min",
      "import.election-timeout",
      "etcd has one election timeout and randomizes it; election_timeout_max is used",
    ),
    option("heartbeat_interval", "consensus.heartbeat_interval", inMilliseconds),
    option("snapshot_threshold", "consensus.snapshot_threshold"),
    option("max_log_size", "consensus.max_log_size"),
    option("max_batch_size", "consensus.max_batch_size"),
    option("max_memory_mb", "resources.limits.memory", {
      conversion: mebibytes,
      reason: "converted from MiB to a size",
    }),
    option("enable_prometheus", "monitoring.enabled"),
    option("prometheus_port", "monitoring.metrics_port"),
    option("enable_auth", "security.auth.enabled"),
    option("auth_type", "security.auth.providers[0].type"),
    option("jwt_secret", "security.auth.providers[0].secret"),
    option("auth_users[].username", "security.users[].username"),
    option("auth_users[].password_hash", "security.users[].password_hash"),
    option("enable_tls", "api.tls.enabled"),
    option("cert_path", "api.tls.cert_file"),
    option("key_path", "api.tls.key_file"),
    option("connection_timeout", "network.connection_timeout", inSeconds),
    option("connection_retry_limit", "network.connection_retry_limit"),
    option("max_concurrent_connections", "network.max_concurrent_connections"),
    option("db_memory_limit", "storage.database.memory_limit", {
      conversion: megabytes,
      reason: "the value has no unit, and was read as MB",
      ruling: unit,
    }),
    option("db_pragma.journal_mode", "storage.database.journal_mode"),
    option("db_pragma.synchronous", "storage.database.synchronous"),
    option("db_pragma.cache_size", "storage.database.cache_size"),
    option("log_file", "monitoring.log_file"),
    option("log_max_size", "monitoring.log_max_size", { conversion: bytes, reason: "converted from bytes to a size" }),
    option("log_backup_count", "monitoring.log_backup_count"),
    option("log_raft_events", "monitoring.log_raft_events"),
    option("recovery_dir", "recovery.dir"),
    option("recovery_options.auto_restart", "recovery.auto_restart"),
    option("recovery_options.backup_before_recovery", "recovery.backup_before_recovery"),
    option("recovery_options.max_restart_attempts", "recovery.max_restart_attempts"),
    option("recovery_options.restart_cooldown", "recovery.restart_cooldown", inSeconds),
    ...handled("host", "enable_redundancy", "nodes[].port", "nodes[].data_dir"),
    ...["peers[].id", "peers[].host", "peers[].port", "nodes[].host"].map((from) =>
      dropped(from, "import.node-addresses", addressReason),
    ),
    dropped("nodes[].id", "import.node-identity", identityReason),
  ],
  finish: (draft) => {
    finishMembers(draft);
    finishNodes(draft);
    finishMemory(draft);
  },
};

function finishMembers(draft: Draft): void {
  const redundancy = draft.readBoolean("enable_redundancy");
  const { isSingleNode } = countPeers(draft, ["peers"], redundancy);
  if (redundancy !== undefined) {
    const reason = redundancy ? "a cluster is redundant if it has more than one member" : "the cluster has one member";
    const ruling = "coordinator.required_peers_vs_switch";
    draft.note({ kind: "dropped", from: "enable_redundancy", reason, ruling });
  }
  const host = valueAt(draft.source, ["host"]);
  if (host === undefined) return;
  if (isSingleNode) {
    draft.rename("host", "api.host", host, "the option has a different name in the spec");
  } else {
    const reason = "this is the address of one node, but api.host applies to all nodes";
    draft.note({ kind: "dropped", from: "host", reason, ruling: "import.node-addresses" });
  }
}

/** All nodes in a recovery config are members. */
function finishNodes(draft: Draft): void {
  const nodes = valueAt(draft.source, ["nodes"]);
  if (!Array.isArray(nodes) || nodes.length === 0) return;
  const reason = "converted to the number of nodes";
  draft.convert("nodes", "members", nodes.length, { reason, ruling: "import.members" });
  importCommonValue(draft, nodes, { path: ["port"], to: "api.port", ruling: "import.node-addresses" });
  importCommonValue(draft, nodes, {
    path: ["data_dir"],
    to: "storage.data_dir",
    ruling: "import.node-data-directories",
  });
}

/** The memory request must not exceed the limit. */
function finishMemory(draft: Draft): void {
  const limit = draft.get("resources.limits.memory");
  if (typeof limit !== "string" || parseSize(limit) >= parseSize(defaultMemoryRequest)) return;
  draft.set("resources.requests.memory", limit, ["max_memory_mb"]);
  draft.note({
    kind: "added",
    from: "",
    to: "resources.requests.memory",
    reason: `the default request of ${defaultMemoryRequest} would exceed the memory limit`,
    ruling: "import.memory-limit",
  });
}
