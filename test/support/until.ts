/** Polls for conditions that raise no event, such as an open port or another program's state. */
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

/** Bounds of the pause between polls, in ms. */
const shortest = 50;
const longest = 1_000;

/** Callers give limits for an idle host; everything takes longer alongside other test phases. */
const slack = 3;

/** In ms. A wait ends as soon as the condition holds, so a long timeout costs nothing and outlasts the stalls of a busy host. */
const shortestLimit = 60_000;

/**
 * Polls until the result is not undefined and returns it. On timeout (`limit` in ms, extended as above), throws with `what`
 * and the last error. Slow polls, such as kubectl calls, are repeated less often to leave CPU for the awaited work.
 */
export async function until<Answer>(
  what: string,
  limit: number,
  ask: () => Promise<Answer | undefined>,
): Promise<Answer> {
  const begin = performance.now();
  const patience = Math.max(shortestLimit, slack * limit);
  let last: unknown;
  for (;;) {
    const asked = performance.now();
    try {
      const answer = await ask();
      if (answer !== undefined) return answer;
    } catch (error) {
      last = error;
    }
    const now = performance.now();
    if (now - begin > patience) throw new Error(`not within ${patience / 1000} s: ${what}`, { cause: last });
    await delay(Math.min(longest, Math.max(shortest, 3 * (now - asked))));
  }
}

/** Runs `work` and reports how long it took. */
export async function timed<Result>(t: TestContext, what: string, work: () => Promise<Result>): Promise<Result> {
  const begin = performance.now();
  const result = await work();
  t.diagnostic(`${what}: ${((performance.now() - begin) / 1000).toFixed(1)} s`);
  return result;
}
