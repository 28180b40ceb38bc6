/** The command line and the environment of a Weaviate process. Pure. */
import type { NodeConfig } from "@quorumkit/schema";
import { portOffsets } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import type { Instance } from "./records.ts";

export interface Launch {
  readonly name: string;
  /** The IPv4 address to listen on. */
  readonly address: string;
  readonly directory: string;
  readonly secret: string;
  readonly memoryLimit: number;
  readonly peers: readonly Instance[];
  /** `bootstrap` starts a new Raft cluster, and `recover` makes this instance the only voter of its existing one. */
  readonly mode: "bootstrap" | "join" | "recover";
}

/** More than a cluster has instances. */
const unreachableVoterCount = 32;

/** The most results of one query. */
export const maxResults = 100_000;

export function describeLaunch(
  launch: Launch,
  { vectors }: NodeConfig,
): { args: string[]; env: Record<string, string> } {
  const { name, address, secret, peers, mode } = launch;
  const { port, raftPort } = vectors.weaviate;
  // An instance votes only if it is among the expected voters, and bootstraps a new cluster once all of them have no leader.
  // Names that never appear let a joining instance vote, and keep it from bootstrapping.
  const voters = [name, ...peers.map((peer) => peer.name)];
  while (mode !== "bootstrap" && voters.length < unreachableVoterCount) voters.push(`unused.${voters.length}`);
  const env = {
    PERSISTENCE_DATA_PATH: launch.directory,
    CLUSTER_HOSTNAME: name,
    CLUSTER_BIND_ADDR: address,
    CLUSTER_GOSSIP_BIND_PORT: port + portOffsets.gossip,
    CLUSTER_DATA_BIND_PORT: port + portOffsets.data,
    // Weaviate exits if it reaches none of these, so the list includes its own address.
    CLUSTER_JOIN: [{ host: address, port }, ...peers]
      .map((each) => `${each.host}:${each.port + portOffsets.gossip}`)
      .join(","),
    // Also lets a restarted pod reuse its name at a new address after 5 seconds instead of 60.
    MEMBERLIST_FAST_FAILURE_DETECTION: true,
    GRPC_PORT: port + portOffsets.grpc,
    RAFT_PORT: raftPort,
    RAFT_INTERNAL_RPC_PORT: raftPort + 1,
    RAFT_JOIN: voters.map((voter) => `${voter}:${raftPort}`).join(","),
    RAFT_BOOTSTRAP_EXPECT: voters.length,
    RAFT_BOOTSTRAP_TIMEOUT: 86_400,
    RAFT_TIMEOUTS_MULTIPLIER: 1,
    // By default, each write asks the Raft leader for its class. If that leader has stopped, the query has no timeout.
    COLLECTION_RETRIEVAL_STRATEGY: "LocalOnly",
    // A stopping instance fails its probes, but completes replication requests until the other members have noticed.
    RAFT_DRAIN_SLEEP: "2s",
    RAFT_ENABLE_ONE_NODE_RECOVERY: mode === "recover",
    RAFT_FORCE_ONE_NODE_RECOVERY: mode === "recover",

    AUTHENTICATION_ANONYMOUS_ACCESS_ENABLED: false,
    AUTHENTICATION_APIKEY_ENABLED: true,
    AUTHENTICATION_APIKEY_ALLOWED_KEYS: secret,
    AUTHENTICATION_APIKEY_USERS: "quorumkit",
    CLUSTER_BASIC_AUTH_USERNAME: "quorumkit",
    CLUSTER_BASIC_AUTH_PASSWORD: secret,
    DISABLE_TELEMETRY: true,
    GO_PROFILING_DISABLE: true,
    DISABLE_GRAPHQL: true,
    API_BASED_MODULES_DISABLED: true,
    AUTOSCHEMA_ENABLED: false,

    GOMEMLIMIT: Math.floor(launch.memoryLimit),
    // The node rejects writes at its own watermark. Weaviate's would block deletes too, and never ends.
    DISK_USE_READONLY_PERCENTAGE: 0,
    // An instance is then ready only if it can serve and repair all of its replicas.
    DISABLE_LAZY_LOAD_SHARDS: true,
    QUERY_MAXIMUM_RESULTS: maxResults,
    REPLICA_MOVEMENT_ENABLED: true,
    ASYNC_REPLICATION_FREQUENCY: "10s",
    ASYNC_REPLICATION_PROPAGATION_DELAY: "2s",
    // The default of 16 takes 2 MiB per shard.
    ASYNC_REPLICATION_HASHTREE_HEIGHT: 12,
  };
  return {
    args: ["--scheme", "http", "--host", address, "--port", String(port + portOffsets.http)],
    env: Object.fromEntries(Object.entries(env).map(([variable, value]) => [variable, String(value)])),
  };
}
