import type { ClusterNode, WorkloadContext } from "./workload.ts";

/** False during an upgrade from a release with a lower `Workload.formatVersion`, and until this node has joined its cluster. */
export function allNodesSupport(
  { nodeId, cluster }: Pick<WorkloadContext, "nodeId" | "cluster">,
  version: number,
): boolean {
  const nodes = cluster.nodes();
  const isOutdated = (node: ClusterNode): boolean =>
    node.isReachable && node.nodeId !== nodeId && (node.formatVersion ?? 0) < version;
  return nodes.length > 0 && !nodes.some(isOutdated);
}
