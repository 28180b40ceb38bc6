/** Peer-to-peer metrics. */
import { counter, gauge } from "./definition.ts";

/** All metrics of the libp2p host. */
export const p2pMetrics = {
  peersConnected: gauge("p2p_peers_connected", "Peers that this node has a libp2p connection to."),
  workerRestarts: counter("p2p_worker_restarts_total", "Restarts of the libp2p worker thread after a failure."),
  gossipMessages: counter(
    "p2p_gossip_messages_total",
    "Gossip messages about node load, by direction (sent, received, dropped).",
    ["direction"],
  ),
  blockBytes: counter("p2p_block_bytes_total", "Bytes of blocks transferred, by direction (sent, received).", [
    "direction",
  ]),
  dialFailures: counter(
    "p2p_dial_failures_total",
    "Dials that failed because the peer did not respond or was not admitted.",
  ),
  refusedPeers: counter(
    "p2p_refused_peers_total",
    "Connections rejected because the peer is not a node of the cluster or did not prove that it has the join token.",
  ),
} as const;
