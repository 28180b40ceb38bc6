/** The cluster interface used by routes, health checks and metrics. It covers single-node and multi-node clusters. */
import type { HealthCheck } from "../common/health-check.ts";
import type { ClusterEvent, NumberedEvent } from "./events/event.ts";
import type { EventQuery } from "./events/event-log.ts";
import type { IntegrityReport } from "./integrity.ts";
import type { MembershipChanges } from "./membership/membership.ts";
import type { MemberStatusPoll } from "./membership/member-status-poll.ts";
import type { NodeEntry, ReportingNode } from "./presence/node-table.ts";

/** This node's Raft role and position. Served from memory. */
export interface RaftStatus {
  readonly clusterId: string;
  /** `candidate` means that the node knows of no leader. A gateway does not take part in consensus. */
  readonly role: "leader" | "follower" | "candidate" | "learner" | "gateway";
  /** The leader's node id, or null if unknown. */
  readonly leader: string | null;
  readonly term: number;
  /** Latest log index and latest applied index. Null if the engine has no log or does not respond. */
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
}

/** Values for metrics. Served from memory. */
export interface ClusterStats {
  /** Nodes that are up. */
  readonly size: number;
  /** Other nodes that are up. */
  readonly connected: number;
  readonly leads: boolean;
  readonly term: number;
  readonly elections: number;
  readonly leadershipChanges: number;
  readonly members: { readonly voter: number; readonly learner: number; readonly gateway: number };
  /** Log entries by which each learner lags, by node id. */
  readonly learnerLag: ReadonlyMap<string, number>;
  /** Seconds by which each reachable peer's clock is ahead of this node's, by node id. */
  readonly clockSkew: ReadonlyMap<string, number>;
  /** Number of peers that disappeared without a graceful shutdown since this process started. */
  readonly nodeFailures: number;
  readonly quorumOk: boolean;
  /** False after an integrity check found diverged members. */
  readonly integrityOk: boolean;
}

export interface Cluster {
  readonly engine: "embedded" | "etcd";
  /** If true, etcd rejects all writes, including presence records. */
  readonly hasNoSpaceAlarm?: boolean;
  raftStatus(): RaftStatus;
  /** All nodes, this one first. */
  nodes(): readonly NodeEntry[];
  /** Like `nodes`, with each member's redundancy. It calls the workload, so the workload must not call it. */
  nodesWithRedundancy(): readonly ReportingNode[];
  /**
   * Queries the status of every member.
   * @throws ApiProblem `no-quorum` if the members are not known yet
   */
  pollMembers(): Promise<MemberStatusPoll>;
  /** Newest first. */
  events(query: EventQuery): Promise<readonly NumberedEvent[]>;
  /** Writes an event as soon as possible, deduplicated by id. Never throws. */
  enqueueEvent(event: ClusterEvent): void;
  /**
   * Writes events immediately, deduplicated by id.
   * @throws StoreError, in which case they may not have been written
   */
  recordEvents(events: readonly ClusterEvent[]): Promise<void>;
  readonly integrity: { readonly last: IntegrityReport | null; check(force?: boolean): Promise<IntegrityReport> };
  readonly membership: MembershipChanges;
  stats(): ClusterStats;
  /** Publishes this node's presence record immediately. */
  refreshPresence(): void;
  quorumCheck(): HealthCheck;
  /** Milliseconds by which this node's clock is ahead of cluster time; 0 while it is in sync. */
  clockOffset(): number;
}

/** Holds the cluster of a starting node. It is set once the store is open. */
export class ClusterHandle {
  #current: Cluster | undefined;

  get current(): Cluster | undefined {
    return this.#current;
  }

  open(cluster: Cluster): void {
    this.#current = cluster;
  }
}
