/** Derives the cluster's facts from one node's poll of the etcd members. Pure. */
import type { Cluster } from "../../../cluster/cluster.ts";
import type { MemberStatusPoll } from "../../../cluster/membership/member-status-poll.ts";
import { getMemberName } from "../../../cluster/membership/members.ts";
import { type ClusterFacts, type Contact, type NodeFacts, type ObservedMember, unknownFacts } from "./cluster-facts.ts";

interface LocalView {
  cluster: Pick<Cluster, "engine" | "raftStatus" | "nodes" | "integrity">;
  /** Undefined on the embedded engine. */
  call: MemberStatusPoll | undefined;
  nodeId: string;
  at: number;
  quotaBytes: number | null;
}

/** Builds the facts from one node's own view, without calling other nodes' APIs. Pure. */
export function buildClusterFacts({ cluster, call, nodeId, at, quotaBytes }: LocalView): ClusterFacts {
  const { leader, role, term } = cluster.raftStatus();
  const entries = cluster.nodes();
  const stopping = new Set(entries.filter(({ presence }) => presence?.stopping).map((entry) => entry.nodeId));
  const names = new Map(call?.reports.map(({ member }) => [member.id, getMemberName(member)]));
  const members = (call?.reports ?? [])
    .filter(({ member }) => member.started)
    .map((report): ObservedMember => {
      const name = getMemberName(report.member);
      return {
        nodeId: name,
        reachable: report.reachable,
        voter: !report.member.learner,
        stopping: stopping.has(name),
        leaderSeen: report.leaderId === null ? null : (names.get(report.leaderId) ?? report.leaderId),
        term: report.term,
        raftIndex: report.raftIndex,
        appliedIndex: report.appliedIndex,
        errors: report.complaints,
        redundancy: report.redundancy,
      };
    });
  const nodes = entries
    .filter(({ nodeId: id, member }) => id === nodeId || member?.started === true)
    .map((entry): NodeFacts => {
      const self = entry.nodeId === nodeId;
      const report = call?.reports.find(({ member }) => getMemberName(member) === entry.nodeId);
      const base = {
        ...unknownFacts,
        nodeId: entry.nodeId,
        url: entry.presence?.address ?? "its address is unknown",
        gateway: entry.consensusRole === "gateway",
        phase: self ? "ready" : null,
        databaseBytes: report?.sizeBytes ?? null,
      };
      if (!self) {
        const contact = inferContact(report?.reachable !== false, entry.presence !== null);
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

/** Both a partitioned node and a crashed node keep their presence until the lease expires. */
function inferContact(reachable: boolean, present: boolean): Contact {
  if (reachable) return { kind: "refuses", detail: "it was not queried" };
  return present
    ? { kind: "silent", way: "no-way", detail: "its etcd is unreachable, but the node was up a moment ago" }
    : {
        kind: "silent",
        way: "nothing-listens",
        detail: "its etcd is unreachable, and the node no longer reports that it is up",
      };
}
