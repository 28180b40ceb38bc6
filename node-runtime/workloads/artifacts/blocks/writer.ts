/** Cuts a stream into blocks and stores them, while the next ones are still arriving. */
import type { BlockRef } from "./block.ts";
import type { Blocks } from "./blocks.ts";
import { hashNewBlock, type RunningDigest } from "./hashing.ts";
import { allocate, maxUnpooledBytes, recycle } from "./pool.ts";

/** While all uploads together buffer more than this, each uses small blocks and one write at a time. */
const pressureBytes = 64 * 1024 * 1024;
const smallBlockBytes = 1024 * 1024;
const concurrentWriteBytes = 12 * 1024 * 1024;

const empty = Buffer.alloc(0);
let bufferedByAll = 0;

export class BlockWriter {
  readonly #id: string;
  readonly #blocks: Pick<Blocks, "write">;
  readonly #blockSize: number;
  readonly #digest: RunningDigest | undefined;
  /** The incomplete block is its first `#length` bytes. */
  #buffer: Buffer = empty;
  #length = 0;
  /** Oldest first. */
  readonly #writes: Promise<Required<BlockRef>>[] = [];
  /** The blocks that are durable, in order. The caller removes those that it has recorded. */
  readonly stored: Required<BlockRef>[] = [];

  /** @param digest has all written bytes after {@link flush} */
  constructor(id: string, blocks: Pick<Blocks, "write">, blockSize: number, digest?: RunningDigest) {
    this.#id = id;
    this.#blocks = blocks;
    this.#blockSize = blockSize;
    this.#digest = digest;
  }

  /** @throws the error of an earlier write */
  async write(chunk: Buffer): Promise<void> {
    for (let rest = chunk; rest.length > 0;) {
      const isUnderPressure = bufferedByAll > pressureBytes;
      const limit = isUnderPressure ? Math.min(this.#blockSize, smallBlockBytes) : this.#blockSize;
      const part = rest.subarray(0, Math.max(0, limit - this.#length));
      if (this.#length + part.length > this.#buffer.length) this.#grow(this.#length + part.length, limit);
      this.#length += part.copy(this.#buffer, this.#length);
      bufferedByAll += part.length;
      rest = rest.subarray(part.length);
      if (this.#length < limit) return;
      this.#startWrite();
      await this.#drain(isUnderPressure ? 0 : Math.min(8, Math.floor(concurrentWriteBytes / limit)));
    }
  }

  /** Stores the incomplete block too, and waits for all writes. */
  async flush(): Promise<void> {
    if (this.#length > 0) this.#startWrite();
    await this.#drain(0);
  }

  /** Drops the incomplete block. Afterwards, no write is running. */
  async close(): Promise<void> {
    bufferedByAll -= this.#length;
    this.#buffer = empty;
    this.#length = 0;
    await Promise.allSettled(this.#writes);
  }

  /** Most blobs are small, and need no buffer of a whole block. */
  #grow(needed: number, limit: number): void {
    const previous = this.#buffer;
    this.#buffer = allocate(needed > maxUnpooledBytes ? limit : Math.min(limit, maxUnpooledBytes));
    previous.copy(this.#buffer, 0, 0, this.#length);
    recycle(previous);
  }

  #startWrite(): void {
    const size = this.#length;
    const bytes = this.#buffer.subarray(0, size);
    this.#buffer = empty;
    this.#length = 0;
    const write = this.#store(bytes).finally(() => (bufferedByAll -= size));
    // The error is thrown when it is this block's turn.
    write.catch(() => undefined);
    this.#writes.push(write);
  }

  async #store(content: Buffer): Promise<Required<BlockRef>> {
    const { bytes, hash, mac } = await hashNewBlock(content, this.#digest);
    const block = { id: this.#id, hash, size: bytes.length, mac };
    await this.#blocks.write(block, bytes, { skipsEqual: true });
    return block;
  }

  /** A failed write stays first, so that no later block can count as stored. */
  async #drain(remaining: number): Promise<void> {
    for (
      let [oldest] = this.#writes;
      oldest !== undefined && this.#writes.length > remaining;
      [oldest] = this.#writes
    ) {
      this.stored.push(await oldest);
      void this.#writes.shift();
    }
  }
}
