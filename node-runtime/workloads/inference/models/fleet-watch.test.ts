import assert from "node:assert/strict";
import { test } from "node:test";
import { BackoffTable } from "./fleet-watch.ts";

test("the backoff doubles up to the limit, and resets on success", () => {
  let now = 1_000;
  const table = new BackoffTable(() => now);
  const limits = { initial: 100, max: 300 };
  assert.equal(table.nextIn(), Infinity);
  assert.deepEqual([table.failed("a", limits), table.failed("a", limits), table.failed("a", limits)], [100, 200, 300]);
  assert.deepEqual([table.isDue("a"), table.isDue("b"), table.nextIn()], [false, true, 300]);
  now += 300;
  assert.deepEqual([table.isDue("a"), table.nextIn()], [true, 0]);
  table.succeeded("a");
  table.failed("b", { initial: Infinity, max: Infinity });
  assert.deepEqual([table.nextIn(), table.isDue("b")], [Infinity, false]);
  table.retain([]);
  assert.equal(table.isDue("b"), true);
});
