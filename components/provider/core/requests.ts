/** Options for requests to nodes, and polling. */
import { setTimeout as delay } from "node:timers/promises";
import { type ProgressCounters, ProgressTracker } from "@quorumkit/schema/internal/kit/progress.ts";

/**
 * As with Kubernetes probes, the certificate is not verified: a request carries no secret, and what it sends is valid only
 * for that request.
 */
export const nodeRequestOptions = { agent: false, rejectUnauthorized: false } as const;

/**
 * Polls until `isDone` or the timeout, and returns the last result.
 * @param progressOf restarts the timeout whenever a counter is new or exceeds its highest value so far. Work that is
 * repeated, as in a crash loop, is therefore not progress.
 */
export async function poll<Result>(
  check: () => Promise<Result>,
  isDone: (seen: Result) => boolean,
  milliseconds: number,
  signal: AbortSignal,
  progressOf: (seen: Result) => ProgressCounters = () => ({}),
): Promise<{ done: boolean; seen: Result }> {
  let deadline = Date.now() + milliseconds;
  const tracker = new ProgressTracker();
  for (let pause = 25; ; pause = Math.min(pause * 1.5, 500)) {
    signal.throwIfAborted();
    const seen = await check();
    if (isDone(seen)) return { done: true, seen };
    if (tracker.advance(progressOf(seen)).length > 0) deadline = Date.now() + milliseconds;
    if (Date.now() + pause >= deadline) return { done: false, seen };
    await delay(pause, undefined, { signal });
  }
}
