/** Brings the content that a restored store names into the configured storage. It only reads from any other storage. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { artifactDirectory } from "@quorumkit/schema/internal/workloads/artifacts/data.ts";
import { forEachConcurrently } from "../../../common/concurrently.ts";
import { formatSize } from "../../../common/format-size.ts";
import { createProgressCounter } from "../../../common/progress.ts";
import type { StagedRestore } from "../../module.ts";
import { type BlockLookup, type BlockRef, isIntact, pathOf } from "../blocks/block.ts";
import { BlockDirectory } from "../blocks/directory.ts";
import { recycle } from "../blocks/pool.ts";
import { contentLost, hasCode } from "../problems.ts";
import { describeLocation, getBucketLocation } from "./identity.ts";
import { describeOverride, type Inventory, listInventory, readInventory } from "./inventory.ts";

type S3Options = NodeConfig["artifacts"]["storage"]["s3"];

/** A bucket or a directory. */
interface BlockStore {
  createLookup(): BlockLookup;
  /** The result is verified. */
  read(block: BlockRef): Promise<Buffer>;
  write(block: BlockRef, bytes: Buffer): Promise<void>;
}

/** A block that the target lacks. */
interface Transfer {
  readonly digest: string;
  readonly block: BlockRef;
  /** Undefined if no source has it. */
  readonly source: BlockStore | undefined;
}

const concurrentCopies = 8;
const maxNamedBlobs = 3;

/** @throws Error with advice */
export async function completeRestore(restore: StagedRestore): Promise<void> {
  const { config, entries, locateStaged } = restore;
  const { backend, s3 } = config.artifacts.storage;
  const inventory = await readInventory(config, entries);
  const existing = new BlockDirectory(join(artifactDirectory(config), "blocks"));
  const stagedPath = locateStaged("artifacts");
  const staged = stagedPath === undefined ? undefined : new BlockDirectory(join(stagedPath, "blocks"));
  // A checkpoint has no blocks, and leaves them where they are. The other members may have those that this one lacks.
  const isSpread = config.cluster.peers.some(({ role }) => role === "member");
  if (backend === "filesystem" && staged === undefined && isSpread && inventory.storage?.bucket === undefined) return;

  const sourceOptions = findSourceBucket(config, inventory);
  await using cleanup = new AsyncDisposableStack();
  const openBucket = async (options: S3Options): Promise<BlockStore> => {
    const bucket = new (await import("../blocks/bucket.ts")).Bucket(options);
    cleanup.defer(() => {
      bucket.close();
    });
    return bucket;
  };
  const directory = backend === "filesystem" ? (staged ?? existing) : undefined;
  const target = directory === undefined ? await openBucket(s3) : toBlockStore(directory);
  const sources = [staged, existing].flatMap((each) => (each && each !== directory ? [toBlockStore(each)] : []));
  if (sourceOptions !== undefined) sources.push(await openBucket(sourceOptions));
  await new BlockCopier(restore, inventory, { target, sources, directory, sourceOptions })
    .run()
    .catch((error: unknown) => {
      throw hasCode(error, "storage-unavailable", "insufficient-storage") ? (error.cause ?? error) : error;
    });

  if (staged === undefined) return;
  if (directory === undefined) await rm(staged.root, { recursive: true, force: true });
  // The marker tells the restored cluster which directories of the other members it inherits.
  const marker = directory && (await existing.readMarker());
  if (marker !== undefined) await staged.writeMarker(marker);
}

/** With the backend filesystem, `artifacts.storage.s3` may name the source. Otherwise it only supplies the credentials. */
function findSourceBucket(config: NodeConfig, { storage }: Inventory): S3Options | undefined {
  const { backend, s3 } = config.artifacts.storage;
  if (backend === "filesystem" && s3.bucket !== undefined) return s3;
  const recorded = storage?.bucket;
  if (recorded === undefined || describeLocation(recorded) === describeLocation(getBucketLocation(config))) {
    return undefined;
  }
  const { accessKeyId, secretAccessKey } = s3;
  return { ...recorded, accessKeyId, secretAccessKey };
}

function toBlockStore(directory: BlockDirectory): BlockStore {
  return {
    createLookup: () => (block) => directory.has(block),
    read: async (block) => {
      const bytes = await directory.read(block);
      if (bytes !== undefined && (await isIntact(block, bytes))) return bytes;
      throw contentLost(`${join(directory.root, pathOf(block))} is missing or corrupted`);
    },
    write: async (block, bytes) => {
      await directory.write(block, bytes, true);
      recycle(bytes);
    },
  };
}

interface Route {
  readonly target: BlockStore;
  readonly sources: readonly BlockStore[];
  /** The target, unless that is a bucket. */
  readonly directory: BlockDirectory | undefined;
  /** The bucket among the sources. */
  readonly sourceOptions: S3Options | undefined;
}

class BlockCopier {
  readonly #restore: StagedRestore;
  readonly #inventory: Inventory;
  readonly #route: Route;
  /** Why a source cannot be listed. */
  readonly #failures = new Map<BlockStore, string>();

