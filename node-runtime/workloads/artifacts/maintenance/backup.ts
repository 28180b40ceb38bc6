/** What backups contain of the blocks, and how a drill verifies them. */
import { join } from "node:path";
import { forEachConcurrently } from "../../../common/concurrently.ts";
import { formatSize } from "../../../common/format-size.ts";
import { setProgress } from "../../../common/progress.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { RestoredData } from "../../module.ts";
import type { ManagedFile, ManagedFiles, WorkloadContext } from "../../workload.ts";
import { type BlockRef, type BlockStorage, classOf, decodeBlockList, isIntact, pathOf } from "../blocks/block.ts";
import { BlockDirectory } from "../blocks/directory.ts";
import { type BlobRecord, keys, scan } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";
import { hasCode } from "../problems.ts";

const blocksFolder = "artifacts/blocks";
const concurrentReads = 8;

/** The store says which blocks exist, because the member that writes the backup may not have all of them. */
export function createManagedFiles(
  { rawStore: store, config, restorePoints }: Pick<WorkloadContext, "rawStore" | "config" | "restorePoints">,
  storage: BlockStorage,
): ManagedFiles {
  return {
    list: async () => {
      if (config().artifacts.storage.backend === "s3") return [];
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
          const [path, optional] = [`${blocksFolder}/${pathOf(block)}`, isOptional.get(block.id)];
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
  // The keys of blobs sort before the lists of their blocks.
  const blobs = new Map<string, { digest: string; unverified: number }>();
  async function* listBlocks() {
    for await (const page of entries) {
      for (const entry of page) {
        if (entry.key.startsWith(keys.blobs)) {
          const { id, size } = JSON.parse(entry.value) as BlobRecord;
          const digest = entry.key.slice(keys.blobs.length, entry.key.indexOf("@"));
          if (isExpectedHere(config, classOf(id))) blobs.set(id, { digest, unverified: size });
        }
        for (const block of entry.key.startsWith(keys.blockLists) ? decodeBlockList(entry).blocks : []) {
          const blob = blobs.get(block.id);
          if (blob === undefined) break;
          yield { blob, block };
        }
      }
    }
  }
  let bytes = 0;
  try {
    await forEachConcurrently(listBlocks(), concurrentReads, async ({ blob, block }) => {
      signal.throwIfAborted();
      await verify(block).catch((error: unknown) => {
        const { message } = ((error as Error).cause ?? error) as Error;
        throw new Error(`blob ${blob.digest} cannot be read: ${message}`);
      });
      blob.unverified -= block.size;
      bytes += block.size;
      setProgress("bytes of blobs verified", bytes);
    });
  } finally {
    bucket?.close();
  }
  const incomplete = [...blobs.values()].find(({ unverified }) => unverified !== 0);
  if (incomplete !== undefined) throw new Error(`the list of blocks of blob ${incomplete.digest} is incomplete`);
  return `verified ${blobs.size} blobs (${formatSize(bytes)}) in ${bucket === undefined ? "the backup" : "the bucket"}`;
}
