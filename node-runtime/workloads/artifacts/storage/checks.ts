/**
 * Decides whether the configured block storage is the one that holds this cluster's content. A matching marker is proof.
 * Without one, the content itself must be there: blob IDs are random, so no unrelated storage has any of them.
 */
import { join } from "node:path";
import { createProgressCounter } from "../../../common/progress.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import { drillKey } from "../../module.ts";
import type { WorkloadContext } from "../../workload.ts";
import { type BlockRef, classOf, decodeBlockList, isLive, markerName } from "../blocks/block.ts";
import type { Bucket } from "../blocks/bucket.ts";
import type { BlockDirectory } from "../blocks/directory.ts";
import { recycle } from "../blocks/pool.ts";
import type { Replicas } from "../blocks/replicas.ts";
import { keys, read, scan, type StorageRecord, type Stored } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";
import { hasCode } from "../problems.ts";
import { describeLocation, getBucketLocation, type Marker, readMarker } from "./identity.ts";
import { describeOverride, listInventory, readInventory } from "./inventory.ts";

export interface StorageDeps extends Pick<WorkloadContext, "rawStore" | "config" | "isRestored" | "log" | "startup"> {
  readonly replicas: Pick<Replicas, "peek">;
  readonly bucket: Bucket | undefined;
  /** Undefined unless this node stores original blocks. */
  readonly directory: BlockDirectory | undefined;
  /** Whether another running node uses the directory. */
  readonly isDirectoryShared: () => boolean;
}

export interface StorageState {
  readonly record: Stored<StorageRecord> | undefined;
  /** Whether the store comes from a backup, and has not recorded its own storage since. */
  readonly isInherited: boolean;
}

export type Verdict =
  | { readonly kind: "verified" }
  /** The operator has given up the missing content. */
  | { readonly kind: "accepted" }
  | { readonly kind: "refused"; readonly reason: string };

const verified: Verdict = { kind: "verified" };
const sampledBlobs = 16;

/** @throws StoreError */
export async function readStorageState({ rawStore, isRestored }: StorageDeps): Promise<StorageState> {
  // Both keys are written together, so this order cannot mistake a new record for an inherited one.
  const record = await read(rawStore, keys.storage);
  const isConfirmed = (await rawStore.get(keys.storageConfirmed)) !== null;
  if (record === undefined && isConfirmed) return { record: await read(rawStore, keys.storage), isInherited: false };
  return { record, isInherited: !isConfirmed && (record !== undefined || (await isRestored())) };
}

/** Whether the config names the storage that the store has recorded. */
export function isRecordedLocation({ config }: StorageDeps, { record }: StorageState): boolean {
  return (
    record !== undefined && describeLocation(record.value.bucket) === describeLocation(getBucketLocation(config()))
  );
}

/** @throws ApiProblem if the storage is unavailable, which says nothing about whose it is; StoreError */
export async function checkStorage(deps: StorageDeps): Promise<Verdict> {
  const { rawStore, bucket, directory } = deps;
  // A drill verifies the blocks itself, and its node must not touch the bucket.
  if ((await rawStore.get(drillKey)) !== null) return verified;
  const own = bucket ?? directory;
  // Read first, because another node writes the record before the marker.
  const marker = own && (await readMarker(own));
  const state = await readStorageState(deps);
  const { record, isInherited } = state;
  const hasMoved = record !== undefined && !isInherited && !isRecordedLocation(deps, state);
  if (directory !== undefined && marker !== undefined && !(await mayUseDirectory(deps, state, marker))) {
    return { kind: "refused", reason: describeForeignDirectory(directory) };
  }
  // A gateway has no directory, and the members check theirs.
  const isProven = own === undefined || (marker !== undefined && marker.id === record?.value.id && !isInherited);
  if (isProven && !hasMoved) return verified;

  // A directory from before a restore has the older content, so only the newer shows whether it is outdated.
  const isPredecessor = directory !== undefined && marker !== undefined && !isInherited;
  const sample = await sampleBlocks(deps, hasMoved ? 0 : isPredecessor ? record?.revision : record?.value.lostUpTo);
  const [first] = sample;
  if (first === undefined) return verified;
  // After a change of the location, a part of the content may be an incomplete copy or a leftover.
  const isThere = hasMoved
    ? bucket !== undefined && (await canReadAny(deps, sample)) && (await hasAllBlocks(deps, bucket))
    : await canReadAny(deps, sample);
  if (isThere) return verified;

  const config = deps.config();
  const { token, advice } = describeOverride([(record ?? first).revision, describeLocation(getBucketLocation(config))]);
  const { acceptDataLoss } = config.artifacts.storage;
  // The restore has already compared the value with the content that it could not find.
  if (acceptDataLoss === token || (isInherited && acceptDataLoss !== undefined)) return { kind: "accepted" };
  return { kind: "refused", reason: `${describeMissingContent(deps, state)}. ${advice}` };
}

