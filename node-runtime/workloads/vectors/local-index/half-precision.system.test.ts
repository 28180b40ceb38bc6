import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../../test/support/until.ts";
import { startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { seededVector, VectorClient } from "../testing/client.ts";
import { measures } from "../testing/model.ts";

const dimension = 64;
const count = 600;

/** Most of these would defeat a graph that relied on the rounded vectors alone. */
const transforms = {
  "spread out": (value: number) => value,
  "closer than bfloat16 can tell": (value: number) => 100 + value / 2,
  "too large for float16": (value: number) => 1e6 * value,
};

for (const distance of ["cosine", "dot", "l2"] as const) {
  test(`existing vectors get a bfloat16 graph and keep their exact scores: ${distance}`, async (t) => {
    const dataDirectory = await temporaryDirectory(t);
    const collections = Object.entries(transforms).map(([title, transform], at) => ({
      title,
      collection: `c${at}`,
      vectorOf: (seed: number) => seededVector(seed, dimension).map((value) => Math.fround(transform(value))),
    }));
    // The second start rebuilds the graphs, and the third loads them.
    for (const [start, quantization] of ["none", "bfloat16", "bfloat16", "none"].entries()) {
      const vectors = { dimension, distance, index: { quantization, hnsw: { m: 16, ef_construction: 64 } } };
      const node = await startTestNode(t, { system: "grape", vectors }, { dataDirectory });
      const client = new VectorClient(node.url);
      for (const { collection, vectorOf } of start === 0 ? collections : []) {
        const documents = Array.from({ length: count }, (_, at) => ({ id: `${at}`, vector: vectorOf(at) }));
        await client.post("collections", { name: collection });
        await client.post("documents/batch", { collection, documents });
      }
      const countRebuilds = () => node.records.filter(({ msg }) => msg === "rebuilt the graph of a collection").length;
      const rebuilds = start % 2 === 1 ? collections.length : 0;
      await until("the graphs are rebuilt", 90_000, () => Promise.resolve(countRebuilds() === rebuilds || undefined));
      const { activity } = (await (await fetch(`${node.url}/admin/stats`)).json()) as { activity: object };
      if (start > 0) {
        const bytes = collections.length * count * (quantization === "none" ? 504 : 376);
        assert.partialDeepStrictEqual(activity, { index_memory_bytes: bytes });
      }

      for (const { title, collection, vectorOf } of quantization === "none" ? [] : collections) {
        const stored = Array.from({ length: count }, (_, at) => vectorOf(at));
        let found = 0;
        for (let seed = -1; seed >= -20; seed -= 1) {
          const vector = vectorOf(seed);
          const distances = stored.map((each) => measures[distance](vector, each));
          const tenth = distances.toSorted((left, right) => left - right)[9] ?? NaN;
          for (const result of await client.search({ collection, vector })) {
            const exact = distances[Number(result.id)] ?? NaN;
            assert.ok(Math.abs((result.distance ?? NaN) - exact) <= 1e-6 * Math.max(1, Math.abs(exact)), title);
            if (exact <= tenth) found += 1;
          }
        }
        assert.ok(found >= 196, `${title}: ${found} of 200`);
      }
      await node.stop();
    }
  });
}
