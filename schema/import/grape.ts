/** Imports the Grape vector database's YAML config files: the node, TLS, role, API key and tuning files. */
import { addressHost, addressPort, mebibytes, milliseconds, seconds, fromBoolean } from "./conversions.ts";
import type { Draft } from "./draft.ts";
import { addressReason, countPeers, identityReason } from "./nodes.ts";
import { dropped, handled, option, options, type Format } from "./types.ts";

const inMilliseconds = { conversion: milliseconds, reason: "converted from milliseconds to a duration" };
const inMebibytes = { conversion: mebibytes, reason: "converted from MiB to a size" };

export const grape: Format = {
  name: "grape",
  entries: [
    dropped("node.id", "import.node-identity", identityReason),
    dropped("node.role", "grape.static_role", "the leader is elected, not configured"),
    option("node.listen_address", "api.host", { conversion: addressHost, reason: "the host part of the address" }),
    option("node.listen_address", "api.port", { conversion: addressPort, reason: "the port of the address" }),
    option("node.raft_address", "consensus.peer_port", {
      conversion: addressPort,
      reason: "only the port is used; etcd binds to the same address as the API",
      ruling: "grape.peer_ports",
    }),
    option("node.data_dir", "storage.data_dir"),
    option("cluster.election_timeout_ms", "consensus.election_timeout", inMilliseconds),
    option("cluster.heartbeat_interval_ms", "consensus.heartbeat_interval", inMilliseconds),
    option("cluster.enable_tls", "p2p.tls.enabled"),
    ...options("cluster.tls_config", ["cert_file", "key_file", "ca_file", "verify_peer"], "p2p.tls"),
    option("database.vector_dimension", "vectors.dimension"),
    option("database.max_documents", "vectors.max_documents"),
    option("database.cache_size_mb", "vectors.cache.size", inMebibytes),
    option("database.vector_cache_mb", "vectors.cache.vectors", inMebibytes),
    option("database.metadata_cache_mb", "vectors.cache.metadata", inMebibytes),
    option("database.query_cache_mb", "vectors.cache.queries", inMebibytes),
    option("database.enable_compression", "vectors.compression"),
    option("database.batch_size", "vectors.writes.batch_size"),
    option("database.write_buffer_size_mb", "vectors.writes.buffer_size", inMebibytes),
    option("database.max_concurrent_writes", "vectors.writes.max_concurrent"),
    option("database.shard_count", "vectors.shards.count"),
    option("database.shard_size_limit_mb", "vectors.shards.size_limit", inMebibytes),
    option("database.enable_shard_compression", "vectors.shards.compression"),
    dropped(
      "database.shard_assignments",
      "grape.shard_numbers",
      "shards are placed automatically and cannot be assigned manually",
    ),
    option("database.replication_factor", "vectors.replication_factor"),
    option("database.async_replication", "replication.mode", {
      conversion: fromBoolean("async", "sync"),
      reason: "converted from a boolean to sync or async",
      ruling: "grape.async_vs_acid",
    }),
    option("database.replication_timeout_ms", "replication.timeout", inMilliseconds),
    option("index.type", "vectors.index.type"),
    option("index.hnsw_m", "vectors.index.hnsw.m"),
    option("index.hnsw_ef_construction", "vectors.index.hnsw.ef_construction"),
    option("index.hnsw_ef_search", "vectors.index.hnsw.ef_search"),
    option("index.rebuild_threshold", "vectors.index.rebuild_threshold"),
    option("index.construction_threads", "vectors.index.construction_threads"),
    option("index.pq_segments", "vectors.index.pq_segments"),
    dropped("index.enable_graph_pruning", "import.graph-pruning", "the index prunes its graph automatically"),
    option("performance.num_threads", "vectors.search.threads"),
    option("performance.max_batch_size", "vectors.writes.max_batch_size"),
    option("performance.query_timeout_ms", "vectors.search.timeout", inMilliseconds),
    option("performance.enable_query_cache", "vectors.cache.query_results"),
    option("performance.cache_ttl_seconds", "vectors.cache.query_ttl", {
      conversion: seconds,
      reason: "converted from seconds to a duration",
    }),
    option("monitoring.enable_metrics", "monitoring.enabled"),
    option("monitoring.enable_tracing", "monitoring.tracing.enabled"),
    ...options("monitoring", ["metrics_port", "log_level"]),
    option("security.enable_auth", "security.auth.enabled"),
    option("security.api_keys_file", "security.api_keys_file"),
    option("security.enable_tls", "api.tls.enabled"),
    option("security.cert_file", "api.tls.cert_file"),
    option("security.key_file", "api.tls.key_file"),
    ...options("rbac.roles[]", ["name", "permissions"], "security.rbac.roles[]"),
    ...options("rbac.users[]", ["username", "password_hash", "roles"], "security.users[]"),
    ...options("api_keys[]", ["key", "name", "permissions", "expires_at"], "security.api_keys[]"),
    ...options("api_keys[].rate_limits", ["requests_per_second", "burst_size"], "security.api_keys[].rate_limits"),
    ...options("api_keys[].quotas", ["documents_per_day", "searches_per_day"], "security.api_keys[].quotas"),
    option("api_keys[].ip_whitelist", "security.api_keys[].ip_allowlist"),
    ...handled("cluster.enabled"),
    dropped("cluster.peers[].id", "import.node-addresses", addressReason),
    dropped("cluster.peers[].address", "grape.peer_ports", addressReason),
    ...handled("index.enable_binary_quantization", "index.enable_product_quantization"),
    ...handled("index.enable_parallel_construction"),
  ],
  finish: (draft) => {
    finishMembers(draft);
    finishQuantization(draft);
    finishConstruction(draft);
  },
};

