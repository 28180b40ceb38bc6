/** Weaviate rejects documents that etcd has committed. No valid request is known to cause this, so the tests arrange it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../node-runtime/store/etcd/client.ts";
import { collectionKey, documentKey, encodeDocument } from "../../node-runtime/workloads/vectors/layout.ts";
import type { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { toClassName } from "../../node-runtime/workloads/vectors/weaviate/classes.ts";
import { createBackupFolder, runProcess } from "../backups/restore-support.ts";
import { until } from "../support/until.ts";
import { assertFound, batchOf, documentOf, GrapeCluster, seedsOf, untilRedundant } from "./grape-cluster.ts";

const markers = "vectors/weaviate/rejected/";

async function readUid(cluster: GrapeCluster, collection: string) {
  const [value = ""] = await cluster.readEtcd("node-1", collectionKey(collection));
  return (JSON.parse(value) as { uid: string }).uid;
}

async function expectUnavailable(response: ReturnType<VectorClient["send"]>, detail: RegExp) {
  const { status, body } = await response;
  assert.deepEqual([status, body["code"]], [503, "index-unavailable"]);
  assert.match(String(body["detail"]), detail);
  return body;
}

test("a rejected document is kept and reported, and blocks neither writes, nor restarts, nor a restore", async (t) => {
  const folder = await createBackupFolder(t);
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const cluster = await GrapeCluster.start(t, 3, { backup });
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, 100));
  const etcd = new EtcdClient({ endpoints: [running.setup("node-1").engineUrl], timeoutMilliseconds: 5_000 });
  const key = documentKey(await readUid(cluster, "default"), "short");
  const value = encodeDocument({ content: "kept", metadata: "{}", vector: Float32Array.of(1, 2) });
  await etcd.txn({ success: [{ request_put: { key, value } }] });
  etcd.close();

  const assertIsolated = async (client: VectorClient, seed: number) => {
    await client.post("documents/batch", batchOf(seed, 1));
    await assertFound(client, seedsOf(0, seed + 1));
    assert.equal((await client.send("GET", "documents/short")).body["content"], "kept");
    await expectUnavailable(client.send("GET", "documents"), /"short".*vector/);
    await expectUnavailable(client.send("POST", "documents/delete", { filter: { seed: 1 } }), /"short"/);
    const health = JSON.stringify((await client.send("GET", "health/detailed")).body);
    assert.match(health, /Weaviate rejects documents of these collections: default/);
    await untilRedundant(client, 3);
  };
  await assertIsolated(cluster.client("node-2"), 100);
  const leader = await running.leader();
  await running.kill(leader);
  await cluster.launch(leader);
  await assertIsolated(cluster.client(leader), 101);

  // The first call may join the backup that a new cluster starts automatically.
  for (let round = 0; round < 2; round += 1)
    assert.equal((await runProcess("backup-data", "--config", running.setup("node-1").file)).code, 0);
  for (const id of running.others()) await running.stop(id);
  const restore = { from: join(folder.path, "test"), at: "latest" };
  const restored = await GrapeCluster.start(t, 3, { backup, restore });
  const client = restored.client("node-3");
  await assertIsolated(client, 102);

  await client.post("documents/delete", { ids: ["short"] });
  assert.equal(((await client.send("GET", "documents?limit=1000")).body["documents"] as unknown[]).length, 103);
  await restored.untilRepaired("node-3");
  await restored.untilOffloaded("node-3");
});

test("a rejected write is not acknowledged, and is indexed once Weaviate accepts it", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const client = cluster.client("node-2");
  const weaviate = await cluster.connectWeaviate("node-1");
  t.after(() => {
    weaviate.disconnect("the test has ended");
  });
  const write = (collection: string, documents: object[]) =>
    client.send("POST", `documents/batch?collection=${collection}`, { documents });
  for (const name of ["repaired", "deleted"]) {
    await client.post("collections", { name });
    // The first vector of a class determines its dimension.
    const object = { class: toClassName(await readUid(cluster, name), 1), vector: [1, 2] };
    await weaviate.rest("POST", "objects?consistency_level=ALL", object);
    const problem = await expectUnavailable(write(name, [documentOf(0)]), /the write is stored.*"d0"/);
    assert.equal(problem["outcome"], "unknown");
  }

  assert.equal((await write("deleted", [{ id: "d0", content: "no vector" }])).status, 200);
  assert.equal((await client.send("GET", "documents?collection=deleted")).status, 200);
  await expectUnavailable(write("deleted", batchOf(0, 100).documents), /the write is stored/);
  await expectUnavailable(write("deleted", [documentOf(100)]), /accepts no writes/);
  assert.equal((await client.send("GET", "documents/d100?collection=deleted")).status, 404);
  await client.post("documents/batch", batchOf(0, 10));

  await client.send("DELETE", "collections/deleted");
  await weaviate.rest("DELETE", `schema/${toClassName(await readUid(cluster, "repaired"), 1)}`);
  await until("no document is rejected", 180_000, async () => {
    assert.deepEqual(await cluster.readEtcd("node-1", markers), []);
    assert.deepEqual(await client.searchIds({ collection: "repaired", vector: documentOf(0).vector }), ["d0"]);
    return true;
  });
  await cluster.untilRepaired("node-1");
});

test("a write waits if Weaviate accepts no object at all", async (t) => {
  const cluster = await GrapeCluster.start(t, 1, { consensus: { engine: "etcd" } });
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 1));
  const weaviate = await cluster.connectWeaviate("node-1");
  const shards = `schema/${toClassName(await readUid(cluster, "default"), 1)}/shards`;
  const [{ name }] = await weaviate.rest<[{ name: string }]>("GET", shards);
  await weaviate.rest("PUT", `${shards}/${name}`, { status: "READONLY" });
  const write = client.send("POST", "documents/batch", batchOf(1, 1));
  assert.equal(await Promise.race([write, delay(8_000, "waiting")]), "waiting");
  assert.deepEqual(await cluster.readEtcd("node-1", markers), []);
  await weaviate.rest("PUT", `${shards}/${name}`, { status: "READY" });
  assert.equal((await write).status, 200);
  await assertFound(client, [0, 1]);
});
