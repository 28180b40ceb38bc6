/** Peer-to-peer metrics. */
import { counter, gauge } from "./definition.ts";

/** All metrics of the libp2p host. */
export const p2pMetrics = {
  peersConnected: gauge("p2p_peers_connected", "Peers that this node has a libp2p connection to."),
  workerRestarts: counter(
    "p2p_worker_restarts_total",
    "Times that the worker thread of libp2p was started anew after a failure.",
  ),
  gossipMessages: counter("p2p_gossip_messages_total", "Load records, by direction (sent, received, dropped).", [
    "direction",
  ]),
  blockBytes: counter("p2p_block_bytes_total", "Bytes of blocks, by direction (sent, received).", ["direction"]),
  dialFailures: counter("p2p_dial_failures_total", "Peers that were called and did not answer, or were not let in."),
  refusedPeers: counter(
    "p2p_refused_peers_total",
    "Connections refused because the peer is no node of the cluster, or did not prove the join token.",
  ),
} as const;
