/** Seeded comparisons of filters and results with a brute-force model, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../test/support/random.ts";
import type { StartEngine } from "./api-contract.ts";
import { seededVector } from "./client.ts";

export function testAgainstModel(start: StartEngine): void {
  for (const [distance, index, shards = 1] of [
    ["cosine", {}],
    ["l2", {}, 3],
    ["dot", { type: "flat" }],
    ["cosine", { quantization: "binary" }],
  ] as const) {
    test(`filtered searches agree with a brute-force model: ${distance} ${JSON.stringify(index)}`, async (t) => {
      const dimension = 16;
      const { client } = await start(t, { dimension, distance, index, shards: { count: shards } });
      const random = new Random(48);
      const pick = (count: number) => random.below(count);
      const model = new Map<
        string,
        { vector: number[]; metadata: { n: number; tags: string[]; at?: { x: boolean } } }
      >();
      const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);
      const dot = (a: number[], b: number[]) => sum(a.map((value, at) => value * (b[at] ?? 0)));
      const measure = {
        cosine: (a: number[], b: number[]) => 1 - dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b)),
        l2: (a: number[], b: number[]) => Math.sqrt(dot(a, a) - 2 * dot(a, b) + dot(b, b)),
        dot: (a: number[], b: number[]) => -dot(a, b),
      }[distance];
      let [found, wanted] = [0, 0];
      for (let round = 0; round < 3; round += 1) {
        const documents = Array.from({ length: 400 }, () => ({
          id: `d${pick(900)}`,
          vector: seededVector(pick(1e9), dimension),
          metadata: {
            n: pick(100),
            tags: [`t${pick(4)}`, `t${pick(4)}`],
            ...(pick(2) === 0 ? { at: { x: true } } : {}),
          },
        }));
        await client.post("documents/batch", { documents });
        for (const { id, ...document } of documents) model.set(id, document);
        const doomed = [...model].filter(([, { metadata }]) => metadata.n === round);
        assert.equal((await client.post("documents/delete", { filter: { n: round } }))["deleted"], doomed.length);
        for (const [id] of doomed) model.delete(id);
        const n = pick(100);
        const filters: [object, (metadata: (typeof documents)[number]["metadata"]) => boolean][] = [
          [{}, () => true],
          [{ n }, (m) => m.n === n],
          [{ n: { $gte: n, $lt: n + 40 } }, (m) => m.n >= n && m.n < n + 40],
          [{ tags: { $nin: ["t0", "t1"] } }, (m) => !m.tags.includes("t0") && !m.tags.includes("t1")],
          [
            { $or: [{ "at.x": true }, { tags: "t2" }], n: { $ne: n } },
            (m) => (m.at !== undefined || m.tags.includes("t2")) && m.n !== n,
          ],
          [
            {
              $or: [{ n: { $in: [n, 5, 6, 7, 8] } }, { n: { $gt: 90 } }, { "at.x": true }],
              tags: { $ne: "t0" },
              none: { $exists: false },
            },
            (m) => ([n, 5, 6, 7, 8].includes(m.n) || m.n > 90 || m.at !== undefined) && !m.tags.includes("t0"),
          ],
          [{ at: { $exists: false }, tags: { $gt: 0 } }, () => false],
        ];
        for (const [filter, matches] of filters) {
          const vector = seededVector(pick(1e9), dimension);
          const matching = [...model].filter(([, { metadata }]) => matches(metadata));
          const distances = new Map(matching.map(([id, document]) => [id, measure(vector, document.vector)]));
          const nearest = [...distances].sort((a, b) => a[1] - b[1]).slice(0, 10);
          const results = await client.search({ vector, filter });
          assert.equal(results.length, nearest.length);
          for (const result of results)
            assert.ok(Math.abs((result.distance ?? NaN) - (distances.get(result.id) ?? NaN)) < 1e-4);
          found += nearest.filter(([id]) => results.some((result) => result.id === id)).length;
          wanted += nearest.length;
          const listed = await client.send(
            "GET",
            `documents?limit=1000&filter=${encodeURIComponent(JSON.stringify(filter))}`,
          );
          assert.deepEqual(
            (listed.body["documents"] as { id: string }[]).map(({ id }) => id),
            [...distances.keys()].sort(),
          );
        }
      }
      assert.ok(found / wanted >= ("quantization" in index ? 0.8 : 0.98), `recall ${found}/${wanted}`);
      const vector = seededVector(1, dimension);
      const pages = await Promise.all([0, 50, 100].map((offset) => client.searchIds({ vector, offset, top_k: 50 })));
      assert.deepEqual(pages.flat(), await client.searchIds({ vector, offset: 0, top_k: 150 }));
    });
  }
}
