import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { Mutex } from "./mutex.ts";

test("waits for the previous work, even if it fails", async () => {
  const mutex = new Mutex();
  const held = Promise.withResolvers<undefined>();
  let started = false;
  const first = mutex.runExclusive(() => held.promise);
  const second = mutex.runExclusive(() => {
    started = true;
    return Promise.resolve("done");
  });
  await nextRound();
  assert.equal(started, false);
  held.reject(new Error("failed"));
  await assert.rejects(first, /failed/);
  assert.equal(await second, "done");
});
