/** Options for the engine that stores membership, leadership and task state: SQLite on one host, etcd on several. */
import * as z from "zod";
import { etcdUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";
import { hides, locksOut } from "../kit/impact.ts";
import { changed, sizeLowered, when } from "../kit/triggers.ts";
import { toList } from "../kit/entries.ts";

const allReplaced = when("replaced entirely", ({ before, after }) => {
  const old = toList(before);
  return old.length > 0 && !old.some((endpoint) => toList(after).includes(endpoint));
});

/** The default ports of a managed etcd. */
export const defaultEnginePorts = { client: 2379, peer: 2380 } as const;

export const consensus = section(
  {
    title: "Consensus",
    description: "The store that holds the cluster's state (SQLite or etcd), and its Raft settings.",
  },
  {
    engine: option(z.enum(["embedded", "etcd"]).optional(), {
      description:
        "Store for the cluster's state: `embedded` (SQLite) or `etcd`. Defaults to `embedded` for a single node and to `etcd` otherwise.",
      apply: "migrate",
      impact: hides(changed, "the data in the old store"),
      decides: serviceTargets,
      example: "etcd",
    }),
    mode: option(z.enum(["managed", "external"]).default("managed"), {
      description:
        "Whether the node starts and supervises its own etcd (`managed`) or connects to consensus.endpoints (`external`).",
      apply: "migrate",
      impact: hides(changed, "the data in the old store"),
      decides: serviceTargets,
    }),
    endpoints: option(z.array(etcdUrl()).default([]), {
      description: "Client URLs of an external etcd.",
      apply: "rolling",
      impact: hides(allReplaced, "the data in the old etcd if the new one is a different cluster"),
      example: ["https://etcd-1:2379", "https://etcd-2:2379", "https://etcd-3:2379"],
    }),
    binary: option(absolutePath().optional(), {
      description:
        "Path of the etcd 3.6 executable for a managed etcd. Defaults to QUORUMKIT_ETCD, then to `etcd` on the PATH. `pulumi up` provides it if neither exists.",
      apply: "rolling",
      impact: "none",
      example: "/usr/local/bin/etcd",
    }),
    clientPort: option(port().optional(), {
      description: `Client port of a managed etcd, which binds to the same address as the API. Defaults to ${defaultEnginePorts.client}.`,
      apply: "rolling",
      impact: "none",
      example: defaultEnginePorts.client,
    }),
    peerPort: option(port().optional(), {
      description: `Peer port of a managed etcd, which binds to the same address as the API. Defaults to ${defaultEnginePorts.peer}.`,
      apply: "migrate",
      impact: "none",
      example: defaultEnginePorts.peer,
    }),
    tls: tls({
      title: "TLS for an external etcd",
      description: "Certificates for connecting to an external etcd. A managed etcd uses p2p.tls instead.",
      verifyPeer: true,
      verifyPeerDescription:
        "Verifies that etcd's certificate is signed by a CA in ca_file and is valid for the endpoint's host. Disable it only for tests.",
    }).prefault({}),
    algorithm: option(z.literal("raft").default("raft"), {
      description: "Consensus protocol. etcd supports only Raft.",
      apply: "restart",
      impact: "none",
    }),
    electionTimeout: option(duration({ min: "50ms", max: "50s" }).default("5s"), {
      description:
        "How long a follower waits for a heartbeat before it starts an election. etcd randomizes the wait, up to twice this value. Must be at least 5x heartbeat_interval.",
      apply: "rolling",
      impact: "none",
    }),
    heartbeatInterval: option(duration({ min: "10ms", max: "10s" }).default("1s"), {
      description: "Time between the leader's heartbeats. Set it to about the round-trip time between members.",
      apply: "rolling",
      impact: "none",
    }),
    clusterSize: option(z.int().min(1).max(7).optional(), {
      description: "Expected number of members. It is only validated against `members`, which sets the actual number.",
      unit: "members",
      apply: "rolling",
      impact: "none",
      example: 3,
    }),
    snapshotThreshold: option(z.int().min(100).max(1_000_000).default(1_000), {
      description: "Number of Raft log entries after which etcd takes a snapshot.",
      unit: "entries",
      apply: "rolling",
      impact: "none",
    }),
    maxLogSize: option(z.int().min(1_000).max(10_000_000).default(10_000), {
      description:
        "Number of revisions that compaction keeps, so that a watch can start from a past revision. Fewer are kept if they are large: on etcd, if they would fill half of the quota; on SQLite, if they exceed both an average of 10 kB each and the size of the live data. Members also keep 500 to 5000 of them in memory for lagging followers, depending on the quota and the memory limit.",
      unit: "revisions",
      apply: "rolling",
      impact: "none",
    }),
    // etcd allows at most 128 operations per transaction.
    maxBatchSize: option(z.int().min(1).max(128).default(100), {
      description: "Maximum number of client writes in one etcd transaction. The embedded store ignores it.",
      unit: "operations",
      apply: "rolling",
      impact: "none",
    }),
    requestTimeout: option(duration({ min: "100ms", max: "1m" }).default("5s"), {
      description: "How long a write or a linearizable read waits for etcd before it fails.",
      apply: "rolling",
      impact: "none",
    }),
    cacheSize: option(size({ min: "0B", max: "8Gi" }).default("64Mi"), {
      description:
        "Size of the node's in-memory copy of the state, which serves reads without a request to etcd. If the state is larger, the largest key prefixes are evicted, and only their reads go to etcd. The embedded store ignores it.",
      apply: "rolling",
      impact: "none",
    }),
    // etcd suggests at most 8Gi of data. The reserve comes on top of that.
    quota: option(size({ min: "64Mi", max: "10Gi" }).default("2Gi"), {
      description:
        "Storage quota of the etcd database. If 85% of it is in use, nodes reject new data. The rest is reserved for updates and deletions. If storage.max_size is smaller, it applies instead.",
      apply: "rolling",
      impact: locksOut(sizeLowered, "writers once the store reaches the quota"),
    }),
  },
);

/** Returns the configured engine. The default is etcd in external mode or with more than one node, and otherwise embedded. */
export function engineOf(value: z.output<typeof consensus>, members: number, gateways = 0): "embedded" | "etcd" {
  return value.engine ?? (value.mode === "external" || members + gateways > 1 ? "etcd" : "embedded");
}
