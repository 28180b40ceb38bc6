/**
 * Verifies large blocks in a worker thread. Their memory is moved there and back. Web Crypto would copy it on the main
 * thread, which costs about as much as the MAC.
 */
import { Worker } from "node:worker_threads";
import { OnDemandWorker, WorkerClient } from "../../../common/worker-rpc.ts";
import { workerUrl } from "../../../common/worker-url.ts";
import { type BlockRef, isIntact } from "./block.ts";
import { adopt, isPooled } from "./pool.ts";
import type { VerifyApi } from "./verify-worker.ts";

/** For a smaller block, the messages cost about as much as the MAC. */
const minOffloadedBytes = 1024 * 1024;
const idleMilliseconds = 60_000;
const workerFile = workerUrl("./verify-worker", import.meta.url);

let thread: Worker | undefined;
const worker = new OnDemandWorker<VerifyApi>(() => {
  thread = new Worker(workerFile, { name: "blocks", resourceLimits: { maxYoungGenerationSizeMb: 1 } });
  return new WorkerClient(thread, { listMoved: ([memory]) => [memory as ArrayBuffer] });
}, idleMilliseconds);

/**
 * Takes over the bytes: the caller may use only the result afterwards.
 * @returns the same content, or undefined if it is not that of the block
 */
export async function verifyBlock(block: BlockRef, bytes: Buffer): Promise<Buffer | undefined> {
  const { mac, size } = block;
  if (mac === undefined || size < minOffloadedBytes || bytes.length !== size || !isPooled(bytes)) {
    return (await isIntact(block, bytes)) ? bytes : undefined;
  }
  const computing = worker.call("computeMac", bytes.buffer as ArrayBuffer, size, new Uint8Array(mac.subarray(0, 16)));
  // An idle thread must not keep the process alive.
  thread?.ref();
  const result = await computing.finally(() => {
    if (worker.pending === 0) thread?.unref();
  });
  return mac.equals(result.mac) ? adopt(result.memory, size) : undefined;
}
