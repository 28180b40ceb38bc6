import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyInterval } from "../keys.ts";
import type { RangeShape } from "../store.ts";
import { Cache } from "./cache.ts";
import { RangePager } from "./range-pager.ts";

const all = { start: "t/", end: "t0" };
const formatKey = (index: number): string => `t/${String(index).padStart(6, "0")}`;
const createEntry = (key: string) => ({ key, value: key, createRevision: 1, modRevision: 1, version: 1, lease: null });

/** Simulates etcd and counts the keys that it would scan. */
function start(size: number) {
  const state = new Cache(1, Infinity);
  state.load(Array.from({ length: size }, (_, index) => createEntry(formatKey(index))));
  const pages = new RangePager();
  let scanned = 0;
  let calls = 0;
  const read = (interval: KeyInterval, shape: RangeShape) => {
    const count = state.range(interval, {}).entries.length;
    scanned += count;
    calls += 1;
    return Promise.resolve({ page: state.range(interval, shape), count });
  };
  return {
    countCalls: () => calls,
    put: (index: number) =>
      state.apply(state.revision + 1, [{ type: "put", entry: createEntry(formatKey(index)), previous: null }]),
    remove: (index: number) =>
      state.apply(state.revision + 1, [{ type: "delete", key: formatKey(index), modRevision: 1, previous: null }]),
    /**
     * Asserts that the page is correct.
     * @returns the number of keys scanned for it
     */
    cost: async (shape: RangeShape, interval = all): Promise<number> => {
      scanned = 0;
      assert.deepEqual(await pages.read(interval, shape, read), state.range(interval, shape));
      return scanned;
    },
  };
}

test("scans about one page for the latest keys of a large range from the third read on, even while it grows", async () => {
  const { put, cost } = start(5_000);
  const latest = { limit: 12, order: "descending" } as const;
  assert.deepEqual([await cost(latest), await cost(latest), await cost(latest)], [5_000, 5_000, 28]);
  for (let index = 5_000; index < 8_000; index += 1) put(index);
  assert.deepEqual([await cost(latest), await cost(latest), await cost(latest)], [3_028, 3_028, 28]);
});

test("returns the correct latest keys if those in the narrowed range were deleted", async () => {
  const { put, remove, cost } = start(500);
  const latest = { limit: 12, order: "descending" } as const;
  for (let time = 0; time < 3; time += 1) await cost(latest);
  for (let index = 500; index < 600; index += 1) put(index);
  await cost(latest);
  for (let index = 400; index < 595; index += 1) remove(index);
  assert.deepEqual([await cost(latest), await cost(latest)], [5 + 405, 28]);
});

test("returns the correct head of a draining queue and rarely scans the whole queue", async () => {
  const { put, remove, cost } = start(3_000);
  const head = { limit: 10, keysOnly: true };
  const costs: number[] = [];
  for (let index = 0; index < 3_000; index += 1) {
    remove(index);
    // A task with a higher priority is inserted at the head.
    if (index === 100) put(0);
    if (index % 10 === 9) costs.push(await cost(head));
  }
  assert.equal(costs.slice(0, 90).filter((keys) => keys > 300).length, 5);
});

test("reads what follows the keys of a large range in one call", async () => {
  const { cost, countCalls } = start(3_000);
  await cost({ limit: 10 });
  await cost({ limit: 1 }, { ...all, start: "t/1" });
  assert.equal(countCalls(), 2);
});

test("does not narrow a small range", async () => {
  const { cost } = start(100);
  for (const shape of [{ limit: 5 }, { limit: 5 }, { limit: 5 }, {}]) assert.equal(await cost(shape), 100);
});

test("paging through a large range scans each key a few times, in either order", async () => {
  const size = 20_000;
  const limit = 37;
  for (const order of ["ascending", "descending"] as const) {
    const { cost } = start(size);
    let scanned = 0;
    for (let done = 0; done < size; done += limit) {
      const rest = order === "ascending" ? { start: `${formatKey(done)}\0` } : { end: formatKey(size - done) };
      scanned += await cost({ limit, order }, { ...all, ...rest });
    }
    // Without narrowing, it would be 270 times.
    assert.ok(scanned < 30 * size, `${order}: ${scanned}`);
  }
});
