/** Describes Weaviate's shards for the admin routes. */
import type { Shard, ShardLayout } from "../../workload.ts";
import type { CollectionStats } from "../local-index/protocol.ts";
import type { WeaviateDeps } from "./deps.ts";
import type { Plan, ShardReplicas } from "./placement.ts";

interface NodeReport {
  shards: { class: string; name: string; objectCount: number }[] | null;
}

export async function describeShards(
  { mirror, pool }: WeaviateDeps,
  { shards, steps, blocked }: Plan & { shards: readonly ShardReplicas[] },
  collections: readonly CollectionStats[],
): Promise<ShardLayout> {
  const byClass = Map.groupBy(shards, ({ className }) => className);
  // Weaviate counts a shard's objects when it flushes them, which is up to a minute after a write.
  const { nodes } =
    shards.length > byClass.size
      ? await pool.use((client) => client.rest<{ nodes: NodeReport[] }>("GET", "nodes?output=verbose"))
      : { nodes: [] };
  const reports = Map.groupBy(
    nodes.flatMap((node) => node.shards ?? []),
    (report) => `${report.class}/${report.name}`,
  );
  const changing = new Set(steps.map(({ className, shard }) => `${className}/${shard}`));
  const described = collections.flatMap(({ collection, documents, vectors, storedBytes }) => {
    const own = byClass.get(mirror.getClassName(collection.uid)) ?? [];
    return own.map(({ className, shard, replicas }, at): Shard => {
      const counts = reports.get(`${className}/${shard}`)?.map(({ objectCount }) => objectCount) ?? [];
      const up = replicas.filter((name) => pool.readiness(name) === "ready").length;
      const status = changing.has(`${className}/${shard}`)
        ? "rebalancing"
        : up < replicas.length
          ? "degraded"
          : "ready";
      return {
        collection: collection.name,
        shard: at,
        status: up === 0 ? "unavailable" : status,
        ...(own.length === 1
          ? { documents, vectors, size_bytes: storedBytes }
          : { documents: Math.max(0, ...counts), vectors: null, size_bytes: null }),
        replicas: replicas.flatMap((name) => mirror.instances.get(name)?.nodeId ?? []).sort(),
      };
    });
  });
  return { shards: described, pendingMoves: Math.max(mirror.pendingMoves, steps.length, blocked.length) };
}
