/**
 * The observed state of a cluster at one moment, before any diagnosis: plain data, and the queries on it. `gather.ts` builds it
 * from the nodes' APIs, and `poll-facts.ts` from one node's poll of the etcd members.
 */
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import type { IntegrityReport } from "../../../cluster/integrity.ts";
import { isLagging } from "../../../cluster/membership/member-views.ts";
import type { Quorum } from "../../../cluster/membership/quorum.ts";

/** The result of a node's status request. */
export type Contact =
  | { readonly state: "up" }
  /**
   * - `rejecting`: the node runs, but does not give its status to this client.
   * - `hung`: it accepts the connection, but does not respond.
   * - `down`: its host refuses the connection, which proves that the node is not running.
   * - `unreachable`: its host does not respond, so the node may be running behind a partition.
   */
  | { readonly state: "rejecting" | "hung" | "down" | "unreachable"; readonly detail: string };

/** An etcd member as one node sees it. */
export interface ObservedMember {
  readonly nodeId: string;
  /** Its etcd responded to the observing node. */
  readonly reachable: boolean;
  readonly voter: boolean;
  /** It has announced that it will stop. */
  readonly stopping: boolean;
  readonly hasLeader: boolean;
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  /** The errors in its etcd status, such as alarms or a missing leader. */
  readonly errors: readonly string[];
  readonly redundancy?: Redundancy | undefined;
}

/** A node's self-reported state. Unreported fields are null. */
export interface NodeFacts {
  readonly nodeId: string;
  readonly url: string;
  readonly gateway: boolean;
  readonly contact: Contact;
  readonly ready: boolean | null;
  readonly waitingForMembers: boolean;
  readonly reasons: readonly string[];
  readonly phase: string | null;
  readonly uptimeSeconds: number | null;
  readonly clusterId: string | null;
  readonly role: "leader" | "follower" | "candidate" | "learner" | "gateway" | null;
  readonly leader: string | null;
  readonly term: number | null;
  readonly raftIndex: number | null;
  readonly revision: number | null;
  readonly members: readonly ObservedMember[];
  readonly quorum: Quorum | null;
  /** Mean event loop delay. */
  readonly loopDelayMilliseconds: number | null;
  readonly memoryFreeShare: number | null;
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | null;
  readonly databaseBytes: number | null;
}

/** Defaults for a node that reports nothing. */
export const unknownFacts = {
  ready: null,
  waitingForMembers: false,
  reasons: [],
  phase: null,
  uptimeSeconds: null,
  clusterId: null,
  role: null,
  leader: null,
  term: null,
  raftIndex: null,
  revision: null,
  members: [],
  quorum: null,
  loopDelayMilliseconds: null,
  memoryFreeShare: null,
  disk: null,
  databaseBytes: null,
} as const satisfies Partial<NodeFacts>;

/** The local node's state as read from this host's disk. */
export interface LocalFacts {
  readonly nodeId: string;
  /** Null if the node is not running. */
  readonly process: { readonly pid: number } | null;
  /** The data directory contains the data of a member or a single node. */
  readonly hasData: boolean;
  readonly removed: boolean;
  /** The node exited without a graceful shutdown. Meaningless while it is running. */
  readonly crashed: boolean;
  /** Descriptions of any corruption. Null while the node is running, because its files are changing. */
  readonly corruption: { readonly database: string | null; readonly log: string | null };
  /** The reasons why files could not be checked for corruption. */
  readonly unchecked?: readonly string[];
  readonly disk: NodeFacts["disk"];
}

export interface ClusterFacts {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly cluster: string;
  readonly engine: "embedded" | "etcd";
  /** The node that the config belongs to; null if only addresses were given. */
  readonly self: string | null;
  /** The local node and its configured peers. */
  readonly nodes: readonly NodeFacts[];
  /** Null if this host does not run a node. */
  readonly local: LocalFacts | null;
  /** The latest comparison of the members' states. */
  readonly integrity: Pick<IntegrityReport, "status" | "differing" | "revision" | "reason"> | null;
  /** consensus.quota; null if there is none. */
  readonly quotaBytes: number | null;
}

