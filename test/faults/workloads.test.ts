import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../support/random.ts";
import { contention, creation, KeyPool, registers, type Workload } from "./workloads.ts";

test("the same seed gives the same numbers, and a different seed different ones", () => {
  const take = (random: Random) => Array.from({ length: 5 }, () => random.below(1_000_000));
  assert.deepEqual(take(new Random(7)), take(new Random(7)));
  assert.notDeepEqual(take(new Random(7)), take(new Random(8)));
  assert.deepEqual(new Random(7).shuffle([1, 2, 3, 4]).sort(), [1, 2, 3, 4]);
});

/** Counts a thousand calls by kind. */
function countKinds(workload: Workload): Map<string, number> {
  const kinds = new Map<string, number>();
  const view = { number: 0, keys: new KeyPool("k", workload.keys), freshValue: () => "v" };
  const random = new Random(1);
  for (let turn = 0; turn < 1000; turn += 1) {
    const { kind } = workload.next(view, random);
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  return kinds;
}

test("workloads mix their calls", () => {
  assert.deepEqual([...countKinds(registers).keys()].sort(), ["cas", "delete", "read", "write"]);
  assert.deepEqual([...countKinds(contention).keys()].sort(), ["cas", "read"]);
  assert.deepEqual([...countKinds(creation)], [["cas", 1000]]);
});

test("retires a key that was used often or has many unknown outcomes", () => {
  const keys = new KeyPool("k", 1);
  const first = keys.pick(new Random(1));
  for (let count = 0; count < 3; count += 1) keys.recordUse(first, true, undefined);
  assert.equal(keys.pick(new Random(1)), first);
  keys.recordUse(first, true, undefined);
  const second = keys.pick(new Random(1));
  assert.notEqual(second, first);
  for (let count = 0; count < 400; count += 1) keys.recordUse(second, false, { value: "v", revision: count });
  assert.notEqual(keys.pick(new Random(1)), second);
  assert.equal(keys.lastSeen(second), null);
});