  constructor(restore: StagedRestore, inventory: Inventory, route: Route) {
    this.#restore = restore;
    this.#inventory = inventory;
    this.#route = route;
  }

  async run(): Promise<void> {
    const { config, onProgress } = this.#restore;
    const { acceptDataLoss } = config.artifacts.storage;
    const { bytes, missing: unavailable } = await this.#survey(this.#route.sources);
    // The value is compared at the end, because the copy may also find corrupted blocks.
    if (unavailable.size > 0 && acceptDataLoss === undefined) throw new Error(this.#describe(unavailable));
    if (bytes > 0) {
      await this.#requireFreeSpace(bytes);
      onProgress(`copying ${formatSize(bytes)} of blocks to ${describeLocation(getBucketLocation(config))}`);
      await this.#copy();
    }
    const missing = bytes > 0 ? (await this.#survey([])).missing : unavailable;
    if (missing.size > 0 && acceptDataLoss !== describeOverride([...missing]).token) {
      throw new Error(this.#describe(missing));
    }
    const { size } = this.#inventory.blobs;
    onProgress(`the storage has the content of ${size - missing.size} of ${size} blobs`);
  }

  /** @returns the bytes that can be copied, and the digests of the blobs that would stay incomplete, by ID */
  async #survey(sources: readonly BlockStore[]): Promise<{ bytes: number; missing: Map<string, string> }> {
    const missing = new Map<string, string>();
    let bytes = 0;
    for await (const { digest, block, source } of this.#listTransfers(sources)) {
      if (source === undefined) missing.set(block.id, digest);
      else bytes += block.size;
    }
    return { bytes, missing };
  }

  async #copy(): Promise<void> {
    const { target, sources } = this.#route;
    const count = createProgressCounter("bytes of blocks copied");
    await forEachConcurrently(this.#listTransfers(sources), concurrentCopies, async ({ block, source }) => {
      const bytes = await source?.read(block).catch((error: unknown) => {
        if (!hasCode(error, "content-lost")) throw error;
      });
      if (bytes === undefined) return;
      await target.write(block, bytes);
      count(block.size);
    });
  }

  async *#listTransfers(sources: readonly BlockStore[]): AsyncGenerator<Transfer, void> {
    const isInTarget = this.#route.target.createLookup();
    const lookups = new Map(sources.map((source) => [source, source.createLookup()]));
    const count = createProgressCounter("blocks found");
    const findSource = async (block: BlockRef): Promise<BlockStore | undefined> => {
      for (const [source, has] of lookups) {
        try {
          if (!this.#failures.has(source) && (await has(block))) return source;
        } catch (error) {
          this.#failures.set(source, (((error as Error).cause ?? error) as Error).message);
        }
      }
      return undefined;
    };
    // Equal blocks of a blob are one object, which some services refuse to write twice in a second.
    let seen = { id: "", hashes: new Set<string>() };
    for (const { digest, block } of listInventory(this.#inventory)) {
      this.#restore.signal?.throwIfAborted();
      count(1);
      if (seen.id !== block.id) seen = { id: block.id, hashes: new Set() };
      if (seen.hashes.has(block.hash)) continue;
      seen.hashes.add(block.hash);
      if (!(await isInTarget(block))) yield { digest, block, source: await findSource(block) };
    }
  }

  async #requireFreeSpace(bytes: number): Promise<void> {
    const { directory } = this.#route;
    if (directory === undefined) return;
    await directory.prepare();
    const { free } = await directory.measure();
    if (free >= bytes) return;
    throw new Error(
      `the blocks need ${formatSize(bytes)} in ${directory.root}, but ${formatSize(free)} is free; enlarge the disk, or use the backend s3`,
    );
  }

  #describe(missing: ReadonlyMap<string, string>): string {
    const { config } = this.#restore;
    const examples = [...missing.values()].slice(0, maxNamedBlobs).join(", ");
    const target = describeLocation(getBucketLocation(config));
    const problem = `${missing.size} of ${this.#inventory.blobs.size} blobs (such as ${examples}) are neither in the backup nor in ${target}`;
    return `${problem}${this.#describeSource()}. ${describeOverride([...missing]).advice}`;
  }

  #describeSource(): string {
    const { sourceOptions, directory } = this.#route;
    const alternative =
      directory === undefined
        ? "copy the objects under blocks/ into this bucket and prefix"
        : "set artifacts.storage.s3 to a bucket and prefix that has them, which the restore then reads";
    if (sourceOptions === undefined) return `. If they are in another bucket, ${alternative}`;
    const source = describeLocation({ ...sourceOptions, bucket: sourceOptions.bucket ?? "" });
    const [failure] = this.#failures.values();
    if (failure === undefined)
      return `, and are missing or corrupted in ${source}. If there is a replica, ${alternative}`;
    return `, and ${source} cannot be read: ${failure}. Give artifacts.storage.s3 credentials that can read it, or ${alternative}`;
  }
}
