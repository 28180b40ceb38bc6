/** Kills the process if its event loop stalls. It cannot exit on its own, and Docker only restarts containers that exit. */
import { url } from "node:inspector";
import { Worker } from "node:worker_threads";
import { workerUrl } from "./worker-url.ts";

const beatMilliseconds = 1_000;
/** Matches the time that the Kubernetes liveness probe allows. */
const limitMilliseconds = 60_000;

export interface LoopGuardData {
  /** Incremented on each heartbeat of the event loop. */
  beats: Int32Array;
  beatMilliseconds: number;
  limitMilliseconds: number;
}

const threadFile = workerUrl("./loop-guard-thread", import.meta.url);

/** Starts the watchdog for the lifetime of the process, unless the inspector is active: a debugger may pause the loop. */
export function guardEventLoop(limits: Partial<Omit<LoopGuardData, "beats">> = {}): void {
  if (url() !== undefined) return;
  const beats = new Int32Array(new SharedArrayBuffer(4));
  const workerData: LoopGuardData = { beats, beatMilliseconds, limitMilliseconds, ...limits };
  // oxlint-disable-next-line no-restricted-globals -- the heartbeat must depend on nothing but the event loop
  setInterval(() => Atomics.add(beats, 0, 1), workerData.beatMilliseconds).unref();
  new Worker(threadFile, {
    name: "loop-guard",
    workerData,
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: 1, maxOldGenerationSizeMb: 16 },
  })
    // Running without the watchdog is better than crashing.
    .on("error", () => undefined)
    .unref();
}
