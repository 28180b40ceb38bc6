import type { NodeConfig } from "@quorumkit/schema";
import { getPeerApiUrl, resolveNodeApiUrl } from "../cluster/peer-auth/peer-tls.ts";
import type { NodeEntry } from "../cluster/presence/node-table.ts";
import type { ClusterNode } from "../workloads/workload.ts";
import { type AppDeps, getCluster } from "../api/deps.ts";
import type { Cluster } from "../cluster/cluster.ts";

/** Returns the workload's view of the node table. The members of an external etcd are not nodes. */
export function describeNodes(config: NodeConfig, entries: readonly NodeEntry[]): ClusterNode[] {
  const isExternal = config.consensus.mode === "external";
  return entries.flatMap(({ nodeId, member, presence, status }) => {
    if (presence === null && (member === null || isExternal)) return [];
    const listed = config.cluster.peers.find(({ id }) => id === nodeId);
    return {
      nodeId,
      incarnation: member?.id,
      isMember: isExternal ? presence?.role === "member" : member !== null,
      isReachable: presence !== null && status !== "unreachable",
      apiUrl:
        presence === null
          ? listed && getPeerApiUrl(config, listed)
          : resolveNodeApiUrl(config, { nodeId, address: presence.address }),
      region: presence?.region ?? undefined,
      ...(presence?.format_version !== undefined && { formatVersion: presence.format_version }),
    };
  });
}

/** Undefined until the node has joined its cluster. */
export function getJoinedCluster(deps: AppDeps): Cluster | undefined {
  return deps.cluster !== undefined && deps.cluster.current === undefined ? undefined : getCluster(deps);
}
