import assert from "node:assert/strict";
import { test } from "node:test";
import { Loop } from "./loop.ts";
import { mockLoopTimers } from "./testing/timers.ts";

test("runs rounds after the returned delay, immediately when woken, and never after close", async () => {
  const rounds: PromiseWithResolvers<undefined>[] = [1, 2, 3].map(() => Promise.withResolvers<undefined>());
  let count = 0;
  const loop = new Loop({
    round: () => {
      rounds[count]?.resolve(undefined);
      count += 1;
      return Promise.resolve(count === 1 ? 1 : Infinity);
    },
    onError: (error) => {
      throw error;
    },
  });
  await rounds[1]?.promise;
  loop.wake();
  await rounds[2]?.promise;
  await loop.close();
  loop.wake();
  assert.equal(count, 3);
});

test("reports, counts and retries failed rounds, and resets the count on success", async () => {
  const failureCounts: number[] = [];
  const done = Promise.withResolvers<undefined>();
  let count = 0;
  const loop = new Loop({
    round: () => {
      count += 1;
      if (count === 5) done.resolve(undefined);
      return count === 3 || count === 5 ? Promise.resolve(1) : Promise.reject(new Error(`round ${count}`));
    },
    onError: (_error, row) => failureCounts.push(row),
    backoffMilliseconds: { initial: 1, max: 5 },
  });
  await done.promise;
  await loop.close();
  assert.deepEqual(failureCounts, [1, 2, 1]);
});

test("a periodic loop starts after one interval, keeps its rate, and stops when it is closed", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const advance = mockLoopTimers(t);
  let count = 0;
  const loop = Loop.every(1_000, () => {
    count += 1;
    now += 300;
  });
  const counts = [];
  for (const milliseconds of [999, 1, 699, 1]) {
    await advance(milliseconds);
    counts.push(count);
  }
  assert.deepEqual(counts, [0, 1, 1, 2]);
  void loop.close();
  await advance(1_000);
  assert.equal(count, 2);
});

test("the rounds of a periodic loop do not overlap", async (t) => {
  const advance = mockLoopTimers(t);
  const slow = Promise.withResolvers<undefined>();
  const work = t.mock.fn(() => slow.promise);
  const loop = Loop.every(1_000, work);
  await advance(1_000);
  await advance(5_000);
  assert.equal(work.mock.callCount(), 1);
  slow.resolve(undefined);
  await loop.close();
});
