/** Options for the engine that stores membership, leadership and task state: SQLite on one host, etcd on several. */
import { z } from "zod";
import { etcdUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";

/** The default ports of a managed etcd. */
export const defaultEnginePorts = { client: 2379, peer: 2380 } as const;

export const consensus = section(
  { title: "Consensus", description: "The engine that members agree through, and its timing." },
  {
    engine: option(z.enum(["embedded", "etcd"]).optional(), {
      description:
        "What holds the state: SQLite in the node, or etcd. Embedded for a lone node, etcd for more, where none is given.",
      apply: "migrate",
      decides: serviceTargets,
      example: "etcd",
    }),
    mode: option(z.enum(["managed", "external"]).default("managed"), {
      description: "Whether the node starts and supervises etcd itself, or uses the one at endpoints.",
      apply: "migrate",
      decides: serviceTargets,
    }),
    endpoints: option(z.array(etcdUrl()).default([]), {
      description: "Client URLs of an external etcd.",
      apply: "rolling",
      example: ["https://etcd-1:2379", "https://etcd-2:2379", "https://etcd-3:2379"],
    }),
    binary: option(absolutePath().optional(), {
      description:
        "Program of a managed etcd, version 3.6. Without it the one that QUORUMKIT_ETCD names, else etcd on PATH; `pulumi up` gets one where there is none.",
      apply: "rolling",
      example: "/usr/local/bin/etcd",
    }),
    clientPort: option(port().optional(), {
      description: `Client port of a managed etcd, on the address of the API; ${defaultEnginePorts.client} where none is given.`,
      apply: "rolling",
      example: defaultEnginePorts.client,
    }),
    peerPort: option(port().optional(), {
      description: `Peer port of a managed etcd, on the address of the API; ${defaultEnginePorts.peer} where none is given.`,
      apply: "migrate",
      example: defaultEnginePorts.peer,
    }),
    tls: tls({
      title: "TLS to external endpoints",
      description: "Certificates for an external etcd. A managed one uses those of p2p.tls.",
      verifyPeer: true,
      filesAlone: true,
    }).prefault({}),
    algorithm: option(z.literal("raft").default("raft"), {
      description: "The consensus protocol; etcd has no other.",
      apply: "restart",
    }),
    electionTimeout: option(duration({ min: "50ms", max: "50s" }).default("5s"), {
      description:
        "How long members wait for a heartbeat before they elect a leader; etcd adds up to as much again by chance. At least 5x heartbeat_interval.",
      apply: "rolling",
    }),
    heartbeatInterval: option(duration({ min: "10ms", max: "10s" }).default("1s"), {
      description: "How often the leader shows that it is there; about the round trip between members.",
      apply: "rolling",
    }),
    clusterSize: option(z.int().min(1).max(7).optional(), {
      description: "Number of members that is expected; a check on the spec, since members says how many there are.",
      unit: "members",
      apply: "rolling",
      example: 3,
    }),
    snapshotThreshold: option(z.int().min(100).max(1_000_000).default(1_000), {
      description: "Log entries after which the state is written out as a snapshot.",
      unit: "entries",
      apply: "rolling",
    }),
    maxLogSize: option(z.int().min(1_000).max(10_000_000).default(10_000), {
      description:
        "Revisions that are kept for watches from a past one; fewer of large ones: on etcd where they would fill half of the quota, on a lone node beyond 10 kB each on average or the size of the live data, whichever is more. Members keep up to 5000 of them, and no more than the quota, in memory for others that fall behind.",
      unit: "revisions",
      apply: "rolling",
    }),
    // etcd allows at most 128 operations per transaction.
    maxBatchSize: option(z.int().min(1).max(128).default(100), {
      description: "Client writes that share one commit at most.",
      unit: "operations",
      apply: "rolling",
    }),
    requestTimeout: option(duration({ min: "100ms", max: "1m" }).default("5s"), {
      description: "How long a write or linearizable read waits for etcd before it is refused.",
      apply: "rolling",
    }),
    cacheSize: option(size({ min: "0B", max: "8Gi" }).default("64Mi"), {
      description:
        "State that a node keeps in memory, so that reads are answered without etcd; a larger state is read from etcd.",
      apply: "rolling",
    }),
    quota: option(size({ min: "64Mi", max: "8Gi" }).default("2Gi"), {
      description:
        "Size of etcd's database at which writes are refused until space is made; storage.max_size holds where it is smaller.",
      apply: "rolling",
    }),
  },
);

/** Returns the configured engine. The default is etcd in external mode or with more than one node, and otherwise embedded. */
export function engineOf(value: z.output<typeof consensus>, members: number, gateways = 0): "embedded" | "etcd" {
  return value.engine ?? (value.mode === "external" || members + gateways > 1 ? "etcd" : "embedded");
}
