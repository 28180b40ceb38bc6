/** The peer-to-peer interface for the rest of the node, whether enabled or not. The node never waits for it. */
import type { P2pError } from "./errors.ts";
import type { LoadRecord } from "./load-records.ts";
import type { ConnectionReport, FetchedBlock, FetchRequest, Member, TargetReport } from "./protocol.ts";
import type { WorkerStatus } from "./supervisor.ts";

export interface P2pStatus {
  enabled: boolean;
  /** Null until the worker has started once. */
  peerId: string | null;
  listening: readonly string[];
  announced: readonly string[];
  worker: WorkerStatus | null;
  connections: { inbound: number; outbound: number; trusted: number };
  membershipKnown: boolean;
  gossipPeers: number;
  /** Since the process started. */
  totals: ReturnType<typeof createTotals>;
  load: readonly LoadRecord[];
}

export interface P2pView {
  status(): Promise<P2pStatus>;
  /** Returns the open connections; empty while the worker is not running. */
  peers(): Promise<readonly ConnectionReport[]>;
  targets(): Promise<readonly TargetReport[]>;
  /** Returns the latest load of each reachable peer, by node ID. */
  peersLoad(): ReadonlyMap<string, LoadRecord>;
  /** Sets the cluster's members. From then on, only they and `p2p.allowed_peers` are admitted. */
  setMembers(members: readonly Member[]): void;
  /** @throws P2pError block-absent, block-incomplete (retryable), block-corrupt, p2p-off, p2p-unavailable */
  fetchBlock(request: FetchRequest, signal?: AbortSignal): Promise<FetchedBlock>;
}

export function createTotals() {
  return {
    gossip: { sent: 0, received: 0, dropped: 0 },
    blockBytes: { sent: 0, received: 0 },
    dialFailures: 0,
    refusedPeers: 0,
  };
}

/**
 * Creates the stub for disabled peer-to-peer.
 * @param error the error that every fetch rejects with
 */
export function createDisabledP2p(error: P2pError): P2pView {
  return {
    status: () =>
      Promise.resolve({
        enabled: false,
        peerId: null,
        listening: [],
        announced: [],
        worker: null,
        connections: { inbound: 0, outbound: 0, trusted: 0 },
        membershipKnown: false,
        gossipPeers: 0,
        totals: createTotals(),
        load: [],
      }),
    peers: () => Promise.resolve([]),
    targets: () => Promise.resolve([]),
    peersLoad: () => new Map(),
    setMembers: () => undefined,
    fetchBlock: () => Promise.reject(error),
  };
}
