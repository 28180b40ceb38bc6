/** Reads blocks through the cache, and writes them to the storage. */
import type { ArtifactMetrics } from "../metrics.ts";
import { type BlockRef, type BlockStorage, isIntact, pathOf } from "./block.ts";
import type { BlockCache } from "./cache.ts";

interface BlocksDeps {
  readonly storage: BlockStorage;
  readonly cache: BlockCache | undefined;
  /** Tried before the storage. The result is not verified. */
  readonly readOverP2p: ((block: BlockRef) => Promise<Buffer | undefined>) | undefined;
  readonly metrics: ArtifactMetrics;
}

export class Blocks {
  readonly storage: BlockStorage;
  readonly #deps: BlocksDeps;
  /** Concurrent readers share one fetch, until the cache has the block. */
  readonly #fetches = new Map<string, Promise<Buffer>>();

  constructor(deps: BlocksDeps) {
    this.storage = deps.storage;
    this.#deps = deps;
  }

  /** The result is verified, and shared: do not modify it. @throws ApiProblem */
  read(block: BlockRef): Promise<Buffer> {
    const path = pathOf(block);
    const running = this.#fetches.get(path);
    if (running !== undefined) return running;
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    this.#fetches.set(path, promise);
    void this.#fetch(block, resolve)
      .catch((error: unknown) => {
        this.#deps.metrics.storageErrors.read.inc();
        reject(error);
      })
      .finally(() => this.#fetches.delete(path));
    return promise;
  }

  /** @throws ApiProblem */
  async write(block: BlockRef, bytes: Buffer): Promise<void> {
    try {
      await this.storage.write(block, bytes);
    } catch (error) {
      this.#deps.metrics.storageErrors.write.inc();
      throw error;
    }
  }

  async #fetch(block: BlockRef, deliver: (bytes: Buffer) => void): Promise<void> {
    const { cache, metrics } = this.#deps;
    const cached = await cache?.get(block);
    if (Buffer.isBuffer(cached)) {
      metrics.blockReads.cache.inc();
      deliver(cached);
      return;
    }
    if (cached === "corrupted") metrics.corrupted.inc();
    const bytes = (await this.#readOverP2p(block)) ?? (await this.storage.read(block));
    if (cached === "corrupted") metrics.repaired.inc();
    deliver(bytes);
    await cache?.add(block, bytes);
  }

  async #readOverP2p(block: BlockRef): Promise<Buffer | undefined> {
    const bytes = await this.#deps.readOverP2p?.(block);
    if (bytes === undefined || !(await isIntact(block, bytes))) return undefined;
    this.#deps.metrics.blockReads.peer.inc();
    return bytes;
  }
}
