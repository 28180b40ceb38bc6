/** etcd keeps a document in full until Weaviate has indexed it. */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { rm } from "node:fs/promises";
import { test } from "node:test";
import { batchOf, dimension, documentOf, GrapeCluster, seedsOf } from "./grape-cluster.ts";

test("a document that is stored without its vector is written again before it is offloaded", async (t) => {
  const cluster = await GrapeCluster.start(t, 1, { vectors: { weaviate: { offload_after: "10m" } } });
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 100));
  await cluster.running.stop("node-1");
  // A cancelled write leaves the same state: objects that the graph lacks, and no crash that would start a repair.
  const graph = globSync(`${await cluster.weaviateDirectory("node-1")}/*/*/main.hnsw.*`);
  assert.notDeepEqual(graph, []);
  for (const path of graph) await rm(path, { recursive: true });
  await cluster.running.setup("node-1").write({ vectors: { weaviate: { offload_after: "1s" } } });
  await cluster.launch("node-1");
  await cluster.untilOffloaded("node-1");
  for (const seed of seedsOf(0, 100))
    assert.deepEqual(await client.searchIds({ vector: documentOf(seed).vector, top_k: 1 }), [`d${seed}`]);
});

// A vector that the check cannot find would be written again forever.
for (const [name, vectors] of Object.entries({
  "a graph": {},
  "a quantized graph": { index: { quantization: "binary" } },
  "a flat index": { index: { type: "flat" } },
})) {
  test(`${name}: equal, extreme and missing vectors are offloaded`, async (t) => {
    const cluster = await GrapeCluster.start(t, 1, { vectors });
    const client = cluster.client("node-1");
    const fill = (value: number) => Array.from({ length: dimension }, () => value);
    for (const distance of ["cosine", "l2", "dot"]) {
      await client.post("collections", { name: distance, distance });
      const unusual = [fill(1e15), fill(-1e15), fill(1e-15), ...seedsOf(0, 150).map(() => fill(1)), undefined];
      const documents = [...(distance === "cosine" ? [] : [fill(0)]), ...unusual].map((vector, at) => ({
        id: `u${at}`,
        content: "text",
        vector,
      }));
      await client.post(`documents/batch?collection=${distance}`, { documents });
      await client.post(`documents/batch?collection=${distance}`, batchOf(0, 150));
    }
    await cluster.untilOffloaded("node-1");
  });
}