function finishMembers(draft: Draft): void {
  const enabled = draft.readBoolean("cluster.enabled");
  const { isSingleNode } = countPeers(draft, ["cluster", "peers"], enabled);
  if (enabled !== undefined) {
    const reason = enabled ? "clustering is enabled if there is more than one member" : "the cluster has one member";
    draft.note({ kind: "dropped", from: "cluster.enabled", reason, ruling: "import.members" });
  }
  if (!isSingleNode || draft.get("consensus.peer_port") === undefined) return;
  draft.unset("consensus.peer_port");
  const reason = "a single node uses the embedded store, which has no Raft port";
  draft.note({ kind: "dropped", from: "node.raft_address", reason, ruling: "import.members" });
}

function finishQuantization(draft: Draft): void {
  const names = ["binary", "product"] as const;
  const given = names.flatMap((name) => {
    const from = `index.enable_${name}_quantization`;
    const on = draft.readBoolean(from);
    return on === undefined ? [] : [{ name, from, on }];
  });
  const [chosen, second] = given.filter(({ on }) => on);
  const to = "vectors.index.quantization";
  const reason = "one option selects the kind of quantization";
  for (const { from } of given) draft.convert(from, to, chosen?.name ?? "none", { reason });
  if (second === undefined) return;
  draft.problem({
    path: second.from,
    message: "binary and product quantization are mutually exclusive",
    got: true,
    want: "false, or enable_binary_quantization: false",
    rule: "one-quantization",
    ruling: "import.two-quantizations",
  });
}

/** Parallel construction is expressed by having more than one thread. */
function finishConstruction(draft: Draft): void {
  const from = "index.enable_parallel_construction";
  const parallel = draft.readBoolean(from);
  if (parallel === undefined) return;
  if (!parallel) {
    draft.convert(from, "vectors.index.construction_threads", 1, { reason: "serial construction means one thread" });
    return;
  }
  const reason = "parallel construction is expressed by construction_threads";
  draft.note({ kind: "dropped", from, reason, ruling: "import.parallel-construction" });
}
