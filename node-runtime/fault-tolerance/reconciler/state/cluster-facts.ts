/** What is known of a cluster at one moment, before anything is concluded of it. Values only. */
import type { Cluster } from "../../../cluster/cluster.ts";
import { nameOf } from "../../../cluster/membership/members.ts";
import { majorityOf, type Quorum } from "../../../cluster/membership/quorum.ts";
import type { RollCall } from "../../../cluster/membership/roll-call.ts";

/** How a node took the question how it is. */
export type Contact =
  | { readonly kind: "answers"; readonly milliseconds: number }
  /** It is there, and this asker may not ask it. */
  | { readonly kind: "refuses"; readonly detail: string }
  /**
   * `nothing-listens`: its host says that there is no such process. `no-way`: nothing comes back from the host. `hangs`:
   * the connection is taken, and no answer comes.
   */
  | { readonly kind: "silent"; readonly way: "nothing-listens" | "no-way" | "hangs"; readonly detail: string };

/** A member of the consensus as one node sees it. */
export interface MemberSeen {
  readonly nodeId: string;
  /** Its etcd answered that node. */
  readonly reachable: boolean;
  readonly voter: boolean;
  /** It has been told that it will be stopped. */
  readonly stopping: boolean;
  readonly leaderSeen: string | null;
  readonly term: number | null;
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  /** What its etcd says of itself: alarms, no leader. */
  readonly complaints: readonly string[];
}

/** A node, as it describes itself; null where it didn't. */
export interface NodeFacts {
  readonly nodeId: string;
  readonly url: string;
  readonly gateway: boolean;
  readonly contact: Contact;
  readonly ready: boolean | null;
  readonly waitingForMembers: boolean;
  readonly reasons: readonly string[];
  readonly phase: string | null;
  readonly version: string | null;
  readonly uptimeSeconds: number | null;
  readonly clusterId: string | null;
  readonly role: "leader" | "follower" | "candidate" | "learner" | "gateway" | null;
  readonly leader: string | null;
  readonly term: number | null;
  readonly raftIndex: number | null;
  readonly appliedIndex: number | null;
  readonly revision: number | null;
  readonly members: readonly MemberSeen[];
  readonly quorum: Quorum | null;
  /** Its event loop is late by this much on average. */
  readonly loopDelayMilliseconds: number | null;
  readonly memoryFreeShare: number | null;
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | null;
  readonly databaseBytes: number | null;
}

/** Of a node that says nothing of itself. */
export const unknownFacts = {
  ready: null,
  waitingForMembers: false,
  reasons: [],
  phase: null,
  version: null,
  uptimeSeconds: null,
  clusterId: null,
  role: null,
  leader: null,
  term: null,
  raftIndex: null,
  appliedIndex: null,
  revision: null,
  members: [],
  quorum: null,
  loopDelayMilliseconds: null,
  memoryFreeShare: null,
  disk: null,
  databaseBytes: null,
} as const satisfies Partial<NodeFacts>;

/** What the disk of this host says of its node. */
export interface LocalFacts {
  readonly nodeId: string;
  /** Process of the node; null while none runs. */
  readonly process: { readonly pid: number } | null;
  /** There is data of a member, or of a lone node. */
  readonly hasData: boolean;
  /** It was taken out of its cluster. */
  readonly removed: boolean;
  /** It ended without an orderly stop. Means nothing while it runs. */
  readonly crashed: boolean;
  /** A sentence each; empty while the node runs, since its files change then. */
  readonly damage: { readonly database: string | null; readonly log: string | null };
  readonly disk: { readonly freeBytes: number; readonly totalBytes: number } | null;
}

/** The latest comparison of the members' states. */
export interface IntegrityFacts {
  readonly status: "consistent" | "divergent" | "unknown";
  readonly differing: readonly string[];
  readonly revision: number | null;
  readonly reason: string | null;
}

export interface ClusterFacts {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly cluster: string;
  readonly engine: "embedded" | "etcd";
  /** Node that the config is of; null where nodes were only named. */
  readonly self: string | null;
  /** Those that the config names, and this one. */
  readonly nodes: readonly NodeFacts[];
  /** Null where this isn't the host of a node. */
  readonly local: LocalFacts | null;
  readonly integrity: IntegrityFacts | null;
  /** consensus.quota; null where there is none. */
  readonly quotaBytes: number | null;
}

/** Those that answer. */
export function answering(facts: ClusterFacts): readonly NodeFacts[] {
  return facts.nodes.filter(({ contact }) => contact.kind === "answers");
}

/** One that answers and knows who leads; undefined where nobody does. */
export function ledNode(facts: ClusterFacts): NodeFacts | undefined {
  return answering(facts).find(({ leader }) => leader !== null);
}

/** The members as one node asked them at one moment: the leader where it answers. */
export function membersSeen(facts: ClusterFacts): readonly MemberSeen[] {
  const up = answering(facts).filter(({ members }) => members.length > 0);
  const best = up.find(({ role }) => role === "leader") ?? up[0];
  return best?.members.filter(({ reachable }) => reachable) ?? [];
}

