/** What backups contain of the blocks, and how a drill verifies them. */
import { join } from "node:path";
import { forEachConcurrently } from "../../../common/concurrently.ts";
import { formatSize } from "../../../common/format-size.ts";
import { setProgress } from "../../../common/progress.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { RestoredData } from "../../module.ts";
import type { ManagedFile, ManagedFiles } from "../../workload.ts";
import { type BlockRef, type BlockStorage, classOf, decodeBlockList, isIntact, pathOf } from "../blocks/block.ts";
import { BlockDirectory } from "../blocks/directory.ts";
import type { ArtifactContext } from "../context.ts";
import { keys, scan } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";
import { hasCode } from "../problems.ts";
import { listInventory, readInventory } from "../storage/inventory.ts";

const blocksFolder = "artifacts/blocks";
const concurrentReads = 8;

/** The store says which blocks exist, because the member that writes the backup may not have all of them. */
export function createManagedFiles(
  { rawStore: store, config, restorePoints, storageGuard }: ArtifactContext,
  storage: BlockStorage,
): ManagedFiles {
  return {
    list: async () => {
      if (config().artifacts.storage.backend === "s3") {
        // If the content is on the members' disks after all, a backup without it must not become the latest.
        await storageGuard.requireUsable();
        return [];
      }
      const { newestBackup } = await restorePoints();
      // Blobs are read before garbage, so that one that is deleted meanwhile is seen at least once.
      const isOptional = new Map<string, boolean>();
      for await (const {
        value: { id },
      } of scan(store, keys.blobs))
        isOptional.set(id, !isExpectedHere(config(), classOf(id)));
      // A restore point within this backup may still have a blob that has been deleted since.
      for await (const { suffix, revision } of scan(store, keys.garbage()))
        if (revision > newestBackup) isOptional.set(suffix, true);
      const files = new Map<string, ManagedFile>();
      for await (const { entries } of pagesWithPrefix(store, keys.blockLists)) {
        for (const block of entries.flatMap((entry) => decodeBlockList(entry).blocks)) {
          const path = `${blocksFolder}/${pathOf(block)}`;
          const optional = isOptional.get(block.id);
          if (optional !== undefined) files.set(path, { path, bytes: block.size, isOptional: optional });
        }
      }
      return [...files.values()];
    },
    read: async ({ path, bytes: size, isOptional }) => {
      const [id = "", hash = ""] = path.split("/").slice(-2);
      try {
        return await storage.read({ id, hash, size });
      } catch (error) {
        if (isOptional === true && hasCode(error, "content-lost")) return undefined;
        throw new Error(`${path} cannot be backed up: ${(error as Error).message}`, { cause: error });
      }
    },
  };
}

/** Reads every block of every blob in the restored keys. */
export async function verifyRestore({ config, dataDirectory, entries, signal }: RestoredData): Promise<string> {
  const { backend, s3 } = config.artifacts.storage;
  const bucket = backend === "s3" ? new (await import("../blocks/bucket.ts")).Bucket(s3) : undefined;
  const directory = new BlockDirectory(join(dataDirectory, blocksFolder));
  const verify = async (block: BlockRef): Promise<void> => {
    if (bucket !== undefined) await bucket.read(block);
    else if (!(await isIntact(block, (await directory.read(block)) ?? Buffer.alloc(0)))) {
      throw new Error(`the backup has no intact block ${pathOf(block)}`);
    }
  };
  const inventory = await readInventory(config, entries);
  const verified = new Map<string, number>();
  let bytes = 0;
  try {
    await forEachConcurrently(listInventory(inventory), concurrentReads, async ({ digest, block }) => {
      signal.throwIfAborted();
      await verify(block).catch((error: unknown) => {
        const { message } = ((error as Error).cause ?? error) as Error;
        throw new Error(`blob ${digest} cannot be read: ${message}`);
      });
      verified.set(block.id, (verified.get(block.id) ?? 0) + block.size);
      bytes += block.size;
      setProgress("bytes of blobs verified", bytes);
    });
  } finally {
    bucket?.close();
  }
  const { blobs } = inventory;
  for (const [id, { digest, size }] of blobs) {
    if ((verified.get(id) ?? 0) !== size) throw new Error(`the list of blocks of blob ${digest} is incomplete`);
  }
  return `verified ${blobs.size} blobs (${formatSize(bytes)}) in ${bucket === undefined ? "the backup" : "the bucket"}`;
}
