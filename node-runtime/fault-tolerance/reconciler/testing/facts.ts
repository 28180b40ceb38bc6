/** Builds cluster facts for tests. */
import { quorumSize } from "../../../cluster/membership/quorum.ts";
import { unknownFacts, type ClusterFacts, type ObservedMember, type NodeFacts } from "../state/cluster-facts.ts";

/** A healthy member. */
export function observedMember(nodeId: string, changes: Partial<ObservedMember> = {}): ObservedMember {
  return {
    nodeId,
    reachable: true,
    voter: true,
    stopping: false,
    hasLeader: true,
    raftIndex: 5_000,
    appliedIndex: 5_000,
    errors: [],
    ...changes,
  };
}

/** A healthy node. node-1 is the leader. */
function nodeFacts(nodeId: string, all: readonly string[], changes: Partial<NodeFacts> = {}): NodeFacts {
  const needed = quorumSize(all.length);
  return {
    nodeId,
    url: `http://${nodeId}:8080`,
    gateway: false,
    contact: { state: "up" },
    ready: true,
    waitingForMembers: false,
    reasons: [],
    phase: "ready",
    uptimeSeconds: 3_600,
    clusterId: "c1",
    role: nodeId === "node-1" ? "leader" : "follower",
    leader: "node-1",
    term: 3,
    raftIndex: 5_000,
    revision: 4_000,
    members: all.map((id) => observedMember(id)),
    quorum: { ok: true, voters: all.length, healthy: all.length, needed, spare: all.length - needed },
    loopDelayMilliseconds: 2,
    memoryFreeShare: 0.5,
    disk: { freeBytes: 50e9, totalBytes: 100e9 },
    databaseBytes: 1e6,
    ...changes,
  };
}

/** The facts of a node that does not respond. */
export function unresponsive(state: "down" | "unreachable" | "hung"): Partial<NodeFacts> {
  return { ...unknownFacts, contact: { state, detail: state } };
}

/** A healthy cluster of `count` nodes, with per-node overrides in `changes`. */
export function clusterFacts(
  count: number,
  changes: Readonly<Record<string, Partial<NodeFacts>>> = {},
  more: Partial<ClusterFacts> = {},
): ClusterFacts {
  const ids = Array.from({ length: count }, (_, index) => `node-${index + 1}`);
  return {
    at: 1_000_000,
    cluster: "test",
    engine: "etcd",
    self: "node-1",
    nodes: ids.map((id) => nodeFacts(id, ids, changes[id])),
    local: null,
    integrity: { status: "consistent", differing: [], revision: 4_000, reason: null },
    quotaBytes: 2 * 1024 ** 3,
    ...more,
  };
}
