/** Blocks: the parts of a blob, each stored under the blob's ID and its own SHA-256. */
import { createCipheriv, hash, randomBytes, subtle } from "node:crypto";
import type { Entry, Store } from "../../../store/store.ts";
import { type DataClass, keys } from "../layout.ts";

export interface BlockRef {
  readonly id: string;
  /** SHA-256 in hex. */
  readonly hash: string;
  readonly size: number;
  /** From {@link computeMac}. Without it, verification uses the hash. */
  readonly mac?: Buffer;
}

/** Where the durable copies of blocks are. Every method throws ApiProblem if the storage is unavailable. */
export interface BlockStorage {
  /** The result is verified, and belongs to the caller. */
  read(block: BlockRef): Promise<Buffer>;
  /** Resolves when the block is durable. It takes over the bytes, and recycles them. */
  write(block: BlockRef, bytes: Buffer): Promise<void>;
  /**
   * Whether the block is as durable as after a write.
   * @param verify whether a listing is not proof enough
   */
  has(block: BlockRef, verify: boolean): Promise<boolean>;
  /**
   * Deletes this node's share of a blob's blocks. Idempotent. If a block cannot be deleted, it throws after it has tried the others.
   * @param onDeleted receives the size of each deleted block
   */
  remove(id: string, onDeleted: (bytes: number) => void): Promise<void>;
}

/** Whether a file or object of the block's size exists. It is fastest if the blocks come in the order of their IDs. */
export type BlockLookup = (block: BlockRef) => Promise<boolean>;

/** The file or object beside the blocks that says whose they are (`storage/identity.ts`). */
export const markerName = "cluster.json";

export const idPattern = /^[0-9a-f]{32}-(?:public|sensitive|compliance)$/;

/**
 * The class is part of the ID, so that a region can tell from a list of blocks whether it may store them.
 * @param tag hex digits that identify the uploading cluster
 */
export function createId(dataClass: DataClass, tag = ""): string {
  return `${randomBytes(16).toString("hex").slice(tag.length)}${tag}-${dataClass}`;
}

export function classOf(id: string): DataClass {
  return id.slice(33) as DataClass;
}

export function folderOf(id: string): string {
  return `${id.slice(0, 2)}/${id}`;
}

export function pathOf({ id, hash: name }: Pick<BlockRef, "id" | "hash">): string {
  return `${folderOf(id)}/${name}`;
}

/** Larger blocks are hashed in the thread pool, so that they do not delay other requests. */
const inlineHashBytes = 128 * 1024;

export async function hashBlock(bytes: Buffer): Promise<string> {
  if (bytes.length <= inlineHashBytes) return hash("sha256", bytes);
  return Buffer.from(await subtle.digest("SHA-256", bytes as Buffer<ArrayBuffer>)).toString("hex");
}

/**
 * Returns a GMAC key followed by its tag. GMAC costs a third of SHA-256, and someone who can change a file or an object
 * cannot forge it either, because the key is only in the store.
 */
export function computeMac(bytes: Buffer, key: Buffer = randomBytes(16)): Buffer {
  const cipher = createCipheriv("aes-128-gcm", key, Buffer.alloc(12)).setAAD(bytes);
  cipher.final();
  return Buffer.concat([key, cipher.getAuthTag()]);
}

export async function isIntact({ size, hash: expected, mac }: Omit<BlockRef, "id">, bytes: Buffer): Promise<boolean> {
  if (bytes.length !== size) return false;
  return mac === undefined ? (await hashBlock(bytes)) === expected : computeMac(bytes, mac.subarray(0, 16)).equals(mac);
}

// A list of blocks is the base64 of 68 bytes for each block: its SHA-256, its size in big-endian order, and its MAC.

const entryBytes = 68;

export function encodeBlockList(blocks: readonly Required<BlockRef>[]): string {
  const list = Buffer.alloc(blocks.length * entryBytes);
  for (const [index, block] of blocks.entries()) {
    list.write(block.hash, index * entryBytes, "hex");
    list.writeUInt32BE(block.size, index * entryBytes + 32);
    list.set(block.mac, index * entryBytes + 36);
  }
  return list.toString("base64");
}

/** Yields the blocks that overlap a range of bytes, with their offsets in the list. */
export function* listBlocks(
  id: string,
  list: Buffer,
  { start, end } = { start: 0, end: Infinity },
): Generator<BlockRef & { offset: number }, void> {
  for (let at = 0, offset = 0; at < list.length && offset < end; at += entryBytes) {
    const size = list.readUInt32BE(at + 32);
    if (offset + size > start) {
      yield { id, hash: list.toString("hex", at, at + 32), size, mac: list.subarray(at + 36, at + entryBytes), offset };
    }
    offset += size;
  }
}

/** @param key under `keys.blockLists` */
export function idOfBlockList(key: string): string {
  return key.slice(keys.blockLists.length, key.lastIndexOf("/"));
}

/** Decodes an entry under `keys.blockLists`. */
export function decodeBlockList({ key, value }: Pick<Entry, "key" | "value">): { id: string; blocks: BlockRef[] } {
  const id = idOfBlockList(key);
  return { id, blocks: [...listBlocks(id, Buffer.from(value, "base64"))] };
}

/** Whether the store still lists blocks of this blob or upload. */
export async function isListed(store: Pick<Store, "range">, id: string): Promise<boolean> {
  return (await store.range({ prefix: keys.blockList(id), limit: 1, keysOnly: true })).entries.length > 0;
}

/** Whether the blocks belong to an upload or to a blob that has not been deleted. */
export async function isLive(store: Pick<Store, "get" | "range">, id: string): Promise<boolean> {
  return (await store.get(keys.garbage(id))) === null && isListed(store, id);
}
