/** Combines a workload's shards with the cluster's nodes, for the admin routes. */
import { nodeStatus } from "@quorumkit/schema/internal/node-api/cluster.ts";
import * as z from "zod";
import type { AdminContext } from "./module.ts";

export const shardDistribution = z.record(z.string(), z.object({ shards: z.int(), status: nodeStatus }));

/** Returns undefined if the workload has no shards. */
export async function readShardLayout({ nodeId, workload, listNodes }: AdminContext) {
  const layout = await workload.shards?.();
  if (layout === undefined) return undefined;
  const nodes = listNodes().filter(({ status }) => status !== "removed");
  const everyNode = nodes.map((node) => node.nodeId).sort();
  const shards = layout.shards.map(({ replicas = everyNode, ...shard }) => ({ ...shard, replicas }));
  const count = (id: string): number => shards.filter(({ replicas }) => replicas.includes(id)).length;
  return {
    node_id: nodeId,
    shard_distribution: Object.fromEntries(nodes.map(({ nodeId: id, status }) => [id, { shards: count(id), status }])),
    shards,
    pending_moves: layout.pendingMoves,
  };
}
