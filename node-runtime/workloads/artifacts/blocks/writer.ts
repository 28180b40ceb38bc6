/** Cuts a stream into blocks and stores them, while the next ones are still arriving. */
import { type BlockRef, hashBlock } from "./block.ts";
import type { Blocks } from "./blocks.ts";

/** While all uploads together buffer more than this, each uses small blocks and one write at a time. */
const pressureBytes = 64 * 1024 * 1024;
const smallBlockBytes = 1024 * 1024;
const concurrentWriteBytes = 12 * 1024 * 1024;

let bufferedByAll = 0;

export class BlockWriter {
  readonly #id: string;
  readonly #blocks: Pick<Blocks, "write">;
  readonly #blockSize: number;
  #chunks: Buffer[] = [];
  #length = 0;
  /** Oldest first. */
  readonly #writes: Promise<BlockRef>[] = [];
  /** The blocks that are durable, in order. The caller removes those that it has recorded. */
  readonly stored: BlockRef[] = [];

  constructor(id: string, blocks: Pick<Blocks, "write">, blockSize: number) {
    this.#id = id;
    this.#blocks = blocks;
    this.#blockSize = blockSize;
  }

  /** @throws the error of an earlier write */
  async write(chunk: Buffer): Promise<void> {
    for (let rest = chunk; rest.length > 0;) {
      const isUnderPressure = bufferedByAll > pressureBytes;
      const limit = isUnderPressure ? Math.min(this.#blockSize, smallBlockBytes) : this.#blockSize;
      const part = rest.subarray(0, Math.max(0, limit - this.#length));
      this.#chunks.push(part);
      this.#length += part.length;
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
    [this.#chunks, this.#length] = [[], 0];
    await Promise.allSettled(this.#writes);
  }

  #startWrite(): void {
    const bytes = Buffer.concat(this.#chunks, this.#length);
    [this.#chunks, this.#length] = [[], 0];
    const write = this.#store(bytes).finally(() => (bufferedByAll -= bytes.length));
    // The error is thrown when it is this block's turn.
    write.catch(() => undefined);
    this.#writes.push(write);
  }

  async #store(bytes: Buffer): Promise<BlockRef> {
    const block = { id: this.#id, hash: await hashBlock(bytes), size: bytes.length };
    await this.#blocks.write(block, bytes);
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
