import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { forEachConcurrently } from "./concurrently.ts";

test("runs every item, and no more than the limit at a time", async () => {
  const running = new Set<number>();
  const sizes: number[] = [];
  await forEachConcurrently([1, 2, 3, 4, 5], 3, async (item) => {
    sizes.push(running.add(item).size);
    await nextTurn();
    running.delete(item);
  });
  assert.deepEqual(sizes, [1, 2, 3, 3, 3]);
});

test("after a failure, waits for the running items and starts no others", async () => {
  const finished: number[] = [];
  const work = async (item: number): Promise<void> => {
    await nextTurn();
    if (item === 1) throw new Error("failed");
    finished.push(item);
  };
  await assert.rejects(forEachConcurrently([1, 2, 3, 4, 5], 3, work), /failed/);
  assert.deepEqual(finished, [2, 3]);
});