/** Ids of the voters, as somebody who answers knows them, else as the config has them. */
export function votersOf(facts: ClusterFacts): readonly string[] {
  const [best] = [...answering(facts)].sort((left, right) => right.members.length - left.members.length);
  if (best !== undefined && best.members.length > 0) {
    return best.members.filter(({ voter }) => voter).map(({ nodeId }) => nodeId);
  }
  return facts.nodes.filter(({ gateway }) => !gateway).map(({ nodeId }) => nodeId);
}

/** Voters that answer and know who leads. */
export function healthyVoters(facts: ClusterFacts): readonly string[] {
  const voters = new Set(votersOf(facts));
  return answering(facts)
    .filter(({ nodeId, leader, ready }) => voters.has(nodeId) && leader !== null && ready === true)
    .map(({ nodeId }) => nodeId);
}

interface OwnView {
  cluster: Pick<Cluster, "engine" | "standing" | "nodes" | "integrity">;
  /** Undefined on the embedded engine. */
  call: RollCall | undefined;
  nodeId: string;
  at: number;
  quotaBytes: number | null;
}

/** What one node knows of its cluster without asking other APIs. Pure. */
export function factsOfCluster({ cluster, call, nodeId, at, quotaBytes }: OwnView): ClusterFacts {
  const { leader, role, term } = cluster.standing();
  const entries = cluster.nodes();
  const stopping = new Set(entries.filter(({ presence }) => presence?.stopping).map((entry) => entry.nodeId));
  const names = new Map(call?.reports.map(({ member }) => [member.id, nameOf(member)]));
  const members = (call?.reports ?? [])
    .filter(({ member }) => member.started)
    .map((report): MemberSeen => {
      const name = nameOf(report.member);
      return {
        nodeId: name,
        reachable: report.reachable,
        voter: !report.member.learner,
        stopping: stopping.has(name),
        leaderSeen: report.leaderId === null ? null : (names.get(report.leaderId) ?? report.leaderId),
        term: report.term,
        raftIndex: report.raftIndex,
        appliedIndex: report.appliedIndex,
        complaints: report.complaints,
      };
    });
  const nodes = entries
    .filter(({ nodeId: id, member }) => id === nodeId || member?.started === true)
    .map((entry): NodeFacts => {
      const self = entry.nodeId === nodeId;
      const report = call?.reports.find(({ member }) => nameOf(member) === entry.nodeId);
      const base = {
        ...unknownFacts,
        nodeId: entry.nodeId,
        url: entry.presence?.address ?? "its address is not known",
        gateway: entry.consensusRole === "gateway",
        phase: self ? "ready" : null,
        databaseBytes: report?.sizeBytes ?? null,
      };
      if (!self) {
        const contact = contactOf(report?.reachable !== false, entry.presence !== null);
        return { ...base, contact, ready: null, role: null, leader: null };
      }
      const contact = { kind: "answers", milliseconds: 0 } as const;
      return { ...base, contact, ready: true, role, leader, term, members, quorum: call?.quorum ?? null };
    });
  const last = cluster.integrity.last;
  const integrity =
    last === null || cluster.engine === "embedded"
      ? null
      : { status: last.status, differing: last.differing, revision: last.revision, reason: last.reason };
  return { at, cluster: "", engine: cluster.engine, self: nodeId, nodes, local: null, integrity, quotaBytes };
}

/** A node that is cut off keeps its presence until its lease ends; one whose process is gone loses it then, too. */
function contactOf(reachable: boolean, present: boolean): Contact {
  if (reachable) return { kind: "refuses", detail: "it was not asked" };
  return present
    ? { kind: "silent", way: "no-way", detail: "its etcd can't be reached, and it was there a moment ago" }
    : {
        kind: "silent",
        way: "nothing-listens",
        detail: "its etcd can't be reached, and it doesn't say any more that it is up",
      };
}

/** Which nodes a split brain has put together. */
export interface Sides {
  readonly all: readonly (readonly string[])[];
  /** The side with more than half of the nodes that the config names; undefined where none has. */
  readonly majority: readonly string[] | undefined;
  readonly minority: readonly string[];
  /** They are different clusters, and not one that was cut. */
  readonly clusters: boolean;
}

/** Undefined where there is no split brain. */
export function sidesOf(facts: ClusterFacts): Sides | undefined {
  const up = answering(facts).filter(({ gateway, leader }) => !gateway && leader !== null);
  const byCluster = Map.groupBy(up, ({ clusterId }) => clusterId);
  const clusters = byCluster.size > 1;
  const groups = clusters ? byCluster : Map.groupBy(up, ({ leader }) => leader);
  if (groups.size < 2) return undefined;
  const all = [...groups.values()].map((nodes) => nodes.map(({ nodeId }) => nodeId));
  const needed = majorityOf(facts.nodes.filter(({ gateway }) => !gateway).length);
  const majority = all.find((side) => side.length >= needed);
  return { all, majority, minority: all.filter((side) => side !== majority).flat(), clusters };
}
