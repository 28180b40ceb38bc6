import assert from "node:assert/strict";
import { test } from "node:test";
import { countMemory, countProgress, readProgress } from "./progress.ts";

test("each attempt counts from zero, and lets the event loop run", async () => {
  for (let attempt = 1; attempt <= 2; attempt += 1) {
    let hasRun = false;
    setImmediate(() => (hasRun = true));
    for await (const page of countProgress("letters", ReadableStream.from(["ab", "c"]))) assert.ok(page);
    assert.deepEqual([readProgress()["letters"], hasRun], [3, true]);
  }
});

test("memory counts in steps, and only above what an empty process needs", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const sizes = [100, 300, 303, 400];
  const work = Promise.withResolvers<undefined>();
  const counting = countMemory("MiB", () => (sizes.shift() ?? 0) * 2 ** 20, work.promise);
  for (const expected of [undefined, 288, 288, 400]) {
    t.mock.timers.tick(500);
    await Promise.resolve();
    assert.equal(readProgress()["MiB"], expected);
  }
  work.resolve(undefined);
  await counting;
});
