/** Replaces this member's missing blocks, and keeps track of those that it could not get. */
import type { WorkloadContext } from "../../workload.ts";
import { type BlockRef, isIntact, isLive, pathOf } from "../blocks/block.ts";
import { regionBlockUrl } from "../blocks/peers.ts";
import type { Replicas } from "../blocks/replicas.ts";
import { keys, type MissingBlock, put, read, remove } from "../layout.ts";
import { hasCode } from "../problems.ts";

interface RepairerDeps extends Pick<WorkloadContext, "nodeId" | "rawStore" | "otherRegions" | "log"> {
  readonly replicas: Replicas;
}

/** Limits the stored list and each round of retries. */
const maxListedBlocks = 1_000;

export class Repairer {
  readonly #deps: RepairerDeps;
  /** By path, in the order of their last attempt. */
  readonly #missing = new Map<string, MissingBlock>();
  #lost = 0;
  #published: string | undefined;

  constructor(deps: RepairerDeps) {
    this.#deps = deps;
  }

  get missing(): ReadonlyMap<string, MissingBlock> {
    return this.#missing;
  }

  /** How many of the missing blocks no member has. */
  get lost(): number {
    return this.#lost;
  }

  /** The blocks that have waited longest for another attempt. */
  get oldest(): MissingBlock[] {
    const blocks: MissingBlock[] = [];
    for (const block of this.#missing.values()) if (blocks.push(block) === maxListedBlocks) break;
    return blocks;
  }

  note({ id, hash, size }: BlockRef, error: unknown): void {
    const path = pathOf({ id, hash });
    const err = (error as Error).cause ?? error;
    if (this.#missing.size === 0) this.#deps.log.warn({ err, block: path }, "could not repair a block");
    // A member that is down now had no copy either.
    const isStillLost = this.#missing.get(path)?.isLost === true && hasCode(error, "storage-unavailable");
    this.#add({ id, hash, size, isLost: isStillLost || hasCode(error, "content-lost") });
  }

  forget(block: BlockRef): void {
    if (this.#missing.get(pathOf(block))?.isLost === true) this.#lost -= 1;
    this.#missing.delete(pathOf(block));
  }

  #add(block: MissingBlock): void {
    this.forget(block);
    this.#missing.set(pathOf(block), block);
    if (block.isLost) this.#lost += 1;
  }

  /**
   * @returns whether the block was replaced
   * @throws StoreError
   */
  async repair(block: BlockRef, signal: AbortSignal): Promise<boolean> {
    const { rawStore, replicas } = this.#deps;
    const isNeeded = await isLive(rawStore, block.id);
    try {
      if (isNeeded)
        await replicas.repair(block).catch((error: unknown) => this.#repairFromRegions(block, error, signal));
    } catch (error) {
      this.note(block, error);
      return false;
    }
    this.forget(block);
    return isNeeded;
  }

  /**
   * Stores the list, so that a restart does not resolve the alert and all nodes know what is lost.
   * @throws StoreError
   */
  async publish(): Promise<void> {
    const { nodeId, rawStore } = this.#deps;
    const key = keys.missing(nodeId);
    if (this.#published === undefined) {
      const stored = (await read(rawStore, key))?.value ?? [];
      for (const block of stored) this.#add(block);
      this.#published = JSON.stringify(stored);
    }
    const blocks = this.oldest;
    const text = JSON.stringify(blocks);
    if (text === this.#published) return;
    await rawStore.txn({ then: [blocks.length === 0 ? remove(key) : put(key, blocks)] });
    this.#published = text;
  }

  /** @throws `cause`, unless a region has the block */
  async #repairFromRegions(block: BlockRef, cause: unknown, signal: AbortSignal): Promise<void> {
    const { replicas, otherRegions } = this.#deps;
    for (const download of hasCode(cause, "content-lost", "storage-unavailable") ? otherRegions(signal) : []) {
      const bytes = await download(regionBlockUrl(block)).catch(() => undefined);
      if (bytes !== undefined && (await isIntact(block, bytes))) return replicas.repair(block, bytes);
    }
    throw cause;
  }
}
