/** Combines the members that an update wants with those that the last update has recorded. */
import type { ClusterNode } from "./node-api.ts";
import type { RolloutGoals } from "./rollout.ts";

type ListedNode = Omit<ClusterNode, "checksum"> & { checksum?: string; away?: boolean | undefined };

interface CurrentNodes extends Required<Pick<RolloutGoals, "leaving" | "elsewhere">> {
  /** The wanted nodes that are not away, then those that leave. */
  nodes: ClusterNode[];
}

export function listCurrentNodes(wanted: readonly ListedNode[], recorded: readonly ListedNode[]): CurrentNodes {
  const leaving = recorded.filter(({ id }) => !wanted.some((node) => node.id === id));
  const present = wanted
    .filter(({ away }) => !away)
    .map((node) => ({
      ...node,
      formerAddress: node.formerAddress ?? recorded.find(({ id }) => id === node.id)?.address,
    }));
  return {
    nodes: [...present, ...leaving].map((node) => ({ checksum: "", ...node })),
    leaving: leaving.map(({ id }) => id),
    elsewhere: wanted.filter(({ away }) => away).map(({ id }) => id),
  };
}
