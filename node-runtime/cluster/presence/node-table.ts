/** Combines members, presence records and admissions into a list of all nodes with their status. Pure. */
import type { nodeStatus } from "@quorumkit/schema/internal/node-api/cluster.ts";
import type { z } from "zod";
import { parseRedundancy, type Redundancy, unknownRedundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { Member } from "../membership/members.ts";
import type { MirrorChange } from "../prefix-mirror.ts";
import type { AdmissionRecord, PresenceRecord } from "./records.ts";

/**
 * `ready` and `not-ready`: up, with the readiness that it reports. `unreachable`: a member that is down or unreachable.
 * `joining`: admitted or added, but not started. `learner`: replicating, and promoted once it has caught up. `removed`: up,
 * but no longer a member.
 */
type NodeStatus = z.output<typeof nodeStatus>;

export interface NodeEntry {
  readonly nodeId: string;
  readonly status: NodeStatus;
  readonly consensusRole: "leader" | "follower" | "learner" | "gateway" | "none";
  readonly member: Member | null;
  readonly presence: PresenceRecord | null;
  readonly admission: AdmissionRecord | null;
}

export type ReportingNode = NodeEntry & { readonly redundancy?: Redundancy | undefined };

export interface NodeTableSources {
  members: readonly Member[];
  leaderId: string | null;
  presence: ReadonlyMap<string, PresenceRecord>;
  admitted: ReadonlyMap<string, AdmissionRecord>;
  /** Ids of members that did not respond to the last poll. Presence records are unreliable without a quorum. */
  unresponsive: ReadonlySet<string>;
}

/** Lists every node once: members by id, then the others. */
export function buildNodeTable({ members, leaderId, presence, admitted, unresponsive }: NodeTableSources): NodeEntry[] {
  const named = members.map((member) => ({
    member,
    nodeId: member.nodeId ?? `member-${BigInt(member.id).toString(16)}`,
  }));
  const memberNodes = new Set(named.map(({ nodeId }) => nodeId));
  const others = [...new Set([...presence.keys(), ...admitted.keys()])].filter((id) => !memberNodes.has(id)).sort();
  return [
    ...named.map(({ member, nodeId }): NodeEntry => {
      const record = presence.get(nodeId) ?? null;
      return {
        nodeId,
        status: getMemberStatus(member, record, unresponsive.has(member.id)),
        consensusRole: member.learner ? "learner" : member.id === leaderId ? "leader" : "follower",
        member,
        presence: record,
        admission: admitted.get(nodeId) ?? null,
      };
    }),
    ...others.map((nodeId): NodeEntry => {
      const record = presence.get(nodeId) ?? null;
      const gateway = record?.role === "gateway";
      return {
        nodeId,
        status: getNonMemberStatus(record),
        consensusRole: gateway || admitted.get(nodeId)?.role === "gateway" ? "gateway" : "none",
        member: null,
        presence: record,
        admission: admitted.get(nodeId) ?? null,
      };
    }),
  ];
}

/**
 * Returns a node's latest report of its copies.
 * @param own this node's current record, which may be newer than the published one
 */
export function findRedundancy(
  { nodeId, member, presence }: NodeEntry,
  own: PresenceRecord,
): { redundancy?: Redundancy } {
  const record = nodeId === own.node_id ? own : presence;
  // With an external etcd, the nodes that store data have no etcd member.
  const storesData = member !== null || (record?.role === "member" && record.member_id === null);
  if (own.redundancy === undefined || !storesData) return {};
  // The record of a member that has lost its data remains until its lease expires.
  const isCurrent = record !== null && (record === own || member === null || record.member_id === member.id);
  return isCurrent ? parseRedundancy(record.redundancy) : { redundancy: unknownRedundancy };
}

/** Whether the node has announced that it is about to stop, or is shutting down. */
export function isStopping({ presence }: NodeEntry): boolean {
  return presence?.stopping === true || presence?.leaving === true;
}

function getNonMemberStatus(record: PresenceRecord | null): NodeStatus {
  if (record === null) return "joining";
  if (record.member_id !== null) return "removed";
  return record.ready ? "ready" : "not-ready";
}

function getMemberStatus(member: Member, record: PresenceRecord | null, isUnresponsive: boolean): NodeStatus {
  if (member.learner && !member.started) return "joining";
  if (isUnresponsive) return "unreachable";
  if (member.learner) return "learner";
  if (record === null) return "unreachable";
  return record.ready ? "ready" : "not-ready";
}

interface NodeFailureCounterOptions {
  nodeId: string;
  /** Returns undefined until the members are known. */
  members: () => readonly Pick<Member, "id">[] | undefined;
}

/** Counts peers that disappeared without a graceful shutdown. */
export class NodeFailureCounter {
  readonly #options: NodeFailureCounterOptions;
  #count = 0;

  constructor(options: NodeFailureCounterOptions) {
    this.#options = options;
  }

  /** Since the process started. */
  get count(): number {
    return this.#count;
  }

  observe(change: MirrorChange<PresenceRecord>): void {
    if (change.key === this.#options.nodeId || !isFailure(change)) return;
    // A removed member also disappears, which is not a failure.
    const memberId = change.before?.value.member_id ?? null;
    const members = this.#options.members();
    if (memberId !== null && members?.some(({ id }) => id === memberId) === false) return;
    this.#count += 1;
  }
}

/** Returns true if a node disappeared or restarted without announcing that it was leaving. Pure. */
function isFailure({ before, after }: MirrorChange<PresenceRecord>): boolean {
  if (before === undefined || before.value.leaving === true) return false;
  return after === undefined || after.value.started_at !== before.value.started_at;
}
