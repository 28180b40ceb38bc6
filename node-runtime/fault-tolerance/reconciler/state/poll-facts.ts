/** Derives the cluster's facts from one node's poll of the etcd members. Pure. */
import type { Cluster } from "../../../cluster/cluster.ts";
import type { MemberStatusPoll } from "../../../cluster/membership/member-status-poll.ts";
import { getMemberName } from "../../../cluster/membership/members.ts";
import {
  type ClusterFacts,
  type Contact,
  type NodeFacts,
  type ObservedMember,
  unknownFacts,
  getNodeIds,
} from "./cluster-facts.ts";

interface LocalView extends Pick<ClusterFacts, "at" | "quotaBytes"> {
  cluster: Pick<Cluster, "engine" | "raftStatus" | "nodes" | "integrity">;
  /** Undefined on the embedded engine. */
  poll: MemberStatusPoll | undefined;
  nodeId: string;
}

export function buildClusterFacts({ cluster, poll, nodeId, at, quotaBytes }: LocalView): ClusterFacts {
  const { leader, role, term } = cluster.raftStatus();
  const entries = cluster.nodes();
  const reports = poll?.reports ?? [];
  const stopping = getNodeIds(entries.filter(({ presence }) => presence?.stopping));
  const members = reports
    .filter(({ member }) => member.started)
    .map((report): ObservedMember => ({
      ...report,
      nodeId: getMemberName(report.member),
      voter: !report.member.learner,
      stopping: stopping.includes(getMemberName(report.member)),
      hasLeader: report.leaderId !== null,
      errors: report.errors,
    }));
  const own = { phase: "ready", ready: true, role, leader, term, members, quorum: poll?.quorum ?? null };
  const nodes = entries
    .filter(({ nodeId: id, member }) => id === nodeId || member?.started === true)
    .map(({ nodeId: id, presence, consensusRole }): NodeFacts => {
      const report = reports.find(({ member }) => getMemberName(member) === id);
      return {
        ...unknownFacts,
        ...(id === nodeId && own),
        nodeId: id,
        url: presence?.address ?? "its address is unknown",
        gateway: consensusRole === "gateway",
        contact: id === nodeId ? { state: "up" } : inferContact(report?.reachable !== false, presence !== null),
        databaseBytes: report?.sizeBytes ?? null,
      };
    });
  const integrity = cluster.engine === "embedded" ? null : cluster.integrity.last;
  return { at, cluster: "", engine: cluster.engine, self: nodeId, nodes, local: null, integrity, quotaBytes };
}

/** Both a partitioned node and a crashed node keep their presence until the lease expires. */
function inferContact(reachable: boolean, present: boolean): Contact {
  if (reachable) return { state: "rejecting", detail: "it was not queried" };
  return present
    ? { state: "unreachable", detail: "its etcd is unreachable, but the node was up a moment ago" }
    : { state: "down", detail: "its etcd is unreachable, and the node no longer reports that it is up" };
}
