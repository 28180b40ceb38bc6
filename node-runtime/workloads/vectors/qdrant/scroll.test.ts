import assert from "node:assert/strict";
import { test } from "node:test";
import { Scroll } from "./scroll.ts";

/** Follows the offsets to the end. */
async function scrollAll(ids: string[], limit: number) {
  const stored = ids.toSorted();
  const known = new Set(ids);
  let listed = 0;
  const reader = {
    listIds: (_filter: unknown, after: string, size: number) => {
      const page = stored.filter((id) => id > after).slice(0, size);
      listed += page.length;
      return Promise.resolve(page);
    },
    selectIds: (wanted: readonly string[]) => Promise.resolve(wanted.filter((id) => known.has(id))),
    async *read(wanted: readonly string[]) {
      yield* await Promise.resolve(wanted.map((id) => ({ id, content: null, fields: {}, vector: null })));
    },
  };
  const seen: string[] = [];
  let offset: unknown = null;
  let listedFirst: number | undefined;
  do {
    const scroll = new Scroll(reader, null, limit);
    for await (const { id } of scroll.run(offset, false)) seen.push(id);
    listedFirst ??= listed;
    offset = /^\d/.test(scroll.nextOffset) ? BigInt(scroll.nextOffset) : JSON.parse(scroll.nextOffset);
  } while (offset !== null);
  return { seen, listedFirst };
}

test("integer IDs come first and by value, however far apart they are", async () => {
  const integers = [0n, 2n, 10n, 999n, 5_000n, 99_999n, 100_000n, 10n ** 15n, 2n ** 64n - 1n].map(String);
  const ids = [...integers, "-1", "007", String(2n ** 64n), "raft"];
  for (const limit of [1, 2, 100]) assert.deepEqual((await scrollAll(ids, limit)).seen, ids);
});

test("the first page of a large collection needs no scan, and no ID is lost", async () => {
  const integers = Array.from({ length: 12_000 }, (_, at) => String(at));
  const others = integers.map((id) => `1-${id}`);
  for (const [ids, expected] of [
    [integers, integers],
    [
      [...others, "42"],
      [...others.toSorted(), "42"],
    ],
  ] as [string[], string[]][]) {
    const { seen, listedFirst } = await scrollAll(ids, 2_500);
    assert.deepEqual(seen, expected);
    assert.ok(listedFirst < 8_000);
  }
});
