/** Deletes the blocks that the store has released. Nothing else deletes the last copy of a block. */
import type { WorkloadContext } from "../../workload.ts";
import { type BlockStorage, isListed } from "../blocks/block.ts";
import type { Topology } from "../blocks/topology.ts";
import { keys, put, read, remove, scan, unchanged } from "../layout.ts";
import type { ArtifactSettings } from "../settings.ts";
import { transact } from "../transactions.ts";

interface SweeperDeps extends Pick<WorkloadContext, "nodeId" | "rawStore" | "cluster"> {
  readonly settings: () => ArtifactSettings;
  readonly storage: BlockStorage;
  readonly topology: Topology;
}

/** On the filesystem, a record stays until every member has deleted its copy, including those that are down now. */
export async function sweep(deps: SweeperDeps, signal: AbortSignal): Promise<void> {
  const { nodeId, rawStore: store, storage, topology } = deps;
  const { storesOriginals, storage: options } = deps.settings();
  if (options.backend === "s3" ? !deps.cluster.isLeader() : !storesOriginals) return;
  const isComplete = (doneBy: readonly string[]): boolean =>
    !storesOriginals || topology.members.every((member) => doneBy.includes(member.nodeId));
  for await (const { key, suffix: id, value } of scan(store, keys.sweep())) {
    signal.throwIfAborted();
    if (value.doneBy.includes(nodeId) && !isComplete(value.doneBy)) continue;
    // After a failover, the new primary may still have a blob that this region had released.
    if (!(await isListed(store, id))) await storage.remove(id);
    await transact(store, async (commit) => {
      const current = await read(store, key);
      if (current === undefined) return;
      const doneBy = [...new Set([...current.value.doneBy, nodeId])];
      await commit([isComplete(doneBy) ? remove(key) : put(key, { doneBy })], [unchanged(key, current)]);
    });
  }
}
