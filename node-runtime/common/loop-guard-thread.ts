/** The watchdog thread that checks whether the main event loop is still running. */
import { write } from "node:fs";
import { workerData } from "node:worker_threads";
import type { LoopGuardData } from "./loop-guard.ts";

const { beats, beatMilliseconds, limitMilliseconds } = workerData as LoopGuardData;
let lastBeat = -1;
let missedBeats = 0;

// Counts heartbeats instead of elapsed time, because this thread also pauses while the host is suspended.
// oxlint-disable-next-line no-restricted-globals -- this timer keeps the thread alive
setInterval(() => {
  const now = Atomics.load(beats, 0);
  missedBeats = now === lastBeat ? missedBeats + 1 : 0;
  lastBeat = now;
  if (missedBeats * beatMilliseconds === limitMilliseconds) {
    const text = `quorumkit-node: the event loop has been blocked for ${limitMilliseconds / 1000} s: exiting so that the node can be restarted\n`;
    write(2, text, () => undefined);
    setTimeout(killProcess, beatMilliseconds);
  }
}, beatMilliseconds);

function killProcess(): void {
  process.kill(process.pid, "SIGKILL");
  // PID 1 of a container ignores signals sent from inside the container, but not a CPU trap.
  process.getBuiltinModule("node:v8").setFlagsFromString("--allow-natives-syntax");
  // eslint-disable-next-line @typescript-eslint/no-implied-eval, @typescript-eslint/no-unsafe-call
  new Function("%SystemBreak()")();
}
