/**
 * The worker threads that process large blocks, so that transfers do not delay other requests. A block's memory is moved there
 * and back. Web Crypto would copy it on the main thread, which costs about as much as the MAC.
 */
import { Worker } from "node:worker_threads";
import { OnDemandWorker, WorkerClient } from "../../../common/worker-rpc.ts";
import { workerUrl } from "../../../common/worker-url.ts";
import type { BlockWorkerApi } from "./worker.ts";

/** For a smaller block, the messages cost about as much as the MAC. */
export const minOffloadedBytes = 1024 * 1024;

const workerFile = workerUrl("./worker", import.meta.url);

type Call = WorkerClient<BlockWorkerApi>["call"];

function createThread(name: string, idleMilliseconds: number): Call {
  let thread: Worker | undefined;
  const worker = new OnDemandWorker<BlockWorkerApi>(() => {
    thread = new Worker(workerFile, { name, resourceLimits: { maxYoungGenerationSizeMb: 1 } });
    return new WorkerClient(thread, { listMoved: (args) => args.filter((each) => each instanceof ArrayBuffer) });
  }, idleMilliseconds);
  return (method, ...args) => {
    const result = worker.call(method, ...args);
    // An idle thread must not keep the process alive.
    thread?.ref();
    return result.finally(() => {
      if (worker.pending === 0) thread?.unref();
    });
  };
}

export const callReadThread: Call = createThread("block-reads", 60_000);

/** Pulls must not wait for the hashes of pushes. This thread stays longer, because it has the digests of paused uploads. */
export const callHashThread: Call = createThread("block-hashes", 3_600_000);
