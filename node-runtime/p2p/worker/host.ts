/** The libp2p host: transports, services and connection gating. */
import { createHash } from "node:crypto";
import { gossipsub } from "@libp2p/gossipsub";
import { identify } from "@libp2p/identify";
import type { ConnectionGater, Ed25519PrivateKey } from "@libp2p/interface";
import { noise } from "@libp2p/noise";
import { ping } from "@libp2p/ping";
import { tcp } from "@libp2p/tcp";
import { yamux } from "@libp2p/yamux";
import { createLibp2p, type Libp2pOptions } from "libp2p";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { WorkerSettings } from "../settings.ts";
import { P2pError } from "../errors.ts";
import type { PeerContext } from "./context.ts";
import { loadTopic } from "./gossip.ts";
import { forTrusted, type Trust } from "./trust.ts";

/** Clusters are small. This also caps the total connections that strangers can open. */
const connectionLimit = 200;

/** Returns a cluster identifier that fits into one DNS label. */
function clusterTag(cluster: string): string {
  return createHash("sha256").update(cluster).digest("hex").slice(0, 16);
}

function dhtProtocol(cluster: string): string {
  return `/quorumkit/${clusterTag(cluster)}/kad/1`;
}

/** Rejects connections in both directions by peer ID, as soon as the Noise handshake reveals it. */
function createGater(trust: Trust, onRejected: (peerId: string) => void): ConnectionGater {
  const deny = (peer: { toString(): string }): boolean => {
    const peerId = peer.toString();
    if (trust.admits(peerId)) return false;
    onRejected(peerId);
    return true;
  };
  return {
    denyDialPeer: deny,
    denyInboundEncryptedConnection: deny,
    denyOutboundEncryptedConnection: deny,
  };
}

type Discovery = NonNullable<Libp2pOptions["peerDiscovery"]>;

/** Rarely used modules are loaded lazily. */
async function loadDiscovery({ mdns, cluster }: WorkerSettings): Promise<Discovery> {
  if (!mdns) return [];
  const module = await import("@libp2p/mdns");
  return [module.mdns({ serviceTag: `_qk-${clusterTag(cluster)}._udp.local` })];
}

async function loadDht({ dht, cluster }: WorkerSettings, trust: Trust) {
  if (dht === "off") return {};
  const { kadDHT, passthroughMapper } = await import("@libp2p/kad-dht");
  return {
    dht: forTrusted(
      trust,
      kadDHT({
        protocol: dhtProtocol(cluster),
        clientMode: dht === "client",
        peerInfoMapper: passthroughMapper,
        allowQueryWithZeroPeers: true,
      }),
    ),
  };
}

/**
 * Creates and starts the host.
 * @throws P2pError p2p-port-in-use, p2p-start-failed
 */
export async function startHost(
  settings: WorkerSettings,
  privateKey: Ed25519PrivateKey,
  trust: Trust,
  onRejected: (peerId: string) => void,
): Promise<PeerContext["host"]> {
  const dht = await loadDht(settings, trust);
  const host = await createLibp2p({
    start: false,
    privateKey,
    addresses: { listen: [...settings.listen], announce: [...settings.announce] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [
      // The window must not exceed a paused stream's buffer, or a slow disk would abort the transfer.
      yamux({ streamOptions: { maxStreamWindowSize: 1024 ** 2, maxReadBufferLength: 4 * 1024 ** 2 } }),
    ],
    connectionGater: createGater(trust, onRejected),
    connectionManager: {
      maxConnections: connectionLimit,
      dialTimeout: settings.timings.dial,
      addressDialTimeout: settings.timings.dial,
      // Several nodes may dial from one host at the same time.
      inboundConnectionThreshold: 50,
      maxIncomingPendingConnections: 20,
      reconnectRetries: 0,
    },
    peerDiscovery: await loadDiscovery(settings),
    services: {
      identify: identify(),
      ping: ping(),
      gossip: forTrusted(
        trust,
        gossipsub({
          // Tuned for three to seven nodes.
          D: 3,
          Dlo: 2,
          Dhi: 4,
          Dscore: 2,
          Dout: 1,
          doPX: false,
          fallbackToFloodsub: false,
          allowPublishToZeroTopicPeers: true,
          allowedTopics: [loadTopic(settings.cluster)],
          maxInboundDataLength: 4096,
        }),
      ),
      ...dht,
    },
  });
  try {
    await host.start();
  } catch (error) {
    const reason = getErrorMessage(error);
    await host.stop();
    throw reason.includes("EADDRINUSE")
      ? new P2pError(
          "p2p-port-in-use",
          `p2p.listen_addr: ${settings.listen.join(" or ")} is in use by another process; stop it, or choose another port`,
        )
      : new P2pError("p2p-start-failed", `the libp2p host failed to start: ${reason}`, error);
  }
  return host;
}