export function respondingNodes(facts: ClusterFacts): readonly NodeFacts[] {
  return facts.nodes.filter(({ contact }) => contact.state === "up");
}

/** Returns the nodes that are known to have a process, whether or not it responds. */
export function runningNodes(facts: ClusterFacts): readonly NodeFacts[] {
  return facts.nodes.filter(({ contact }) => contact.state !== "down" && contact.state !== "unreachable");
}

export function isResponding(facts: ClusterFacts, id: string): boolean {
  return respondingNodes(facts).some(({ nodeId }) => nodeId === id);
}

export function getNodeIds(nodes: readonly { readonly nodeId: string }[]): string[] {
  return nodes.map(({ nodeId }) => nodeId);
}

/** Returns what each responding node sees of each member. */
export function getObservations(facts: ClusterFacts): (ObservedMember & { readonly observer: string })[] {
  return respondingNodes(facts).flatMap(({ nodeId, members }) =>
    members.map((each) => ({ ...each, observer: nodeId })),
  );
}

/** Splits the other nodes by whether they reach this node's etcd. */
export function getReachability(facts: ClusterFacts, id: string): { reachedBy: string[]; missedBy: string[] } {
  const observations = getObservations(facts).filter(({ nodeId, observer }) => nodeId === id && observer !== id);
  return {
    reachedBy: observations.filter(({ reachable }) => reachable).map(({ observer }) => observer),
    missedBy: observations.filter(({ reachable }) => !reachable).map(({ observer }) => observer),
  };
}

/** Undefined if the node does not report on its own etcd. */
export function reachesOwnEtcd({ nodeId, members }: NodeFacts): boolean | undefined {
  return members.find((member) => member.nodeId === nodeId)?.reachable;
}

export function findNodeWithLeader(facts: ClusterFacts): NodeFacts | undefined {
  return respondingNodes(facts).find(({ leader }) => leader !== null);
}

/** Returns the reachable members from a single node's poll, preferably the leader's. */
export function reachableMembers(facts: ClusterFacts): readonly ObservedMember[] {
  const up = respondingNodes(facts).filter(({ members }) => members.length > 0);
  const best = up.find(({ role }) => role === "leader") ?? up[0];
  return best?.members.filter(({ reachable }) => reachable) ?? [];
}

/** Returns the voter IDs as reported by a responding node, or else from the config. */
export function getVoters(facts: ClusterFacts): readonly string[] {
  const [best] = respondingNodes(facts).toSorted((left, right) => right.members.length - left.members.length);
  if (best === undefined || best.members.length === 0) return getConfiguredMembers(facts);
  return getNodeIds(best.members.filter(({ voter }) => voter));
}

export function getConfiguredMembers(facts: ClusterFacts): readonly string[] {
  return getNodeIds(facts.nodes.filter(({ gateway }) => !gateway));
}

/** Returns the voters that respond, are ready and know the leader. */
export function healthyVoters(facts: ClusterFacts): readonly string[] {
  const healthy = respondingNodes(facts).filter(({ leader, ready }) => leader !== null && ready === true);
  return getNodeIds(healthy).filter((id) => getVoters(facts).includes(id));
}

/** Prefers the member's own report to what other nodes know of it. */
export function getMemberRedundancy(facts: ClusterFacts, id: string): Redundancy | undefined {
  const own = facts.nodes.find(({ nodeId }) => nodeId === id)?.members ?? [];
  return [...own, ...reachableMembers(facts)].find(({ nodeId }) => nodeId === id)?.redundancy;
}

/** Returns the input of the stop rule. A configured member that has not joined lacks its copies too. */
export function getMemberViews(facts: ClusterFacts): MemberView[] {
  const voters = getVoters(facts);
  const healthy = healthyVoters(facts);
  const reachable = reachableMembers(facts);
  return [...new Set([...voters, ...getConfiguredMembers(facts)])].map((id) => ({
    id,
    voter: voters.includes(id),
    state: healthy.includes(id) ? "ready" : "unready",
    lagging: reachable.some((member) => member.nodeId === id && isLagging(member, reachable)),
    redundancy: getMemberRedundancy(facts, id),
  }));
}
