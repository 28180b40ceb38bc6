/** Filters, paging and deletes on a collection that exceeds the engines' internal limits, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StartEngine } from "./api-contract.ts";
import { seededVector } from "./client.ts";

const dimension = 8;

export function testLargeCollection(start: StartEngine): void {
  test("a collection of 100,000 documents", async (t) => {
    const index = { hnsw: { m: 16, ef_construction: 64, ef_search: 64 } };
    const { client } = await start(t, { dimension, distance: "l2", index });
    const documents = Array.from({ length: 100_000 }, (_, at) => {
      const far = at % 10_000 === 9_999;
      const vector = seededVector(at, dimension).map((value) => (far ? value + 10 : value));
      return { id: `d${at}`, vector, metadata: { percent: at % 100, far } };
    });
    for (let first = 0; first < documents.length; first += 1_000) {
      await client.post("documents/batch", { documents: documents.slice(first, first + 1_000) });
    }
    const findNearest = (query: number[], candidates: typeof documents): string[] =>
      candidates
        .map(({ id, vector }) => ({ id, distance: Math.hypot(...vector.map((value, at) => value - (query[at] ?? 0))) }))
        .sort((left, right) => left.distance - right.distance)
        .slice(0, 10)
        .map(({ id }) => id);
    const vector = seededVector(1e6, dimension);

    await t.test("a filter that matches 10 distant documents returns them all, in order", async () => {
      const far = documents.filter(({ metadata }) => metadata.far);
      assert.deepEqual(await client.searchIds({ vector, filter: { far: true } }), findNearest(vector, far));
    });

    await t.test("filters that match 1%, 10% and 50% keep the recall", async () => {
      for (const percent of [1, 10, 50]) {
        const matching = documents.filter(({ metadata }) => metadata.percent < percent);
        let found = 0;
        for (let seed = 0; seed < 20; seed += 1) {
          const query = seededVector(1e6 + seed, dimension);
          const ids = await client.searchIds({ vector: query, filter: { percent: { $lt: percent } } });
          found += findNearest(query, matching).filter((id) => ids.includes(id)).length;
        }
        assert.ok(found / 200 >= 0.98, `${percent}%: recall ${found}/200`);
      }
    });

    await t.test("20 pages of 50 equal one response of 1,000", async () => {
      const pages: string[] = [];
      for (let offset = 0; offset < 1_000; offset += 50) {
        pages.push(...(await client.searchIds({ vector, offset, top_k: 50 })));
      }
      assert.equal(new Set(pages).size, 1_000);
      assert.deepEqual(pages, await client.searchIds({ vector, offset: 0, top_k: 1_000 }));
    });

    await t.test("a delete removes all of its 25,000 matches", async () => {
      const filter = { percent: { $lt: 25 } };
      assert.equal((await client.post("documents/delete", { filter }))["deleted"], 25_000);
      assert.deepEqual(await client.searchIds({ vector, filter }), []);
      assert.equal((await client.send("GET", "collections/default")).body["documents"], 75_000);
    });
  });
}
