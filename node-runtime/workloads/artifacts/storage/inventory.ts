/** The blocks that a state of the store refers to, and that its storage must therefore have. */
import { hash } from "node:crypto";
import type { NodeConfig } from "@quorumkit/schema";
import type { RestoredData } from "../../module.ts";
import { type BlockRef, classOf, idOfBlockList, listBlocks } from "../blocks/block.ts";
import { type BlobRecord, keys, type StorageRecord } from "../layout.ts";
import { isExpectedHere } from "../placement.ts";

interface ListedBlob {
  readonly digest: string;
  readonly size: number;
  /** Still encoded, which takes a fraction of the memory. */
  readonly lists: string[];
}

export interface Inventory {
  /** By ID. It omits uploads, garbage, and the classes that this region does not store. */
  readonly blobs: ReadonlyMap<string, ListedBlob>;
  /** Undefined if an earlier release wrote the state. */
  readonly storage: StorageRecord | undefined;
}

/** @param pages in key order, in which blobs come before the lists of their blocks */
export async function readInventory(config: NodeConfig, pages: RestoredData["entries"]): Promise<Inventory> {
  const blobs = new Map<string, ListedBlob>();
  let storage: StorageRecord | undefined;
  for await (const page of pages) {
    for (const { key, value } of page) {
      if (key === keys.storage) storage = JSON.parse(value) as StorageRecord;
      if (key.startsWith(keys.blockLists)) blobs.get(idOfBlockList(key))?.lists.push(value);
      if (!key.startsWith(keys.blobs)) continue;
      const { id, size } = JSON.parse(value) as BlobRecord;
      const digest = key.slice(keys.blobs.length, key.indexOf("@"));
      if (isExpectedHere(config, classOf(id))) blobs.set(id, { digest, size, lists: [] });
    }
  }
  return { blobs, storage };
}

/** Yields the blocks in the order of their blobs' IDs, as a `BlockLookup` needs them. */
export function* listInventory({ blobs }: Inventory): Generator<{ digest: string; block: BlockRef }, void> {
  for (const [id, { digest, lists }] of [...blobs].sort(([left], [right]) => (left < right ? -1 : 1))) {
    for (const list of lists) {
      for (const block of listBlocks(id, Buffer.from(list, "base64"))) yield { digest, block };
    }
  }
}

/** Returns the value of `artifacts.storage.accept_data_loss` for one incident, and the advice to set it. */
export function describeOverride(incident: unknown): { token: string; advice: string } {
  const token = `loss-${hash("sha256", JSON.stringify(incident)).slice(0, 12)}`;
  return {
    token,
    advice: `If the content is lost, set artifacts.storage.accept_data_loss to ${token}, and push it again`,
  };
}
