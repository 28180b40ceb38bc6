import assert from "node:assert/strict";
import { test } from "node:test";
import { countProgress, readProgress } from "./progress.ts";

test("each attempt counts from zero, and lets the event loop run", async () => {
  for (let attempt = 1; attempt <= 2; attempt += 1) {
    let hasRun = false;
    setImmediate(() => (hasRun = true));
    for await (const page of countProgress("letters", ReadableStream.from(["ab", "c"]))) assert.ok(page);
    assert.deepEqual([readProgress()["letters"], hasRun], [3, true]);
  }
});
