/** A rolling update of Grape from the last release without sparse vectors, on both engines. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertProblem, seededVector } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { until } from "../support/until.ts";
import { GrapeCluster } from "../vectors/grape-cluster.ts";
import { ensureUnmarkedPackage } from "./old-release.ts";
import { unpackNode } from "./unpack-node.ts";

const documents = Array.from({ length: 300 }, (_, at) => ({
  id: `d${at}`,
  content: `word${at}`,
  metadata: { at },
  vector: seededVector(at, 8),
}));
const definition = { name: "sparse", dimension: 8, sparse_vectors: { words: {} } };

for (const enabled of [false, true]) {
  test(`collections of 24df093b open whole, and sparse vectors wait for the last member (Weaviate: ${enabled})`, async (t) => {
    const old = await unpackNode(t, await ensureUnmarkedPackage());
    const vectors = { dimension: 8, weaviate: enabled ? { offload_after: "1s" } : { enabled } };
    const cluster = await GrapeCluster.create(t, 3, { vectors });
    const { running } = cluster;
    for (const member of running.cluster.members) member.command = old;
    await cluster.launch(...running.others());
    const client = cluster.client("node-1");
    await client.post("documents/batch", { documents });
    const exported = await client.export("default");
    for (const member of running.cluster.members) {
      if (member.id !== "node-1")
        assertProblem(await client.send("POST", "collections", definition), "index-unavailable", /nodes are upgraded/);
      await running.stop(member.id);
      delete member.command;
      await cluster.launch(member.id);
    }
    assert.equal(await client.export("default"), exported);
    assert.deepEqual(await client.searchIds({ vector: seededVector(7, 8), top_k: 1 }), ["d7"]);
    assert.deepEqual(await client.listIds({ filter: { $content: { $text: "word7" } } }), ["d7"]);
    await until("all nodes report their format", 60_000, () => client.post("collections", definition));
  });
}
