/** Changed index options reach the existing collections of a cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { assertFound, batchOf, dimension, GrapeCluster, listAll, seedsOf, Writers } from "./grape-cluster.ts";

const ids = ["node-1", "node-2", "node-3"];

async function configure(cluster: GrapeCluster, index: object, offloadAfter = "1s"): Promise<void> {
  for (const id of cluster.running.others()) {
    await cluster.running.setup(id).write({ vectors: { dimension, weaviate: { offload_after: offloadAfter }, index } });
    cluster.running.process(id).kill("SIGHUP");
  }
}

async function untilClasses(cluster: GrapeCluster, expected: object[]): Promise<void> {
  const weaviate = await cluster.connectWeaviate("node-1");
  await until("Weaviate has the expected classes", 540_000, async () => {
    const classes = (await weaviate.listClasses()).sort((left, right) => left.class.localeCompare(right.class));
    assert.equal(classes.length, expected.length);
    assert.partialDeepStrictEqual(classes, expected);
    return true;
  });
}

async function readMemory(cluster: GrapeCluster): Promise<number> {
  await cluster.client("node-1").send("GET", "collections");
  const { activity } = await cluster.running.expectOk("node-1", "/admin/stats");
  return (activity as { index_memory_bytes: number }).index_memory_bytes;
}

test("a rebuild keeps every write although the leader is killed, and the estimate follows the real class", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { vectors: { index: { hnsw: { m: 16, ef_construction: 64 } } } });
  const { running } = cluster;
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 1_500));
  await cluster.untilOffloaded("node-1");
  const before = await readMemory(cluster);

  // The long wait for the disks keeps the rebuild from ending.
  const hnsw = { m: 12, ef_construction: 48 };
  await configure(cluster, { hnsw }, "10m");
  await untilClasses(cluster, [{}, { vectorIndexConfig: { maxConnections: 12 } }]);
  assert.equal((await client.send("GET", "collections/default")).body["status"], "rebuilding");
  assert.equal(await readMemory(cluster), before);
  const writers = new Writers(t, () => ids.map((id) => cluster.client(id)), 3, 300);
  await client.post("documents/delete", { filter: { seed: { $lt: 100 } } });
  await configure(cluster, { hnsw });
  const leader = await running.leader();
  await running.kill(leader);
  await writers.untilWritten(50);
  await cluster.launch(leader);
  await client.post("documents/delete", { filter: { seed: { $lt: 200 } } });
  await untilClasses(cluster, [{ vectorIndexConfig: { maxConnections: 12, efConstruction: 48 } }]);
  const expected = [...seedsOf(200, 1_300), ...(await writers.stop())];
  for (const id of ids) {
    const listed = new Set((await listAll(cluster.client(id))).map((each) => each.id));
    assert.ok(expected.every((seed) => listed.has(`d${seed}`)));
    assert.deepEqual(await cluster.client(id).searchIds({ query: "document", filter: { seed: { $lt: 200 } } }), []);
  }
  await assertFound(client, expected);

  await configure(cluster, { hnsw, quantization: "binary" });
  await untilClasses(cluster, [{ vectorIndexConfig: { bq: { enabled: true } } }]);
  await configure(cluster, { type: "flat" });
  await untilClasses(cluster, [{ vectorIndexType: "flat" }]);
  assert.equal(await readMemory(cluster), 0);
  await assertFound(client, seedsOf(200, 100));
  await cluster.untilRepaired("node-1");

  await client.send("DELETE", "collections/default");
  await untilClasses(cluster, []);
  await until("the record is deleted", 90_000, async () => {
    return (await cluster.readEtcd("node-1", "vectors/weaviate/classes/")).length === 0 || undefined;
  });
});

test("a collection with a corrupted document keeps its class, and the health says why", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 20));
  await cluster.untilOffloaded("node-1");
  const weaviate = await cluster.connectWeaviate("node-1");
  const { objects } = await weaviate.rest<{ objects: { class: string; id: string }[] }>("GET", "objects?limit=1");
  await weaviate.rest("PATCH", `objects/${objects[0]?.class}/${objects[0]?.id}`, { properties: { head: "{" } });
  await configure(cluster, { hnsw: { m: 8 } });
  await until("the health is degraded", 180_000, async () => {
    const health = JSON.stringify((await cluster.running.request("node-1", "/api/v1/health/detailed")).body);
    assert.match(health, /collection default cannot be rebuilt: documents are lost/);
    return true;
  });
  assert.equal((await client.send("GET", "collections/default")).body["status"], "rebuilding");
  await client.post("documents/batch", batchOf(0, 20));
  await untilClasses(cluster, [{ vectorIndexConfig: { maxConnections: 8 } }]);
  await cluster.untilRepaired("node-1");
  await assertFound(client, seedsOf(0, 20));
});

test("writes that coincide with updates of their class are indexed completely", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 10));
  const weaviate = await cluster.connectWeaviate("node-1");
  const [definition = assert.fail()] = await weaviate.listClasses();
  const writers = new Writers(t, () => [client], 2, 0);
  // Each update makes the shard read-only for a moment, as a change of `ef_search` does.
  for (let update = 0; update < 500; update += 1) {
    // It fails if the previous update has not ended.
    await weaviate.rest("PUT", `schema/${definition.class}`, definition).catch(() => undefined);
  }
  const acknowledged = await writers.stop();
  await cluster.untilOffloaded("node-1");
  t.diagnostic(`${acknowledged.length} documents`);
  assert.equal((await listAll(client, { seed: { $gte: 0 } })).length, 10 + acknowledged.length);
  assert.equal((await cluster.repair("node-1")).repaired, 0);
});
