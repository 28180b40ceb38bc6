import assert from "node:assert/strict";
import { test } from "node:test";
import { backoffDelay } from "./poller.js";

test("backs off up to a limit while the node does not respond", () => {
  assert.deepEqual([0, 1, 2, 3, 20].map(backoffDelay), [3_000, 3_000, 4_500, 6_750, 15_000]);
});
