/** Imports OllamaMax config files: node files, their sections, and fault tolerance settings. */
import { faultTolerance } from "../concerns/fault-tolerance.ts";
import { wirePath } from "../kit/naming.ts";
import { valueAt } from "../kit/problems.ts";
import { listOptions } from "../kit/walk.ts";
import { toList, multiaddrs } from "./conversions.ts";
import { identityReason } from "./nodes.ts";
import { dropped, option, options, type Entry, type Format } from "./types.ts";

const faultTolerancePath = "inference.fault_tolerance";

/** These settings map one-to-one to the `fault_tolerance` section. */
const faultToleranceEntries: Entry[] = listOptions(faultTolerance).map(({ path }) => ({
  ...option(`${faultTolerancePath}.${wirePath(path)}`, `fault_tolerance.${wirePath(path)}`),
  group: { from: faultTolerancePath, to: "fault_tolerance" },
}));

/** Sections that are also accepted as standalone files. */
const fragments = [
  "predictive_detection",
  "self_healing",
  "redundancy",
  "performance_tracking",
  "config_adaptation",
] as const;

const asList = {
  conversion: toList,
  reason: "converted from one node's value to a list that is assigned to all nodes round-robin",
  ruling: "import.node-place",
};

export const ollamamax: Format = {
  name: "ollamamax",
  entries: [
    dropped("node.id", "import.node-identity", identityReason),
    dropped("node.name", "import.node-identity", identityReason),
    option("node.region", "placement.region"),
    option("node.zone", "placement.zones", asList),
    option("node.rack", "placement.racks", asList),
    ...options("api", ["host", "port"]),
    ...options("api.tls", ["enabled", "cert_file", "key_file", "ca_file"]),
    option("p2p.listen_addr"),
    option("p2p.bootstrap_peers", "p2p.bootstrap_peers", {
      conversion: multiaddrs,
      reason: "a host name requires a /dns4 or /dns6 multiaddr",
      ruling: "ollamamax.multiaddr_hostname",
    }),
    ...options("p2p.discovery", ["mdns.enabled", "dht.enabled", "dht.mode"]),
    ...options("p2p.tls", ["enabled", "cert_file", "key_file"]),
    ...options("consensus", ["algorithm", "election_timeout", "heartbeat_interval"]),
    option("consensus.cluster_size", "members"),
    ...faultToleranceEntries,
    ...options("monitoring", ["enabled", "metrics_port", "log_level", "tracing.enabled", "tracing.sample_rate"]),
    option("auth.enabled", "security.auth.enabled"),
    option("auth.providers[].type", "security.auth.providers[].type"),
    ...["secret", "issuer", "audience", "client_id", "client_secret", "provider_url"].map((name) =>
      option(`auth.providers[].config.${name}`, `security.auth.providers[].${name}`),
    ),
    option("rbac.enabled", "security.rbac.enabled"),
    option("rbac.policies[].role", "security.rbac.roles[].name"),
    option("rbac.policies[].permissions", "security.rbac.roles[].permissions"),
    ...options("resources.requests", ["cpu", "memory"]),
    ...options("resources.limits", ["cpu", "memory"]),
    ...options("resources", ["cpu.reserved", "cpu.affinity", "memory.allocation", "memory.numa_policy"]),
    ...options("resources.storage", ["type", "direct_io", "read_ahead"]),
    ...options("gc", ["target_percentage", "max_pause", "concurrent_workers"]),
    ...options("network", ["send_buffer_size", "recv_buffer_size", "tcp_nodelay", "tcp_keepalive"]),
    ...options("network.connection_pool", ["max_connections", "idle_timeout", "max_lifetime"]),
    ...options("storage", ["data_dir", "wal_dir", "temp_dir", "max_size", "cleanup_interval", "retention_period"]),
    ...options("replication", ["mode", "min_replicas", "timeout", "conflict_resolution"]),
    ...options("replication.cross_region", ["enabled", "regions", "sync_interval"]),
    ...options("backup", ["enabled", "schedule", "retention", "storage.type"]),
    ...options("backup.storage.config", ["bucket", "region", "encryption"], "backup.storage"),
    ...options("recovery", ["enabled", "checkpoint_interval", "max_checkpoints"]),
  ],
  wrapFragment: (source) => {
    const names = Object.keys(source);
    if (names.length === 0 || !names.every((name) => fragments.some((fragment) => fragment === name)))
      return { source };
    return {
      source: { inference: { fault_tolerance: source } },
      note: {
        kind: "renamed",
        from: "",
        to: "fault_tolerance",
        reason: `the file is a fragment, and was read as the content of ${faultTolerancePath}`,
        ruling: "import.fragments",
      },
    };
  },
  finish: (draft) => {
    const peers = valueAt(draft.source, ["p2p", "bootstrap_peers"]);
    if (draft.get("members") !== undefined || !Array.isArray(peers) || peers.length === 0) return;
    const reason = "cluster_size is not set, so members is the bootstrap peers plus the node itself";
    draft.convert("p2p.bootstrap_peers", "members", peers.length + 1, { reason, ruling: "import.members" });
  },
};
