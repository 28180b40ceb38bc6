import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { Turns } from "./turns.ts";

test("waits for the previous work, even if it fails", async () => {
  const turns = new Turns();
  const held = Promise.withResolvers<undefined>();
  let begun = false;
  const first = turns.take(() => held.promise);
  const second = turns.take(() => {
    begun = true;
    return Promise.resolve("done");
  });
  await nextRound();
  assert.equal(begun, false);
  held.reject(new Error("failed"));
  await assert.rejects(first, /failed/);
  assert.equal(await second, "done");
});
