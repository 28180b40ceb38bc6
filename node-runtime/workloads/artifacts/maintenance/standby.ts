/** Copies blocks into a standby region before the keys that list them. */
import type { AfterReplication, ReplicationBatch } from "../../workload.ts";
import type { ArtifactContext } from "../context.ts";
import { type BlockRef, classOf, decodeBlockList, isIntact, isListed } from "../blocks/block.ts";
import { regionBlockUrl } from "../blocks/peers.ts";
import { keys, put } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";

const concurrentDownloads = 4;

export async function prepareReplica(
  { rawStore, config, blocks, storageGuard, now }: ArtifactContext,
  { changes, download }: ReplicationBatch,
): Promise<AfterReplication> {
  const copy = async (block: BlockRef): Promise<void> => {
    await storageGuard.beforeWrite();
    // The regions may share a bucket, or an earlier attempt may have copied it.
    if (await blocks.storage.has(block, false)) return;
    const bytes = await download(regionBlockUrl(block));
    // It is deleted, lost or not allowed there. Waiting would stall all replication; a scrub looks for it in other regions.
    if (bytes === undefined) return;
    if (!(await isIntact(block, bytes))) throw new Error(`the primary sent a corrupted block of ${block.id}`);
    await blocks.write(block, bytes);
  };
  const latest = new Map(changes);
  const wanted = [...latest]
    .flatMap(([key, value]) =>
      key.startsWith(keys.blockLists) && value !== null ? decodeBlockList({ key, value }).blocks : [],
    )
    .filter(({ id }) => isExpectedHere(config(), classOf(id)));
  for (let start = 0; start < wanted.length; start += concurrentDownloads) {
    await Promise.all(wanted.slice(start, start + concurrentDownloads).map(copy));
  }
  const deleted = [...latest].flatMap(([key, value]) => (value === null ? [key] : []));
  const idsUnder = (prefix: string): string[] =>
    deleted.flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []));
  const ended = idsUnder(keys.upload());
  const released = idsUnder(keys.garbage());
  // Other deletions undo this region's unreplicated writes after a failover. Their blocks are kept for the operator.
  return async () => {
    for (const id of [...ended, ...released]) {
      if (await isListed(rawStore, id)) continue;
      const record = released.includes(id)
        ? put(keys.localGarbage(id), { size: 0, deletedAt: now() })
        : put(keys.sweep(id), { doneBy: [] });
      await rawStore.txn({ then: [record] });
    }
  };
}
