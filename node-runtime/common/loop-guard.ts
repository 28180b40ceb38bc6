/** Ends a process whose event loop stands still: it can't do that itself, and Docker restarts only what ends. */
import { url } from "node:inspector";
import { Worker } from "node:worker_threads";
import { workerUrl } from "./worker-url.ts";

const beatMilliseconds = 1_000;
/** As long as the liveness probe of Kubernetes has patience. */
const limitMilliseconds = 60_000;

/** What the thread needs to know. */
export interface LoopGuardData {
  /** Grows with each beat of the event loop. */
  beats: Int32Array;
  beatMilliseconds: number;
  limitMilliseconds: number;
}

const threadFile = workerUrl("./loop-guard-thread", import.meta.url);

/** Watches this process until it ends. Not where somebody debugs it, and may hold it on purpose. */
export function guardEventLoop(limits: Partial<Omit<LoopGuardData, "beats">> = {}): void {
  if (url() !== undefined) return;
  const beats = new Int32Array(new SharedArrayBuffer(4));
  const workerData: LoopGuardData = { beats, beatMilliseconds, limitMilliseconds, ...limits };
  setInterval(() => Atomics.add(beats, 0, 1), workerData.beatMilliseconds).unref();
  new Worker(threadFile, {
    name: "loop-guard",
    workerData,
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: 1, maxOldGenerationSizeMb: 16 },
  })
    // A node without it is better than none.
    .on("error", () => undefined)
    .unref();
}
