/** Detects a split brain, and finds its sides. Pure. */
import { quorumSize } from "../../../cluster/membership/quorum.ts";
import { type ClusterFacts, respondingNodes, getConfiguredMembers, getNodeIds } from "../state/cluster-facts.ts";
import type { Symptom } from "./conditions.ts";

export function splitBrain(facts: ClusterFacts): Symptom[] {
  const up = respondingNodes(facts).filter(({ gateway }) => !gateway);
  const clusters = Map.groupBy(
    up.filter(({ clusterId, members }) => clusterId !== null && members.length > 0),
    ({ clusterId }) => clusterId,
  );
  if (clusters.size > 1) {
    const sides = [...clusters].map(([id, nodes]) => `${getNodeIds(nodes).join(", ")} in ${id ?? ""}`);
    const evidence = [`the nodes belong to ${clusters.size} clusters with the same name: ${sides.join("; ")}`];
    return [{ condition: "split-brain", node: null, confidence: 1, evidence, gracePeriod: 0 }];
  }
  const leaders = up.filter(({ role }) => role === "leader");
  if (leaders.length < 2) return [];
  const list = leaders.map(({ nodeId, term }) => `${nodeId} in term ${term ?? "?"}`).join(", ");
  const terms = new Set(leaders.map(({ term }) => term));
  if (terms.size < leaders.length) {
    const evidence = [`several nodes are leader in the same term: ${list}`];
    return [{ condition: "split-brain", node: null, confidence: 0.95, evidence }];
  }
  const evidence = [
    `several nodes claim to be the leader: ${list}`,
    "a partitioned leader steps down after an election timeout; a leader of an older term that remains is stale",
  ];
  return [{ condition: "split-brain", node: null, confidence: 0.7, evidence }];
}

export interface SplitBrainSides {
  readonly all: readonly (readonly string[])[];
  /** The side with more than half of the configured nodes, if any. */
  readonly majority: readonly string[] | undefined;
  readonly minority: readonly string[];
  /** The sides are separate clusters, not one partitioned cluster. */
  readonly clusters: boolean;
}

/** Returns undefined if there is no split brain. */
export function findSides(facts: ClusterFacts): SplitBrainSides | undefined {
  // An unknown cluster ID is not a different one: the minority side loses its data.
  const up = respondingNodes(facts).filter(
    ({ gateway, leader, clusterId }) => !gateway && leader !== null && clusterId !== null,
  );
  const byCluster = Map.groupBy(up, ({ clusterId }) => clusterId);
  const clusters = byCluster.size > 1;
  const groups = clusters ? byCluster : Map.groupBy(up, ({ leader }) => leader);
  if (groups.size < 2) return undefined;
  const all = [...groups.values()].map(getNodeIds);
  const needed = quorumSize(getConfiguredMembers(facts).length);
  const majority = all.find((side) => side.length >= needed);
  return { all, majority, minority: all.filter((side) => side !== majority).flat(), clusters };
}

/** Lists the members that may be serving as part of a different cluster. A refused connection shows that a node is down. */
export function listUnknownSides({ nodes }: ClusterFacts): string[] {
  return nodes
    .filter(({ gateway }) => !gateway)
    .filter(({ contact, leader, clusterId }) =>
      contact.state === "up" ? leader !== null && clusterId === null : contact.state !== "down",
    )
    .map(({ nodeId }) => nodeId);
}
