/** etcd's member list, mapped to this project's types. */
import { ApiProblem, type ProblemCode } from "../../http/problem.ts";
import type { MemberListResponse } from "../../store/etcd/generated/messages.ts";
import type { QuorumVerdict } from "./quorum.ts";

/** An etcd member. Its name is the id of the node that runs it. */
export interface Member {
  /** Decimal, as in etcd's responses. */
  readonly id: string;
  /** Null if the member has not started and its address is unknown. */
  readonly nodeId: string | null;
  /** Whether it has ever run, and so has a client URL. A bootstrap member has a name before that. */
  readonly started: boolean;
  /** Replicates the log but does not vote. */
  readonly learner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface MemberList {
  readonly clusterId: string;
  /** Sorted by node id, with unnamed members last. */
  readonly members: readonly Member[];
}

/** Formats an id in hexadecimal, as etcdctl and etcd's log do. */
export function formatEtcdId(id: string): string {
  return BigInt(id).toString(16);
}

/** Returns a display name, even for a member that has no name yet. */
export function getMemberName(member: Pick<Member, "id" | "nodeId">): string {
  return member.nodeId ?? `member ${formatEtcdId(member.id)}`;
}

/** @param nodeAt returns the node at a peer address (`host:port`), because a member that has not started has no name */
export function toMemberList(
  response: MemberListResponse,
  nodeAt: (address: string) => string | undefined,
): MemberList {
  const members = response.members.map((member): Member => {
    const known = member.peerURLs.map((url) => nodeAt(getHostPort(url))).find((id) => id !== undefined);
    return {
      id: member.ID,
      nodeId: member.name === "" ? (known ?? null) : member.name,
      started: member.clientURLs.length > 0,
      learner: member.isLearner,
      peerUrls: member.peerURLs,
      clientUrls: member.clientURLs,
    };
  });
  return { clusterId: response.header.cluster_id, members: members.sort(compareByNodeId) };
}

export function findMemberByNodeId({ members }: Pick<MemberList, "members">, nodeId: string): Member | undefined {
  return members.find((member) => member.nodeId === nodeId);
}

function getHostPort(url: string): string {
  return URL.canParse(url) ? new URL(url).host : url;
}

function compareByNodeId(left: Member, right: Member): number {
  if (left.nodeId === null || right.nodeId === null)
    return Number(left.nodeId === null) - Number(right.nodeId === null);
  return left.nodeId < right.nodeId ? -1 : left.nodeId > right.nodeId ? 1 : 0;
}

const problemCodes = {
  "unknown-member": "not-a-member",
  "last-member": "quorum-would-be-lost",
  "no-quorum": "no-quorum",
  "quorum-would-be-lost": "quorum-would-be-lost",
} as const satisfies Record<Extract<QuorumVerdict, { allowed: false }>["reason"], ProblemCode>;

/**
 * @returns the warnings
 * @throws ApiProblem if the change is rejected
 */
export function requireAllowed(verdict: QuorumVerdict, context: string): readonly string[] {
  if (verdict.allowed) return verdict.warnings;
  throw new ApiProblem(problemCodes[verdict.reason], `${context}: ${verdict.detail}`, {
    members: { reason: verdict.reason },
  });
}

/** @param known ids of the existing nodes */
export function createNotAMemberError(nodeId: string, known: readonly string[]): ApiProblem {
  return new ApiProblem("not-a-member", `${nodeId} is not a node of this cluster; known nodes: ${known.join(", ")}`);
}

export function createNoLeaderError(context: string): ApiProblem {
  return new ApiProblem(
    "no-quorum",
    `${context}: no member knows of a leader; bring a majority of the members back first`,
    {
      headers: { "retry-after": "1" },
    },
  );
}
