/** Options that describe a node's cluster and its peers. */
import * as z from "zod";
import { host, httpUrl } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, dnsLabel, port, token } from "../kit/string-formats.ts";
import { defaultEnginePorts } from "./consensus.ts";
import { hides } from "../kit/impact.ts";
import { changed } from "../kit/triggers.ts";

const peer = section(
  { title: "Peer", description: "Another node of the cluster." },
  {
    id: option(dnsLabel(), { description: "Node ID of the peer.", apply: "hot", impact: "none", example: "node-2" }),
    host: option(host(), {
      description: "Host name or IP address of the peer.",
      apply: "hot",
      impact: "none",
      example: "node-2",
    }),
    port: option(port().default(8080), { description: "API port of the peer.", apply: "hot", impact: "none" }),
    role: option(z.enum(["member", "gateway"]).default("member"), {
      description: "Role of the peer. A member votes and stores data; a gateway does neither.",
      apply: "hot",
      impact: "none",
    }),
    peerPort: option(port().default(defaultEnginePorts.peer), {
      description: "Port on which the peer's etcd serves other members.",
      apply: "hot",
      impact: "none",
    }),
    clientPort: option(port().default(defaultEnginePorts.client), {
      description: "Port on which the peer's etcd serves clients.",
      apply: "hot",
      impact: "none",
    }),
    p2pPort: option(port().default(4001), {
      description: "Port of the peer's libp2p host.",
      apply: "hot",
      impact: "none",
    }),
  },
);

export const cluster = section(
  {
    title: "Cluster membership",
    description:
      "The cluster that the node belongs to, and its peers. The components generate this section of a node config. A single node has no peers.",
  },
  {
    name: option(dnsLabel().default("default"), {
      description: "Name of the cluster. A data directory belongs to one cluster.",
      apply: "migrate",
      impact: hides(changed, "the data of the old cluster"),
      env: ["CLUSTER_NAME", "MAIF_CLUSTER_NAME"],
    }),
    peers: option(z.array(peer).default([]), {
      description:
        "The other nodes of the cluster, if they are known in advance. Only these nodes, and nodes registered with add-node, may join.",
      apply: "hot",
      impact: "none",
      entries: { noun: "peer", field: "id" },
      env: ["PEERS", "GRAPE_CLUSTER_PEERS"],
    }),
    joinAddress: option(httpUrl().optional(), {
      description:
        "API URL of any node of a running cluster. A node without data joins through this URL instead of bootstrapping a new cluster.",
      apply: "hot",
      impact: "none",
      example: "https://node-1:8443",
    }),
    joinToken: option(token(32).optional(), {
      description:
        "Shared secret with which a node proves that it may join the cluster. It is never sent over the network.",
      apply: "restart",
      impact: "none",
      secret: true,
      env: ["QUORUMKIT_JOIN_TOKEN"],
    }),
    joinTokenFile: option(absolutePath().optional(), {
      description: "Path of a file that contains only the join token.",
      apply: "restart",
      impact: "none",
      reads: "file",
      env: ["QUORUMKIT_JOIN_TOKEN_FILE"],
      example: "/etc/quorumkit/join-token",
    }),
  },
);
