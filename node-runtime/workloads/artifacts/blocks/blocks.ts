/** Reads blocks through the cache, and writes them to the storage. */
import { LRUCache } from "lru-cache";
import type { ArtifactMetrics } from "../metrics.ts";
import { hasCode } from "../problems.ts";
import { type BlockRef, type BlockStorage, pathOf } from "./block.ts";
import type { BlockCache } from "./cache.ts";
import { recycle } from "./pool.ts";
import { verifyBlock } from "./verify.ts";

interface BlocksDeps {
  readonly storage: BlockStorage;
  readonly cache: BlockCache | undefined;
  /** A member shares its disk with the store, so it caches a block only when it is read for the second time. */
  readonly isCacheNode: boolean;
  /** Tried before the storage. The result is not verified. */
  readonly readOverP2p: ((block: BlockRef) => Promise<Buffer | undefined>) | undefined;
  readonly metrics: ArtifactMetrics;
  /** Called for a block of which the storage has no intact copy. */
  readonly onLost?: (block: BlockRef) => Promise<void>;
}

/** A verified block, which other readers may share. */
export interface Lease {
  readonly bytes: Buffer;
  /** Call it at most once, when nothing uses the bytes any more. */
  readonly release: () => void;
}

interface Fetch {
  readonly bytes: Promise<Buffer>;
  /** The readers, and the fetch itself until it has filled the cache. */
  users: number;
}

const maxBackgroundFills = 2;

export class Blocks {
  readonly storage: BlockStorage;
  readonly #deps: BlocksDeps;
  /** Concurrent readers share one fetch, until the cache has the block. */
  readonly #fetches = new Map<string, Fetch>();
  readonly #readOnce = new LRUCache<string, true>({ max: 20_000 });
  /** Running and recent writes. They expire because a block that no upload has recorded is not repaired or moved. */
  readonly #writes = new LRUCache<string, Promise<void>>({ max: 10_000, ttl: 60_000, updateAgeOnGet: true });
  #fills = 0;

  constructor(deps: BlocksDeps) {
    this.storage = deps.storage;
    this.#deps = deps;
  }

  /** @throws ApiProblem */
  async read(block: BlockRef): Promise<Lease> {
    const fetch = this.#fetches.get(pathOf(block)) ?? this.#startFetch(block);
    fetch.users += 1;
    const bytes = await fetch.bytes;
    const release = (): void => {
      if ((fetch.users -= 1) === 0) recycle(bytes);
    };
    return { bytes, release };
  }

  /**
   * Bypasses the cache. The result belongs to the caller.
   * @throws ApiProblem
   */
  async readStored(block: BlockRef): Promise<Buffer> {
    try {
      return await this.storage.read(block);
    } catch (error) {
      if (hasCode(error, "content-lost")) await this.#deps.onLost?.(block);
      throw error;
    }
  }

  /**
   * @param skipsEqual whether the block shares the write of an equal block of the same upload. They have the same path, and
   * R2 and Google Cloud Storage allow only one write per second to an object. A repair must not skip its write
   * @throws ApiProblem
   */
  write(block: BlockRef, bytes: Buffer, { skipsEqual = false } = {}): Promise<void> {
    const path = pathOf(block);
    const earlier = skipsEqual ? this.#writes.get(path) : undefined;
    if (earlier !== undefined) {
      recycle(bytes);
      return earlier;
    }
    const writing = this.storage.write(block, bytes).catch((error: unknown) => {
      this.#writes.delete(path);
      this.#deps.metrics.storageErrors.write.inc();
      throw error;
    });
    if (skipsEqual) this.#writes.set(path, writing);
    return writing;
  }

  #startFetch(block: BlockRef): Fetch {
    const path = pathOf(block);
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    const fetch = { bytes: promise, users: 1 };
    this.#fetches.set(path, fetch);
    this.#fetch(block, resolve).then(
      (bytes) => {
        this.#fetches.delete(path);
        if ((fetch.users -= 1) === 0) recycle(bytes);
      },
      (error: unknown) => {
        this.#fetches.delete(path);
        this.#deps.metrics.storageErrors.read.inc();
        reject(error);
      },
    );
    return fetch;
  }

  async #fetch(block: BlockRef, deliver: (bytes: Buffer) => void): Promise<Buffer> {
    const { cache, metrics } = this.#deps;
    const cached = await cache?.get(block);
    if (Buffer.isBuffer(cached)) {
      metrics.blockReads.cache.inc();
      deliver(cached);
      return cached;
    }
    if (cached === "corrupted") metrics.corrupted.inc();
    const bytes = (await this.#readOverP2p(block)) ?? (await this.readStored(block));
    if (cached === "corrupted") metrics.repaired.inc();
    if (cache === undefined || !(cached === "corrupted" || this.#isWorthCaching(block))) {
      deliver(bytes);
      return bytes;
    }
    // Downloads slow down to the disk's speed, instead of piling up blocks in memory.
    if ((this.#fills += 1) <= maxBackgroundFills) deliver(bytes);
    await cache.add(block, bytes);
    this.#fills -= 1;
    deliver(bytes);
    return bytes;
  }

  #isWorthCaching(block: BlockRef): boolean {
    const path = pathOf(block);
    if (this.#deps.isCacheNode || this.#readOnce.delete(path)) return true;
    this.#readOnce.set(path, true);
    return false;
  }

  async #readOverP2p(block: BlockRef): Promise<Buffer | undefined> {
    const received = await this.#deps.readOverP2p?.(block);
    const bytes = received && (await verifyBlock(block, received));
    if (bytes === undefined) return undefined;
    this.#deps.metrics.blockReads.peer.inc();
    return bytes;
  }
}
