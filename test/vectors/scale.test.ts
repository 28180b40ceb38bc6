/** A grape node from the bundle under churn and with much data. */
import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { Index, MetricKind, ScalarKind } from "usearch";
import { prepareVector } from "../../node-runtime/workloads/vectors/distance.ts";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { timed, until } from "../support/until.ts";
import { batchOf, dimension, documentOf, seedsOf } from "./grape-cluster.ts";

const hnsw = { m: 16, ef_construction: 64, ef_search: 32 };

async function start(t: TestContext, vectors: object = {}) {
  const options = { dimension, index: { hnsw }, cache: { query_results: false }, ...vectors };
  const setup = await createNodeSetup({ system: "grape", vectors: options });
  let node = await spawnNode(setup);
  t.after(() => (node.process.kill("SIGKILL"), node.ended.then(setup.remove)));
  const restart = async () => {
    node.process.kill();
    await node.ended;
    node = await spawnNode(setup);
    t.diagnostic(`restart: ${(node.readyAfter / 1000).toFixed(1)} s`);
  };
  const readMetric = async (name: string) => {
    const text = await (await fetch(`${setup.url}/metrics`)).text();
    return Number(new RegExp(`^grape_${name} (.+)$`, "m").exec(text)?.[1]);
  };
  const countOpenFiles = async () => (await readdir(`/proc/${node.process.pid}/fd`)).length;
  return { client: new VectorClient(setup.url), restart, readMetric, countOpenFiles };
}

/** Counts the documents that a search for their own vector does not return first. */
async function countMisses(
  client: VectorClient,
  documents: readonly { id: string; vector: number[] }[],
): Promise<number> {
  let misses = 0;
  for (let at = 0; at < documents.length; at += 32) {
    const chunk = documents.slice(at, at + 32);
    const found = await Promise.all(chunk.map(({ vector }) => client.searchIds({ vector, top_k: 1 })));
    misses += chunk.filter(({ id }, index) => found[index]?.[0] !== id).length;
  }
  return misses;
}

test("each distance belongs to the returned vector while documents are added and deleted", async (t) => {
  const { client } = await start(t, { distance: "l2" });
  await client.post("documents/batch", batchOf(0, 200));
  let newest = 199;
  const rounds = async (work: () => Promise<unknown>) => {
    for (let round = 0; round < 10_000; round += 1) await work();
  };
  await Promise.all([
    rounds(async () => {
      await client.post("documents", documentOf(newest + 1));
      newest += 1;
    }),
    rounds(() => client.post("documents/delete", { ids: [`d${newest}`] })),
    rounds(async () => {
      const { vector: query } = documentOf(newest);
      const results = await client.search({ vector: query, top_k: 3, include_vector: true });
      assert.equal(results.length, 3);
      for (const { id, distance = NaN, vector = [] } of results) {
        assert.deepEqual(vector.map(Math.fround), documentOf(Number(id.slice(1))).vector);
        assert.ok(Math.abs(distance - Math.hypot(...vector.map((value, at) => value - (query[at] ?? 0)))) < 1e-4, id);
      }
    }),
  ]);
});

test("of 100,000 vectors from concurrent batches, no more are unreachable than in a serially built graph", async (t) => {
  const { client } = await start(t, { index: { hnsw, construction_threads: 2 } });
  const { documents } = batchOf(0, 100_000);
  for (let first = 0; first < documents.length; first += 4_000) {
    const batches = [first, first + 2_000].map((at) => ({ documents: documents.slice(at, at + 2_000) }));
    await Promise.all(batches.map((batch) => client.post("documents/batch", batch)));
  }
  const misses = await countMisses(client, documents);
  const peer = new Index({
    dimensions: dimension,
    metric: MetricKind.IP,
    quantization: ScalarKind.F32,
    multi: false,
    connectivity: hnsw.m,
    expansion_add: hnsw.ef_construction,
    expansion_search: hnsw.ef_search,
  });
  const vectors = documents.map(({ vector }) => prepareVector(Float32Array.from(vector), "cosine"));
  for (const [key, vector] of vectors.entries()) peer.add(BigInt(key), vector, 1);
  const serial = vectors.filter((vector, key) => peer.search(vector, 1, 1).keys[0] !== BigInt(key)).length;
  t.diagnostic(`misses: ${misses} on the node, ${serial} in the serial graph`);
  assert.ok(misses <= serial);
});

test("replacing all vectors ten times keeps the recall, and metadata updates leave the graph alone", async (t) => {
  const count = 4_000;
  const { client, readMetric } = await start(t, { index: { hnsw, rebuild_threshold: count } });
  const write = async (generation: number, metadata: object) => {
    const documents = seedsOf(0, count).map((at) => ({
      id: `d${at}`,
      metadata,
      vector: seededVector(generation * count + at, dimension),
    }));
    for (const at of [0, count / 2])
      await client.post("documents/batch", { documents: documents.slice(at, at + count / 2) });
    return documents;
  };
  for (let generation = 0; generation < 10; generation += 1) await write(generation, {});
  assert.equal(await countMisses(client, await write(10, {})), 0);
  await until("the graph is rebuilt", 180_000, async () => {
    const { status } = (await client.send("GET", "collections/default")).body;
    return (status === "ready" && (await readMetric("index_rebuilds_total")) > 0) || undefined;
  });
  const rebuilds = await readMetric("index_rebuilds_total");
  for (const version of [1, 2, 3]) await write(10, { version });
  assert.equal(await countMisses(client, await write(10, { version: 4 })), 0);
  assert.equal(await readMetric("index_rebuilds_total"), rebuilds);
});

test("a full batch of 1,536 dimensions is accepted, and its vectors round-trip as float32", async (t) => {
  const { client } = await start(t, { dimension: 1_536 });
  const documents = seedsOf(0, 2_000).map((seed) => ({ id: `d${seed}`, vector: seededVector(seed, 1_536) }));
  await timed(t, "the batch", () => client.post("documents/batch", { documents }));
  for (const { id, vector } of documents.filter((_, at) => at % 100 === 0)) {
    const stored = (await client.send("GET", `vectors/${id}`)).body["vector"] as number[];
    assert.deepEqual(stored.map(Math.fround), vector);
  }
});

test("1,000 collections survive a restart", async (t) => {
  const { client, restart, readMetric, countOpenFiles } = await start(t, { max_collections: 1_000 });
  for (const at of seedsOf(0, 1_000)) {
    await client.post("collections", { name: `c${at}` });
    await client.post(`documents/batch?collection=c${at}`, batchOf(10 * at, 10));
  }
  await restart();
  for (const at of seedsOf(0, 1_000)) {
    const search = { collection: `c${at}`, vector: documentOf(10 * at).vector, top_k: 1 };
    assert.deepEqual(await client.searchIds(search), [`d${10 * at}`]);
  }
  t.diagnostic(`resident memory: ${Math.round((await readMetric("db_memory_usage_bytes")) / 2 ** 20)} MiB`);
  const files = await countOpenFiles();
  assert.ok(files < 200, `${files} open files`);
});
