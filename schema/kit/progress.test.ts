import assert from "node:assert/strict";
import { test } from "node:test";
import { createProgressPrinter, parseProgress } from "./progress.ts";

test("a node of an earlier release reports no progress", () => {
  assert.deepEqual(parseProgress({ node_id: "n1" }), {});
  assert.deepEqual(parseProgress({ node_id: "n1", progress: { keys: 3, other: "4" } }), { "keys on n1": 3 });
});

test("prints only the counters that have risen, and not at every call", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const lines: string[] = [];
  const print = createProgressPrinter((line) => lines.push(line));
  for (const keys of [1_000, 1_000, 500, 2_000]) {
    print({ keys: 1 });
    t.mock.timers.tick(30_000);
    print({ keys, files: 1 });
  }
  assert.deepEqual(lines, ["progress: 1,000 keys; 1 files", "progress: 2,000 keys"]);
});
