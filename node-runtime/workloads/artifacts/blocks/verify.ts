/** Verifies blocks, the large ones in a worker thread. */
import type { SignedRequest } from "../../../object-store/s3/direct-read.ts";
import { type BlockRef, isIntact } from "./block.ts";
import { adopt, allocate, isPooled } from "./pool.ts";
import { callReadThread, minOffloadedBytes } from "./threads.ts";
import type { Expectation } from "./worker.ts";

function toExpectation({ hash, size, mac }: BlockRef): Expectation {
  return { hash, size, mac: mac?.toString("hex") };
}

/**
 * Takes over the bytes: the caller may use only the result afterwards.
 * @returns the same content, or undefined if it is not that of the block
 */
export async function verifyBlock(block: BlockRef, bytes: Buffer): Promise<Buffer | undefined> {
  const { size } = block;
  if (size < minOffloadedBytes || bytes.length !== size || !isPooled(bytes)) {
    return (await isIntact(block, bytes)) ? bytes : undefined;
  }
  const { memory } = await callReadThread("verify", bytes.buffer as ArrayBuffer, toExpectation(block));
  return memory && adopt(memory, size);
}

/**
 * Downloads and verifies a large block in the worker thread.
 * @returns undefined after any failure or unusual response
 */
export async function downloadBlock(block: BlockRef, request: SignedRequest): Promise<Buffer | undefined> {
  const empty = allocate(block.size).buffer as ArrayBuffer;
  const { memory } = await callReadThread("download", empty, toExpectation(block), request);
  return memory && adopt(memory, block.size);
}
