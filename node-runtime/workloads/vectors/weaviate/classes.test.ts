import assert from "node:assert/strict";
import { test } from "node:test";
import { isSuperseded, parseClassName, toClassName } from "./classes.ts";

const settings = { shape: null, shards: 1 };

function listSuperseded(current: number, next: number | undefined, lastGeneration: number): number[] {
  const record = {
    current: { ...settings, generation: current },
    next: next === undefined ? undefined : { ...settings, generation: next, conditions: "" },
    lastGeneration,
  };
  return [0, 1, 2, 3, 4].filter((generation) => isSuperseded(generation, record));
}

test("only a verified copy supersedes a class that may have the documents", () => {
  assert.equal(isSuperseded(0, undefined), false);
  assert.deepEqual(listSuperseded(1, undefined, 1), []);
  assert.deepEqual(listSuperseded(0, 2, 2), []);
  assert.deepEqual(listSuperseded(0, 3, 3), [2]);
  // Generation 4 is newer than this record.
  assert.deepEqual(listSuperseded(3, undefined, 3), [0, 1, 2]);
});

test("generation 0 has the name of format version 2", () => {
  assert.equal(toClassName("0123456789abcdef", 0), "Documents_0123456789abcdef");
  for (const generation of [0, 12])
    assert.deepEqual(parseClassName(toClassName("ab", generation)), { uid: "ab", generation });
  assert.equal(parseClassName("Other"), undefined);
});
