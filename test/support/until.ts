/** Polls for conditions that raise no event, such as an open port or another program's state. */
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

/** Bounds of the pause between polls, in ms. */
const minPause = 50;
const maxPause = 1_000;

/**
 * Polls until the result is not undefined and returns it. After `limit`, throws with `what` and the last error. Slow polls,
 * such as kubectl calls, are repeated less often to leave CPU for the awaited work.
 * @param limit in ms. It only ends a test that hangs, so choose one that outlasts the stalls of a busy host
 */
export async function until<Result>(
  what: string,
  limit: number,
  poll: () => Promise<Result | undefined>,
): Promise<Result> {
  const begin = performance.now();
  let last: unknown;
  for (;;) {
    const pollStart = performance.now();
    try {
      const result = await poll();
      if (result !== undefined) return result;
    } catch (error) {
      last = error;
    }
    const now = performance.now();
    if (now - begin > limit) throw new Error(`not within ${limit / 1000} s: ${what}`, { cause: last });
    await delay(Math.min(maxPause, Math.max(minPause, 3 * (now - pollStart))));
  }
}

/** Runs `work` and reports how long it took. */
export async function timed<Result>(t: TestContext, what: string, work: () => Promise<Result>): Promise<Result> {
  const begin = performance.now();
  const result = await work();
  t.diagnostic(`${what}: ${((performance.now() - begin) / 1000).toFixed(1)} s`);
  return result;
}
