/** Detects that a node needs a restart. Kubernetes probes liveness, but other supervisors only react to an exit. */
import { setTimeout as delay } from "node:timers/promises";
import type { evaluateLiveness } from "../api/health-evaluation.ts";

const intervalMilliseconds = 10_000;
/** One minute, like the liveness probe on Kubernetes. */
const failureThreshold = 6;

/**
 * Resolves with an error after liveness has failed for a minute, or with undefined when the node stops.
 * @param pause rejects when the node stops
 */
export async function livenessWatchdog(
  checkLiveness: () => ReturnType<typeof evaluateLiveness>,
  stop: AbortSignal,
  pause: () => Promise<unknown> = () => delay(intervalMilliseconds, undefined, { ref: false, signal: stop }),
): Promise<Error | undefined> {
  for (let failures = 0; ;) {
    await pause().catch(() => undefined);
    if (stop.aborted) return undefined;
    const { alive, reasons } = await checkLiveness();
    failures = alive ? 0 : failures + 1;
    if (failures === failureThreshold)
      return new Error(`the node cannot recover without a restart: ${reasons.join("; ")}`);
  }
}
