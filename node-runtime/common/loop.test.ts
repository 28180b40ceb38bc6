import assert from "node:assert/strict";
import { test } from "node:test";
import { Loop } from "./loop.ts";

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
