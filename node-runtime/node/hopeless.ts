/** Detects that a node needs a restart. Kubernetes probes liveness, but other supervisors only react to an exit. */
import { setTimeout as delay } from "node:timers/promises";
import type { evaluateLiveness } from "../api/judgement.ts";

const pauseMilliseconds = 10_000;
/** One minute, like the liveness probe on Kubernetes. */
const enough = 6;

/**
 * Resolves with an error after liveness has failed for a minute, or with undefined when the node stops. @param pause rejects
 * when the node stops
 */
export async function untilHopeless(
  look: () => ReturnType<typeof evaluateLiveness>,
  stop: AbortSignal,
  pause: () => Promise<unknown> = () => delay(pauseMilliseconds, undefined, { ref: false, signal: stop }),
): Promise<Error | undefined> {
  for (let row = 0; ;) {
    await pause().catch(() => undefined);
    if (stop.aborted) return undefined;
    const { alive, reasons } = await look();
    row = alive ? 0 : row + 1;
    if (row === enough) return new Error(`only a restart can help: ${reasons.join("; ")}`);
  }
}
