import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { formatSlowest, readDurations, recordDuration } from "./durations.mjs";
import { temporaryFolder } from "./temporary.mjs";

test("the record keeps the latest duration of each file, and prefers a run that passed", (context) => {
  const path = join(temporaryFolder(context), "new", "durations.json");
  recordDuration({ file: "a", milliseconds: 9, passed: true }, path);
  recordDuration({ file: "b", milliseconds: 2, passed: false }, path);
  recordDuration({ file: "a", milliseconds: 5.4, passed: true }, path);
  recordDuration({ file: "a", milliseconds: 1, passed: false }, path);
  assert.deepEqual(readDurations(path), {
    a: { milliseconds: 5, passed: true },
    b: { milliseconds: 2, passed: false },
  });
});

test("a corrupted record is replaced", (context) => {
  for (const content of ['{"a": {"milli', "null"]) {
    const path = join(temporaryFolder(context, { "durations.json": content }), "durations.json");
    recordDuration({ file: "b", milliseconds: 2, passed: true }, path);
    assert.deepEqual(readDurations(path), { b: { milliseconds: 2, passed: true } });
  }
});

test("prints the ten slowest files, slowest first", () => {
  const results = Array.from({ length: 12 }, (_, index) => ({
    file: `${index}.test.ts`,
    milliseconds: index * 61_000,
    passed: true,
  }));
  const rows = formatSlowest(results).split("\n").slice(1);
  assert.deepEqual([rows.length, rows[0], rows[9]], [10, "  11 min 11 s  11.test.ts", "   2 min 02 s  2.test.ts"]);
});
