/**
 * Options for the libp2p host: discovery, join requests, gossip and block transfer. It never handles membership or durable
 * state.
 */
import * as z from "zod";
import { portPattern } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, multiaddr, port } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { tls } from "./tls.ts";
import { locksOut, weakens } from "../kit/impact.ts";
import { extended, reduced } from "../kit/triggers.ts";

/** A local IP address and a TCP port. UDP is not supported. */
const listenMultiaddr = () =>
  matching(
    new RegExp(String.raw`^/(?:ip4/\d{1,3}(?:\.\d{1,3}){3}|ip6/[0-9A-Fa-f:]+)/tcp/${portPattern}$`),
    "a TCP multiaddr of this host, for example /ip4/0.0.0.0/tcp/4001",
  );

const peerId = () => matching(/^(?:12D3KooW|Qm|16Uiu2HA)[1-9A-HJ-NP-Za-km-z]{38,60}$/, "a libp2p peer ID");

const discovery = section(
  { title: "Discovery", description: "How nodes discover each other, in addition to p2p.bootstrap_peers." },
  {
    port: option(port().optional(), {
      description: "Second TCP port of the libp2p host, for firewalls that separate discovery from transfers.",
      apply: "rolling",
      impact: "none",
      example: 5001,
    }),
    mdns: section(
      { title: "mDNS", description: "Discovers nodes on the same LAN." },
      {
        enabled: option(z.boolean().default(true), {
          description: "Announces this node and discovers others with multicast DNS.",
          apply: "rolling",
          impact: "none",
        }),
      },
    ).prefault({}),
    dht: section(
      { title: "DHT", description: "Discovers nodes through a distributed hash table." },
      {
        // Bootstrap peers are enough for clusters of known nodes.
        enabled: option(z.boolean().default(false), {
          description: "Joins the distributed hash table (DHT) to discover nodes.",
          apply: "rolling",
          impact: "none",
        }),
        mode: option(z.enum(["server", "client"]).optional(), {
          description:
            "Whether the node serves DHT queries (`server`) or only sends them (`client`). Defaults to `server` for members and `client` for gateways.",
          apply: "rolling",
          impact: "none",
          example: "server",
        }),
      },
    ).prefault({}),
  },
);

export const p2p = section(
  { title: "P2P", description: "Node-to-node traffic: the libp2p host, and TLS between nodes." },
  {
    enabled: option(z.boolean().optional(), {
      description:
        "Runs the libp2p host, which uses about 50 MB of memory. It is enabled by default in multi-node ollamamax and maif clusters, whose nodes exchange models and files, and if bootstrap_peers or discovery.port is set.",
      apply: "rolling",
      impact: "none",
      example: true,
    }),
    listenAddr: option(listenMultiaddr().default("/ip4/127.0.0.1/tcp/4001"), {
      description: "Multiaddr that the libp2p host listens on. Use /ip4/0.0.0.0/tcp/4001 for all interfaces.",
      apply: "rolling",
      impact: "none",
    }),
    announceAddrs: option(z.array(multiaddr()).default([]), {
      description: "Multiaddrs to advertise to other nodes if they cannot reach the listen address.",
      apply: "rolling",
      impact: "none",
      example: ["/dns4/node-1/tcp/4001"],
    }),
    bootstrapPeers: option(z.array(multiaddr()).default([]), {
      description:
        "Multiaddrs of the peers to dial first. Leave it empty on a single node and on the first node of a cluster.",
      apply: "rolling",
      impact: "none",
      env: ["BOOTSTRAP_PEERS"],
      example: ["/dns4/node-1/tcp/4001/p2p/12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"],
    }),
    allowedPeers: option(z.array(peerId()).default([]), {
      description: "Peer IDs that may connect in addition to the cluster's nodes. All other peers are rejected.",
      apply: "hot",
      impact: [locksOut(reduced(), "those peers"), weakens(extended(), "the authentication of peers")],
      example: ["12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"],
    }),
    identityFile: option(absolutePath().optional(), {
      description:
        "Path of the private key from which the peer ID is derived. Defaults to `p2p.key` in the data directory.",
      apply: "restart",
      impact: "none",
      writes: "file-if-missing",
      example: "/var/lib/quorumkit/p2p.key",
    }),
    discovery: discovery.prefault({}),
    tls: tls({
      title: "TLS between nodes",
      description:
        "Mutual TLS (mTLS) for a managed etcd and for requests between nodes. Members are each other's clients, so a certificate must allow both serverAuth and clientAuth, and must cover the source address of the node's connections. Use a CA that is dedicated to this cluster, because any certificate that it signs grants access to etcd. libp2p traffic is always encrypted, with Noise.",
      verifyPeer: true,
      enabledDecides: ["kubernetes"],
    }).prefault({}),
  },
);

/** Returns the TCP port of a listen address. */
export function listenPort(listenAddr: string): number {
  return Number(listenAddr.slice(listenAddr.lastIndexOf("/") + 1));
}
