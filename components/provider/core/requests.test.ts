import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { poll } from "./requests.ts";

/** Polls one count per simulated 25 s, with a timeout of 60 s. Returns whether the last count was reached. */
async function reachesEnd(t: TestContext, counts: number[]): Promise<boolean> {
  t.mock.timers.enable({ apis: ["Date"] });
  const check = (): Promise<number> => {
    t.mock.timers.tick(25_000);
    return Promise.resolve(counts.shift() ?? 0);
  };
  const isDone = (): boolean => counts.length === 0;
  return (await poll(check, isDone, 60_000, t.signal, (count) => ({ count }))).done;
}

test("poll outlasts its timeout while a counter rises", async (t) => {
  assert.equal(await reachesEnd(t, [-2, -1, -1, 0, 1, 2]), true);
});

test("poll times out if a counter stands still", async (t) => {
  assert.equal(await reachesEnd(t, [1, 2, 2, 2, 2, 3]), false);
});

test("poll times out if the work starts over and gets no further", async (t) => {
  assert.equal(await reachesEnd(t, [5, 1, 2, 4, 6]), false);
});
