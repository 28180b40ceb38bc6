/** Documents move between SQLite and Weaviate: growing into a cluster, upgrades, backups and standby regions. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { aggregate } from "../../node-runtime/workloads/vectors/weaviate/generated/methods.ts";
import { createBackupFolder, expectRestore, runProcess } from "../backups/restore-support.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { timed, until } from "../support/until.ts";
import {
  assertFound,
  batchOf,
  dimension,
  documentOf,
  GrapeCluster,
  listAll,
  seedsOf,
  untilRedundant,
  Writers,
} from "./grape-cluster.ts";

const quickIndex = { index: { hnsw: { m: 16, ef_construction: 64 } } };

test("a single node with 10,000 documents and 8 writers grows to three members", async (t) => {
  const cluster = await GrapeCluster.create(t, 3, { vectors: quickIndex });
  const { running } = cluster;
  const first = running.setup("node-1");
  const client = cluster.client("node-1");
  await first.write({
    cluster: { peers: [] },
    consensus: { engine: "embedded", client_port: undefined, peer_port: undefined },
  });
  await cluster.launch("node-1");
  for (let at = 0; at < 10_000; at += 2_000) await client.post("documents/batch", batchOf(at, 2_000));
  await running.put("node-1", "other", "a key");
  const before = await listAll(client);
  const writers = new Writers(t, () => [client], 8, 500);
  for (const id of ["node-2", "node-3"]) running.launch(id);
  await running.readiness("node-2", ({ reasons }) => reasons.some((reason) => reason.includes("waits for node-1")));
  await writers.untilWritten(100);

  await first.write();
  await timed(t, "the API is unavailable", async () => {
    await running.stop("node-1");
    const moving = running.launch("node-1");
    // An interrupted import continues.
    await running.readiness("node-1", ({ reasons }) => /\([1-9]\d\d+ written/.test(reasons.join()));
    assert.ok(moving.records.some(({ msg }) => String(msg).includes("migrated the data from SQLite")));
    await running.kill("node-1");
    running.launch("node-1");
    await running.ready();
  });
  assert.equal((await client.post("documents/count", { filter: { seed: { $lt: 10_000 } } }))["count"], 10_000);
  await assertFound(client, seedsOf(0, 50));
  await writers.untilWritten(100);
  await untilRedundant(client, 3);
  const acknowledged = await writers.stop();
  await cluster.untilPlaced("node-3", 3);
  const after = await listAll(cluster.client("node-3"));
  assert.deepEqual(
    after.filter((document) => document.metadata.seed < 10_000),
    before,
  );
  await assertFound(cluster.client("node-2"), acknowledged);
  assert.equal((await running.expectOk("node-2", "/api/v1/kv/other"))["value"], "a key");
  await until("the import's copy is removed", 180_000, () =>
    Promise.resolve(!existsSync(join(first.dataDirectory, "import")) || undefined),
  );

  // More matches than Weaviate returns at once.
  const { deleted } = await client.post("documents/delete", { filter: { seed: { $gte: 0 } } });
  assert.deepEqual([deleted, await listAll(client)], [after.length, []]);

  await running.stop("node-1");
  await first.write({
    cluster: { peers: [] },
    consensus: { engine: "embedded", client_port: undefined, peer_port: undefined },
  });
  running.launch("node-1");
  assert.match((await running.ended("node-1")).errors, /contains the state of a member/);
});

test("a cluster with documents in format 1 moves them to Weaviate in a rolling update", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { vectors: { weaviate: { enabled: false } } });
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, 300));
  const leader = await running.leader();
  for (const id of [...running.others(leader), leader]) {
    assert.ok((await cluster.readEtcd(id, "vectors/documents/")).every((value) => value.startsWith("{")));
    await running.stop(id);
    await running.setup(id).write({ vectors: { weaviate: { offload_after: "1s" } } });
    await cluster.launch(id);
    await untilRedundant(cluster.client(id), 3);
  }
  await cluster.untilOffloaded(leader);
  await cluster.untilPlaced(leader, 3);
  await assertFound(cluster.client(leader), seedsOf(0, 300));
});

test("a backup of more documents than etcd holds passes a drill, and restores to a cluster and to a single node", async (t) => {
  const folder = await createBackupFolder(t);
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const config = { backup, consensus: { quota: "64Mi" }, vectors: { compression: false } };
  const source = await GrapeCluster.start(t, 3, config);
  const client = source.client("node-1");
  await client.post("documents/batch", batchOf(0, 500));
  await client.post("collections", { name: "large" });
  const large = (at: number) => ({ id: `l${at}`, content: `word${at}${" ".repeat(500_000)}` });
  for (let at = 0; at < 160; at += 4)
    await client.post("documents/batch?collection=large", { documents: seedsOf(at, 4).map(large) });
  await source.untilOffloaded("node-1");
  const file = source.running.setup("node-1").file;
  // The first call may join the backup that a new cluster starts automatically.
  for (let round = 0; round < 2; round += 1) {
    const { code, errors } = await runProcess("backup-data", "--config", file);
    assert.equal(code, 0, errors);
  }
  await client.post("documents/batch", batchOf(500, 100));
  await client.post("documents/delete", { filter: { seed: { $lt: 50 } } });
  await source.untilOffloaded("node-1");
  const expected = await listAll(client);
  const searches = seedsOf(5_000, 100).map((seed) => ({ vector: documentOf(seed).vector }));
  const search = (target: VectorClient) => Promise.all(searches.map((each) => target.searchIds(each)));
  const results = await search(client);
  const leader = await source.running.leader();
  for (const id of [leader, ...source.running.others(leader)]) await source.running.stop(id);
  const drill = await runProcess("drill", "--config", file, "--no-report");
  assert.equal(drill.code, 0, drill.errors);

  const assertRestored = async (target: VectorClient): Promise<void> => {
    assert.deepEqual(await listAll(target), expected);
    assert.deepEqual(await search(target), results);
    assert.equal((await target.send("GET", "collections/large")).body["documents"], 160);
    assert.equal((await target.send("GET", "documents/l159?collection=large")).body["content"], large(159).content);
  };
  const single = await createNodeSetup({
    system: "grape",
    cluster: { name: "test" },
    vectors: { dimension },
    ...folder.config,
  });
  await expectRestore("--config", single.file, "--backup-id", "latest");
  const node = await spawnNode(single);
  t.after(() => (node.process.kill("SIGKILL"), node.ended.then(single.remove)));
  await assertRestored(new VectorClient(single.url));

  // Its Weaviate instances have new names and addresses.
  const target = await timed(t, "restore", () =>
    GrapeCluster.start(t, 3, { ...config, restore: { from: join(folder.path, "test"), at: "latest" } }),
  );
  await assertRestored(target.client("node-3"));
  await target.untilPlaced("node-1", 3);
  await untilRedundant(target.client("node-1"), 3);
});

test("a standby region copies documents from the primary's Weaviate, follows its writes, and takes over", async (t) => {
  const token = "the-admin-token-of-the-standby-test";
  const common = { security: { admin_token: token } };
  const witness = await createNodeSetup({ cluster: { name: "test" }, ...common });
  const witnessNode = await spawnNode(witness);
  t.after(() => (witnessNode.process.kill("SIGKILL"), witnessNode.ended.then(witness.remove)));
  const regions = { east: await GrapeCluster.create(t, 1, common), west: await GrapeCluster.create(t, 1, common) };
  const start = async (region: keyof typeof regions): Promise<VectorClient> => {
    const list = Object.entries(regions).map(([name, { running }]) => ({ name, url: running.setup("node-1").url }));
    const standby = { mode: "standby", region, primary: "east", regions: list, disaster_recovery: { lease: "10s" } };
    await regions[region].running
      .setup("node-1")
      .write({ multi_region: { ...standby, witnesses: [witness.url], witness_token: token } });
    await regions[region].launch("node-1");
    return regions[region].client("node-1");
  };
  const [east] = await Promise.all([start("east"), start("west")]);
  await until("east is the primary", 180_000, () => east.post("documents/batch", batchOf(0, 100)));
  await regions.west.running.kill("node-1");
  await regions.west.running.setup("node-1").remove();
  await east.post("documents/batch", batchOf(100, 900));
  await regions.east.untilOffloaded("node-1");
  const west = await start("west");
  // A standby serves no requests, so the test asks its Weaviate.
  const weaviate = await regions.west.connectWeaviate("node-1");
  const countOnStandby = async (): Promise<number> => {
    const { classes } = await weaviate.rest<{ classes: { class: string }[] }>("GET", "schema");
    const request = {
      collection: classes[0]?.class ?? "",
      aggregations: [{ property: "bytes", int: { count: true } }],
    };
    return Number(
      (await weaviate.call(aggregate, request, 5_000)).single_result.aggregations.aggregations[0]?.int.count,
    );
  };
  await until("west has a copy", 90_000, async () => (await countOnStandby()) === 1_000 || undefined);

  const lags: number[] = [];
  for (const seed of seedsOf(1_000, 40)) {
    await east.post("documents", documentOf(seed));
    const acknowledgedAt = performance.now();
    while ((await countOnStandby()) <= seed) await delay(2);
    lags.push(performance.now() - acknowledgedAt);
  }
  lags.sort((left, right) => left - right);
  t.diagnostic(
    `lag until the standby's Weaviate has a write: median ${lags[20]?.toFixed(0)} ms, maximum ${lags[39]?.toFixed(0)} ms`,
  );
  assert.equal((await west.send("POST", "documents", documentOf(1))).status, 421);
  await regions.west.untilOffloaded("node-1");
  await untilRedundant(west, 1);

  await regions.east.running.kill("node-1");
  await until("west is promoted", 180_000, () => west.post("documents", documentOf(2_000)));
  assert.equal((await west.post("documents/delete", { filter: { seed: { $lt: 10 } } }))["deleted"], 10);
  await assertFound(west, [...seedsOf(10, 1_030), 2_000]);
});
