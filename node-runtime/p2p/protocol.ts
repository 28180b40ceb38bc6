/** The messages between the main thread and the libp2p worker. Types only, so neither side loads the other. */
import type { P2pErrorCode } from "./errors.ts";
import type { LoadRecord } from "./load-records.ts";

/** A cluster node as described by its presence record. */
export interface Member {
  nodeId: string;
  peerId: string;
  /** Multiaddrs, with or without the peer ID suffix. */
  addresses: readonly string[];
}

/** A node from `cluster.peers` whose peer ID is not known yet. */
export interface KnownNode {
  nodeId: string;
  address: string;
}

export interface FetchRequest {
  /** SHA-256 as 64 lowercase hex digits. */
  digest: string;
  /** Bytes. */
  size: number;
  /** Node IDs in the order to try. If undefined, every connected peer is tried. */
  providers: readonly string[] | undefined;
  /** The block's folder in the providers' `sharedBlockDirectory`. */
  folder?: string | undefined;
}

export interface FetchedBlock {
  path: string;
  /** Number of bytes that were already present. */
  resumedFrom: number;
  /** The nodes that sent part of the block. */
  sources: readonly string[];
}

/** Counter increments since the previous message. */
export interface Counts {
  gossipSent: number;
  gossipReceived: number;
  gossipDropped: number;
  blockBytesSent: number;
  blockBytesReceived: number;
  dialFailures: number;
  refusedPeers: number;
}

export type FromWorker =
  | { kind: "started"; peerId: string; listening: readonly string[]; announced: readonly string[] }
  | { kind: "refused"; code: P2pErrorCode; message: string }
  | { kind: "peer-connected" | "peer-trusted" | "peer-disconnected"; peerId: string; nodeId: string | null }
  | { kind: "peer-refused"; peerId: string; reason: string }
  | { kind: "load"; record: LoadRecord }
  | { kind: "counts"; counts: Counts };

export interface ConnectionReport {
  peerId: string;
  nodeId: string | null;
  address: string;
  direction: "inbound" | "outbound";
  /** Whether the peer is a member, is allowed, or has proven the join token. */
  trusted: boolean;
  /** Round-trip time; null until it is measured. */
  latencyMilliseconds: number | null;
  openedAt: number;
}

export type TargetSource = "bootstrap" | "cluster-peers" | "members" | "discovery";

export interface TargetReport {
  source: TargetSource;
  addresses: readonly string[];
  nodeId: string | null;
  peerId: string | null;
  /** `self`: the address belongs to this node. */
  state: "connecting" | "connected" | "waiting" | "self";
  attempts: number;
  lastError: string | null;
  /** Milliseconds since the epoch. */
  nextAttemptAt: number | null;
}

export interface WorkerReport {
  listening: readonly string[];
  announced: readonly string[];
  connections: readonly ConnectionReport[];
  targets: readonly TargetReport[];
  gossipPeers: number;
}