/** Whether a directory with this marker is this cluster's, or one that a restore has passed on to it. */
export async function mayUseDirectory(deps: StorageDeps, state: StorageState, { id }: Marker): Promise<boolean> {
  const record = state.record?.value;
  if (id === record?.id && !state.isInherited) return true;
  if (deps.isDirectoryShared()) return false;
  if (id === record?.id || record?.predecessors.includes(id) === true) return true;
  return state.isInherited && holdsContent(deps);
}

/** Whether this node's own storage has some of the content, or there is none. */
export async function holdsContent(deps: StorageDeps): Promise<boolean> {
  const { directory } = deps;
  if (directory === undefined) return true;
  const sample = await sampleBlocks(deps);
  for (const { block } of sample) if ((await directory.list(block.id)).has(block.hash)) return true;
  return sample.length === 0;
}

interface Sample {
  readonly block: BlockRef;
  readonly revision: number;
}

/**
 * Returns the first block of some blobs. They are in the order of their digests, which is as good as random.
 * @param after omits the blobs that were stored up to this revision
 */
export async function sampleBlocks({ rawStore, config }: StorageDeps, after = 0): Promise<Sample[]> {
  const sample: Sample[] = [];
  for await (const { value, revision } of scan(rawStore, keys.blobs)) {
    if (revision <= after || !isExpectedHere(config(), classOf(value.id))) continue;
    const list = await rawStore.get(keys.blockList(value.id, 0));
    if (list === null || list.modRevision <= after) continue;
    const [block] = decodeBlockList(list).blocks;
    if (block !== undefined && sample.push({ block, revision: list.modRevision }) === sampledBlobs) break;
  }
  return sample;
}

/** @throws ApiProblem unless it is known */
async function canReadAny({ bucket, replicas }: StorageDeps, sample: readonly Sample[]): Promise<boolean> {
  const failures: unknown[] = [];
  for (const { block } of sample) {
    try {
      recycle(await (bucket?.read(block) ?? replicas.peek(block)));
      return true;
    } catch (error) {
      if (!hasCode(error, "content-lost")) failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
  return false;
}

async function hasAllBlocks({ rawStore, config, startup }: StorageDeps, bucket: Bucket): Promise<boolean> {
  async function* readPages() {
    for (const prefix of [keys.blobs, keys.blockLists]) {
      for await (const { entries } of pagesWithPrefix(rawStore, prefix)) yield entries;
    }
  }
  const isPresent = bucket.createLookup();
  const count = createProgressCounter("blocks found");
  for (const { block } of listInventory(await readInventory(config(), readPages()))) {
    startup.signal.throwIfAborted();
    // Other nodes may be collecting garbage.
    if (!(await isPresent(block)) && (await isLive(rawStore, block.id))) return false;
    count(1);
  }
  return true;
}

function describeForeignDirectory({ root }: BlockDirectory): string {
  return (
    `${root} holds the blocks of another cluster. Mount this cluster's disk, or correct artifacts.storage.directory. ` +
    `If no other cluster needs the directory, delete ${join(root, markerName)}`
  );
}

function describeMissingContent(deps: StorageDeps, state: StorageState): string {
  const { config, directory } = deps;
  const configured = directory?.root ?? describeLocation(getBucketLocation(config()));
  const problem = `this cluster's content is missing from ${configured}`;
  const move = "To move it, restore a backup with the new artifacts.storage";
  if (state.record === undefined) return `${problem}. Mount its disk, or set artifacts.storage back. ${move}`;
  if (!isRecordedLocation(deps, state)) {
    return `${problem}. Set artifacts.storage back to ${describeLocation(state.record.value.bucket)}. ${move}`;
  }
  return directory === undefined
    ? `${problem}. Bring back the bucket's objects from their old versions or a replica`
    : `${problem}. Mount its disk, correct artifacts.storage.directory, or restore a backup in place (docs/restore.md)`;
}
