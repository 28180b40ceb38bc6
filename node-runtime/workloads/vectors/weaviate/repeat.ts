import { once } from "node:events";
import type { Logger } from "pino";
import { Loop } from "../../../common/loop.ts";

const pauseMilliseconds = 500;

/** Repeats a task of the leader until its term ends. Brief failures are normal while a member restarts, so they are not logged. */
export async function repeat(
  action: string,
  work: () => Promise<unknown>,
  { log, signal, maxBackoff = pauseMilliseconds }: { log: Logger; signal: AbortSignal; maxBackoff?: number },
): Promise<void> {
  signal.throwIfAborted();
  let warnAt = 0;
  const loop = new Loop({
    round: () => work().then(() => pauseMilliseconds),
    onError: (error, failures) => {
      if (failures === 1) warnAt = performance.now() + 5_000;
      if (performance.now() < warnAt) return;
      warnAt = performance.now() + 30_000;
      log.warn({ err: error }, `cannot ${action}; retrying`);
    },
    backoffMilliseconds: { initial: pauseMilliseconds, max: maxBackoff },
  });
  await once(signal, "abort");
  await loop.close();
}
