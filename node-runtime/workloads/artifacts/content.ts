/** Reads the content of blobs, one verified block at a time. Each is valid only until the next one is requested. */
import { LRUCache } from "lru-cache";
import { getMemoryLimit } from "../../common/memory-limit.ts";
import { Semaphore } from "../../common/semaphore.ts";
import { pagesWithPrefix } from "../../store/pages.ts";
import { type BlockRef, listBlocks } from "./blocks/block.ts";
import type { Blocks, Lease } from "./blocks/blocks.ts";
import { maxUnpooledBytes, recycle } from "./blocks/pool.ts";
import type { ByteRange } from "./input/range.ts";
import { type DataClass, keys, read, type Reader } from "./layout.ts";
import { artifactProblem, storageUnavailable } from "./problems.ts";

/** A blob that the caller may read. */
export interface BlobRef {
  readonly digest: string;
  readonly size: number;
  readonly class: DataClass;
}

/** Manifests and configs are small, and are read far more often than layers. */
const smallBlobBytes = maxUnpooledBytes;
const smallBlobCacheBytes = 16 * 1024 * 1024;
const blockListCacheBytes = 8 * 1024 * 1024;
const entryOverhead = 300;

/** Downloads share this read-ahead budget. Each also holds the block that it is sending. */
const readAheadBytes = { each: 12 * 1024 * 1024, all: 32 * 1024 * 1024 };

const unlimited = Promise.resolve(() => undefined);

export class Content {
  readonly #blocks: Blocks;
  readonly #small = createBufferCache(smallBlobCacheBytes);
  readonly #blockLists = createBufferCache(blockListCacheBytes);
  /** Downloads wait for their next block if the blocks of all of them would exceed this. */
  readonly #memory: Semaphore;
  #readers = 0;
  /** The reads in progress: the ID of the blob, and the `performance.now()` of their start. */
  readonly active: Set<{ readonly id: string; readonly startedAt: number }> = new Set();

  constructor(blocks: Blocks, memoryBytes: number = getMemoryLimit() / 4) {
    this.#memory = new Semaphore(memoryBytes);
    this.#blocks = blocks;
  }

  /** Returns a small blob that has been read recently. */
  getCached(digest: string): Buffer | undefined {
    return this.#small.get(digest);
  }

  /** @throws ApiProblem, StoreError */
  async *read(store: Reader, blob: BlobRef, range: ByteRange): AsyncGenerator<Buffer, void> {
    const record = await read(store, keys.blob(blob.digest, blob.class));
    if (record === undefined) throw artifactProblem("blob-not-found", `blob ${blob.digest} has been deleted`);
    const { id, size } = record.value;
    const list = this.#blockLists.get(id) ?? (await readBlockList(store, id, size));
    this.#blockLists.set(id, list);
    const fetch = (block: BlockRef): Promise<Lease> => this.#blocks.read(block);
    const reading = { id, startedAt: performance.now() };
    this.active.add(reading);
    try {
      for await (const { block, bytes } of this.#readAhead(listBlocks(id, list, range), fetch)) {
        if (block.size === size && size <= smallBlobBytes) this.#small.set(blob.digest, bytes);
        yield bytes.subarray(Math.max(0, range.start - block.offset), range.end - block.offset);
      }
    } finally {
      this.active.delete(reading);
    }
  }

  /**
   * Reads a blob or upload, bypassing all caches.
   * @param start the offset of a block
   * @throws ApiProblem, StoreError
   */
  async *readStored(store: Reader, id: string, size: number, start = 0): AsyncGenerator<Buffer, void> {
    const blocks = listBlocks(id, await readBlockList(store, id, size), { start, end: size });
    const fetch = async (block: BlockRef): Promise<Lease> => {
      const bytes = await this.#blocks.readStored(block);
      return { bytes, release: recycle.bind(undefined, bytes) };
    };
    for await (const { bytes } of this.#readAhead(blocks, fetch)) yield bytes;
  }

  /**
   * Reads a block of an upload that is still running.
   * @throws ApiProblem
   */
  async *readBlock(block: BlockRef): AsyncGenerator<Buffer, void> {
    for await (const { bytes } of this.#readAhead([block], (each) => this.#blocks.read(each))) yield bytes;
  }

  async *#readAhead<Block extends BlockRef>(
    blocks: Iterable<Block>,
    fetch: (block: Block) => Promise<Lease>,
  ): AsyncGenerator<{ block: Block; bytes: Buffer }, void> {
    const queue: Promise<Lease & { block: Block }>[] = [];
    const permits = new Set<Promise<() => void>>();
    this.#readers += 1;
    try {
      for (const block of blocks) {
        const permit = block.size > smallBlobBytes ? this.#memory.acquire(block.size) : unlimited;
        permits.add(permit);
        const fetching = permit.then(async (releaseMemory) => {
          const lease = await fetch(block);
          const release = (): void => {
            lease.release();
            releaseMemory();
            permits.delete(permit);
          };
          return { bytes: lease.bytes, release, block };
        });
        // The error is thrown when it is this block's turn.
        fetching.catch(() => undefined);
        queue.push(fetching);
        const budget = Math.min(readAheadBytes.each, readAheadBytes.all / this.#readers);
        const due = queue.length - Math.min(8, Math.floor(budget / block.size));
        yield* lend(queue.splice(0, due));
      }
      yield* lend(queue);
    } finally {
      this.#readers -= 1;
      for (const permit of permits)
        void permit.then((release) => {
          release();
        });
    }
  }
}

/** A consumer that stops early may still be writing the block, so that one is not released. */
async function* lend<Item extends Lease>(leases: readonly Promise<Item>[]): AsyncGenerator<Item, void> {
  for (const next of leases) {
    const lease = await next;
    yield lease;
    lease.release();
  }
}

function createBufferCache(maxSize: number): LRUCache<string, Buffer> {
  return new LRUCache({ maxSize, sizeCalculation: ({ length }) => length + entryOverhead });
}

/** @throws ApiProblem unless the list covers `size` bytes without a gap */
export async function readBlockList(store: Reader, id: string, size: number): Promise<Buffer> {
  const lists: Buffer[] = [];
  let covered = 0;
  for await (const { entries } of pagesWithPrefix(store, keys.blockList(id))) {
    for (const { key, value } of entries) {
      if (covered === size || key !== keys.blockList(id, covered)) continue;
      const list = Buffer.from(value, "base64");
      for (const block of listBlocks(id, list)) covered += block.size;
      lists.push(list);
    }
  }
  if (covered !== size) {
    throw storageUnavailable("the list of blocks is incomplete", new Error(`${id} has ${covered} of ${size} bytes`));
  }
  // Small buffers are slices of a shared pool, which the cache must not keep alive.
  return Buffer.from(new Uint8Array(Buffer.concat(lists)).buffer);
}
