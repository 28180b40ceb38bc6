/** Searches among many equal and nearly equal vectors, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../test/support/random.ts";
import type { StartEngine } from "./api-contract.ts";
import { seededVector } from "./client.ts";
import { expectPages, measures } from "./model.ts";

const dimension = 32;

function addNoise(vector: number[], seed: number, scale: number): number[] {
  const noise = seededVector(seed, dimension);
  return vector.map((value, at) => Math.fround(value + scale * (noise[at] ?? 0)));
}

export function testSkewedData(start: StartEngine): void {
  for (const [distance, quantization, order] of [
    ["cosine", "none", "first"],
    ["l2", "none", "shuffled"],
    ["dot", "none", "last"],
    ["cosine", "binary", "first"],
  ] as const) {
    test(`duplicates do not harm recall: ${distance}, quantization ${quantization}, duplicates ${order}`, async (t) => {
      const index = { quantization, hnsw: { m: 16, ef_construction: 128, ef_search: 64 } };
      const { client } = await start(t, { dimension, distance, index });
      const distinct = Array.from({ length: 600 }, (_, at) => ({
        id: `d${at}`,
        vector: addNoise(seededVector(-10 - (at % 60), dimension), at, 0.35),
        metadata: { at },
      }));
      const groups = [0, 1e-7, 1e-4, 1e-2].map((noise, group) =>
        Array.from({ length: 350 }, (_, at) => ({
          id: `g${group}-${at}`,
          vector: addNoise(seededVector(-1 - group, dimension), 1_000 + at, noise),
          metadata: { at },
        })),
      );
      const documents = order === "last" ? [...distinct, ...groups.flat()] : [...groups.flat(), ...distinct];
      const random = new Random(86);
      const positions = new Map(
        documents.map((document, at) => [document, order === "shuffled" ? random.number() : at]),
      );
      documents.sort((left, right) => (positions.get(left) ?? 0) - (positions.get(right) ?? 0));
      await client.post("documents/batch", { documents });
      const model = new Map(documents.map((document) => [document.id, document]));

      /** Returns the share of the results that are as near as those of the model, and checks their distances. */
      const measureRecall = async (vector: number[], limit: number, first = 0): Promise<number> => {
        const matching = [...model.values()].filter(({ metadata }) => metadata.at >= first);
        const distances = new Map(matching.map((each) => [each.id, measures[distance](vector, each.vector)]));
        const furthest = [...distances.values()].sort((left, right) => left - right)[limit - 1] ?? NaN;
        const results = await client.search({
          vector,
          top_k: limit,
          filter: first === 0 ? {} : { at: { $gte: first } },
        });
        assert.equal(new Set(results.map(({ id }) => id)).size, limit);
        for (const result of results) {
          assert.ok(Math.abs((result.distance ?? NaN) - (distances.get(result.id) ?? NaN)) < 1e-4, result.id);
        }
        return results.filter(({ id }) => (distances.get(id) ?? NaN) <= furthest + 1e-5).length / limit;
      };
      const expectRecall = async (): Promise<void> => {
        let sum = 0;
        for (const { vector } of distinct.slice(0, 100)) sum += await measureRecall(vector, 5);
        assert.ok(sum >= 97, `recall ${sum}%`);
        for (const group of groups) {
          const members = group.filter((member) => model.get(member.id) === member);
          const { vector } = members.at(-1) ?? assert.fail();
          assert.equal(await measureRecall(vector, members.length), 1);
          assert.equal(await measureRecall(vector, 10, 340), 1);
        }
      };
      await expectRecall();
      await expectPages(client, { vector: groups[0]?.[0]?.vector }, 100, 5);

      // The documents that came first may represent their groups in the graph.
      const firsts = groups.map((group) =>
        documents.filter((each) => group.includes(each) && each.metadata.at < 340).slice(0, 20),
      );
      const ids = firsts.slice(0, 2).flatMap((members) => members.map(({ id }) => id));
      const moved = firsts
        .slice(2)
        .flat()
        .map((member, at) => ({ ...member, vector: seededVector(5_000 + at, dimension) }));
      await client.post("documents/delete", { ids });
      await client.post("documents/batch", { documents: moved });
      for (const id of ids) model.delete(id);
      for (const document of moved) model.set(document.id, document);
      await expectRecall();
    });
  }
}
