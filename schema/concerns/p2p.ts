/**
 * Options for the libp2p host: discovery, join requests, gossip and block transfer. It never handles membership or durable
 * state.
 */
import { z } from "zod";
import { portPattern } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, multiaddr, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";

/** A local IP address and a TCP port. UDP is not supported. */
const listenMultiaddr = () =>
  z
    .string()
    .regex(
      new RegExp(String.raw`^/(?:ip4/\d{1,3}(?:\.\d{1,3}){3}|ip6/[0-9A-Fa-f:]+)/tcp/${portPattern}$`),
      "a TCP multiaddr of this host, for example /ip4/0.0.0.0/tcp/4001",
    );

const peerId = () => z.string().regex(/^(?:12D3KooW|Qm|16Uiu2HA)[1-9A-HJ-NP-Za-km-z]{38,60}$/, "a libp2p peer id");

const discovery = section(
  { title: "Discovery", description: "How nodes find each other beside bootstrap_peers." },
  {
    port: option(port().optional(), {
      description: "A second TCP port of the libp2p host, for firewalls that keep discovery apart from transfers.",
      apply: "rolling",
      example: 5001,
    }),
    mdns: section(
      { title: "mDNS", description: "Finds nodes on the same LAN." },
      {
        enabled: option(z.boolean().default(true), {
          description: "Announces and looks for nodes by multicast DNS.",
          apply: "rolling",
        }),
      },
    ).prefault({}),
    dht: section(
      { title: "DHT", description: "Finds nodes through a distributed hash table." },
      {
        // Bootstrap peers are enough for clusters of known nodes.
        enabled: option(z.boolean().default(false), {
          description: "Takes part in the DHT.",
          apply: "rolling",
        }),
        mode: option(z.enum(["server", "client"]).optional(), {
          description: "Answers queries, or only asks. Where none is given members answer and gateways ask.",
          apply: "rolling",
          example: "server",
        }),
      },
    ).prefault({}),
  },
);

export const p2p = section(
  { title: "P2P", description: "Traffic between nodes outside of consensus." },
  {
    enabled: option(z.boolean().optional(), {
      description:
        "Turns the libp2p host on, which takes about 50 MB. Where none is given it is on in clusters of more than one node of ollamamax and maif, which give each other models and files, and where bootstrap_peers or discovery.port are given.",
      apply: "rolling",
      example: true,
    }),
    listenAddr: option(listenMultiaddr().default("/ip4/127.0.0.1/tcp/4001"), {
      description: "Address that the libp2p host listens on; /ip4/0.0.0.0/tcp/4001 for every interface.",
      apply: "rolling",
    }),
    announceAddrs: option(z.array(multiaddr()).default([]), {
      description: "Addresses that other nodes are told, where those it listens on can't be reached.",
      apply: "rolling",
      example: ["/dns4/node-1/tcp/4001"],
    }),
    bootstrapPeers: option(z.array(multiaddr()).default([]), {
      description: "Nodes to call first; empty on a single node and on the first of a cluster.",
      apply: "rolling",
      env: ["BOOTSTRAP_PEERS"],
      example: ["/dns4/node-1/tcp/4001/p2p/12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"],
    }),
    allowedPeers: option(z.array(peerId()).default([]), {
      description: "Peer ids that may connect beside the nodes of the cluster; everyone else is refused.",
      apply: "hot",
      example: ["12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"],
    }),
    identityFile: option(absolutePath().optional(), {
      description: "Private key that the peer id comes from; p2p.key in the data directory where none is given.",
      apply: "restart",
      writes: "file-if-missing",
      example: "/var/lib/quorumkit/p2p.key",
    }),
    discovery: discovery.prefault({}),
    tls: tls({
      title: "TLS between nodes",
      description:
        "Certificates of a managed etcd's peers and clients and of calls from node to node. Members are each other's clients: a certificate has to be good for both sides (serverAuth and clientAuth), and for the address that the node's connections come from. Name an authority of this cluster alone: every certificate that it signed opens etcd. libp2p itself is always encrypted (noise).",
      verifyPeer: true,
      enabledDecides: ["kubernetes"],
    }).prefault({}),
  },
);

/** Returns the TCP port of a listen address. */
export function listenPort(listenAddr: string): number {
  return Number(listenAddr.slice(listenAddr.lastIndexOf("/") + 1));
}
