/** The thread that sees whether the event loop of its process still turns. */
import { write } from "node:fs";
import { workerData } from "node:worker_threads";
import type { LoopGuardData } from "./loop-guard.ts";

const { beats, beatMilliseconds, limitMilliseconds } = workerData as LoopGuardData;
let seen = -1;
let still = 0;

// This thread makes too little garbage for V8 ever to clear up after its start (measured: 4 MB).
globalThis.gc?.({ type: "major", execution: "sync", flavor: "last-resort" });

// Beats are counted and not time: while a machine is suspended this thread stands still, too.
setInterval(() => {
  const now = Atomics.load(beats, 0);
  still = now === seen ? still + 1 : 0;
  seen = now;
  if (still * beatMilliseconds === limitMilliseconds) {
    const text = `quorumkit-node: the event loop has stood still for ${limitMilliseconds / 1000} s: the process ends, so that it is started again\n`;
    write(2, text, () => undefined);
    setTimeout(end, beatMilliseconds);
  }
}, beatMilliseconds);

function end(): void {
  process.kill(process.pid, "SIGKILL");
  // The first process of a container ignores what comes from within, but for a trap of the processor.
  process.getBuiltinModule("node:v8").setFlagsFromString("--allow-natives-syntax");
  // eslint-disable-next-line @typescript-eslint/no-implied-eval, @typescript-eslint/no-unsafe-call
  new Function("%SystemBreak()")();
}
