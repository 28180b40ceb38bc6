/** What the rest of the node sees of peer-to-peer, whether it is on or off. Nothing in the node waits for it. */
import type { P2pError } from "./errors.ts";
import type { LoadRecord } from "./load-records.ts";
import type { ConnectionReport, FetchedBlock, FetchRequest, Member, TargetReport } from "./protocol.ts";
import type { WorkerStatus } from "./supervisor.ts";

/** Figures since the process started. */
interface P2pTotals {
  gossip: { sent: number; received: number; dropped: number };
  blockBytes: { sent: number; received: number };
  dialFailures: number;
  refusedPeers: number;
}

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
  totals: P2pTotals;
  load: readonly LoadRecord[];
}

export interface P2pView {
  status(): Promise<P2pStatus>;
  /** Open connections; none while the worker doesn't run. */
  peers(): Promise<readonly ConnectionReport[]>;
  /** Everyone who is called, and how that went. */
  targets(): Promise<readonly TargetReport[]>;
  /** The latest load of each other node that is heard, by node id. */
  peersLoad(): ReadonlyMap<string, LoadRecord>;
  /** Tells who belongs to the cluster. From then on only they and `p2p.allowed_peers` are let in. */
  setMembers(members: readonly Member[]): void;
  /** @throws P2pError block-absent, block-incomplete (to be tried again), block-corrupt, p2p-off, p2p-unavailable */
  fetchBlock(request: FetchRequest, signal?: AbortSignal): Promise<FetchedBlock>;
}

const nothing: P2pTotals = {
  gossip: { sent: 0, received: 0, dropped: 0 },
  blockBytes: { sent: 0, received: 0 },
  dialFailures: 0,
  refusedPeers: 0,
};

/** No figures yet. */
export function noTotals(): P2pTotals {
  return structuredClone(nothing);
}

/** Peer-to-peer where it is off. @param refusal the error of every fetch */
export function p2pOff(refusal: P2pError): P2pView {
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
        totals: noTotals(),
        load: [],
      }),
    peers: () => Promise.resolve([]),
    targets: () => Promise.resolve([]),
    peersLoad: () => new Map(),
    setMembers: () => undefined,
    fetchBlock: () => Promise.reject(refusal),
  };
}
