/** Filters, paging and deletes on a collection that exceeds the engines' internal limits, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StartEngine } from "./api-contract.ts";
import { seededVector } from "./client.ts";
import { expectPages } from "./model.ts";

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

    await t.test("20 pages of 50 have the documents of one response of 1,000", async () => {
      const pages = await expectPages(client, { vector }, 50, 20);
      assert.deepEqual(pages.sort(), (await client.searchIds({ vector, top_k: 1_000 })).sort());
    });

    await t.test("the pages of a list have every match once, however many match", async () => {
      for (const percent of [100, 10, 2, 1]) {
        const filter = JSON.stringify(percent === 100 ? {} : { percent: { $lt: percent } });
        const ids: string[] = [];
        for (let cursor: string | null = ""; cursor !== null;) {
          const { body } = await client.send("GET", `documents?limit=700&filter=${filter}&cursor=${cursor}`);
          ids.push(...(body["documents"] as { id: string }[]).map(({ id }) => id));
          cursor = body["next_cursor"] as string | null;
        }
        assert.deepEqual(ids, documents.flatMap(({ id, metadata }) => (metadata.percent < percent ? [id] : [])).sort());
      }
    });

    await t.test("a batch and a page of several MiB keep every document", async () => {
      await client.post("collections", { name: "long" });
      const long = Array.from({ length: 40 }, (_, at) => ({ id: `d${10 + at}`, content: `${at} é"],`.repeat(15_000) }));
      const batch = { documents: [...long, { content: "a".repeat(9_000_000) }], collection: "long" };
      assert.equal((await client.send("POST", "documents/batch", batch)).status, 400);
      assert.equal(
        (await client.send("POST", "documents/batch?partial=true", JSON.stringify(batch).slice(0, -1))).status,
        400,
      );
      assert.deepEqual((await client.send("GET", "documents?collection=long")).body["documents"], []);
      assert.partialDeepStrictEqual(await client.post("documents/batch?partial=true", batch), {
        written: 40,
        errors: [{ index: 40 }],
      });
      assert.partialDeepStrictEqual((await client.send("GET", "documents?collection=long")).body["documents"], long);
      // The second search may come from the cache.
      for (const query of ["e", "e"])
        assert.equal((await client.search({ collection: "long", query, top_k: 40 })).length, 40);
    });

    await t.test("a delete removes all of its 25,000 matches", async () => {
      const filter = { percent: { $lt: 25 } };
      assert.equal((await client.post("documents/delete", { filter }))["deleted"], 25_000);
      assert.deepEqual(await client.searchIds({ vector, filter }), []);
      assert.equal((await client.send("GET", "collections/default")).body["documents"], 75_000);
    });
  });
}
