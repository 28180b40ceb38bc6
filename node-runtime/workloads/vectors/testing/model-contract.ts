/** Seeded comparisons of filters and results with a brute-force model, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../test/support/random.ts";
import type { StartEngine } from "./api-contract.ts";
import { seededVector } from "./client.ts";
import { testConcurrentWrites } from "./concurrency-contract.ts";
import { expectPages, measures } from "./model.ts";
import { testSkewedData } from "./skew-contract.ts";

export function testAgainstModel(start: StartEngine): void {
  testFilters(start);
  testKeywords(start);
  testSkewedData(start);
  testConcurrentWrites(start);
}

function testFilters(start: StartEngine): void {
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
      const measure = measures[distance];
      let found = 0;
      let wanted = 0;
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
      await expectPages(client, { vector: seededVector(1, dimension) }, 50, 3);
    });
  }
}

function testKeywords(start: StartEngine): void {
  test("keyword searches agree with a brute-force model", async (t) => {
    const { client } = await start(t, { dimension: 4 });
    const random = new Random(86);
    const vocabulary = [
      "the",
      "raft",
      "Straße",
      "1.3.4",
      "4.3.1",
      "foo_bar",
      "bar_foo",
      "密码",
      "ខ្មែរ",
      "log",
      "term",
      "vote",
    ];
    // The first words are much more frequent than the last.
    const pickWords = (count: number): string[] =>
      Array.from({ length: count }, () => vocabulary[Math.floor(vocabulary.length * random.number() ** 2)] as string);
    const model = Array.from({ length: 300 }, (_, at) => ({
      id: `d${at}`,
      words: pickWords(1 + random.below(12)),
      at,
    }));
    const documents = model.map(({ id, words, at }) => ({
      id,
      content: words.join(at % 2 === 0 ? " " : ", "),
      metadata: { at },
      vector: seededVector(at, 4),
    }));
    await client.post("documents/batch", { documents });
    const findIds = async (body: object): Promise<string[]> => (await client.searchIds({ ...body, top_k: 300 })).sort();

    await t.test("all words and phrases", async () => {
      for (let round = 0; round < 20; round += 1) {
        const wanted = pickWords(1 + (round % 3));
        const query = wanted.join(" ").toUpperCase();
        const first = round % 2 === 0 ? 0 : 150;
        const filter = first === 0 ? {} : { at: { $gte: first } };
        for (const [match, matches] of [
          ["all", (words: string[]) => wanted.every((word) => words.includes(word))],
          ["phrase", (words: string[]) => ` ${words.join(" ")} `.includes(` ${wanted.join(" ")} `)],
        ] as const) {
          const expected = model.flatMap(({ id, words, at }) => (at >= first && matches(words) ? [id] : [])).sort();
          assert.deepEqual(await findIds({ query, match, filter }), expected, `${match}: ${query}`);
          assert.deepEqual(await findIds({ query, match, filter, vector: [1, 0, 0, 0], alpha: 0 }), expected);
        }
      }
    });

    await t.test("an exact string ranks above its parts", async () => {
      for (const query of ["1.3.4", "bar_foo"]) {
        const expected = model.flatMap(({ id, words }) => (words.includes(query) ? [id] : []));
        const ids = await client.searchIds({ query, top_k: 300 });
        assert.ok(ids.length > expected.length);
        assert.deepEqual(ids.slice(0, expected.length).sort(), expected.sort());
      }
    });

    await t.test("pages", async () => {
      for (const search of [{ query: "the raft" }, { query: "1.3.4" }, { query: "the", match: "phrase" }]) {
        await expectPages(client, search, 30, 5);
        await expectPages(client, { ...search, vector: [1, 0, 0, 0] }, 30, 5);
      }
    });

    await t.test("every word of a long query counts", async () => {
      const words = Array.from({ length: 500 }, (_, at) => `w${at}`);
      const long = {
        whole: words,
        cut: words.slice(0, -1),
        swapped: [...words.slice(0, -2), "w499", "w498"],
        last: ["w499"],
      };
      await client.post("documents/batch", {
        documents: Object.entries(long).map(([id, each]) => ({ id, content: each.join(" ") })),
      });
      const query = words.join(" ");
      assert.deepEqual(await findIds({ query }), ["cut", "last", "swapped", "whole"]);
      assert.deepEqual(await findIds({ query, match: "all" }), ["swapped", "whole"]);
      assert.deepEqual(await findIds({ query, match: "phrase" }), ["whole"]);
    });
  });
}
