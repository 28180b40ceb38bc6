/** Three members with much data: an index that takes long to load, and more vectors than memory. */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { seededVector } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import {
  assertFound,
  batchOf,
  documentOf,
  GrapeCluster,
  seedsOf,
  untilFound,
  untilRedundant,
  Writers,
} from "./grape-cluster.ts";

const ids = ["node-1", "node-2", "node-3"];

test("a Weaviate that loads for minutes after a crash is not restarted, and the other members keep serving", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, 300));
  await cluster.untilOffloaded("node-1");
  await running.kill("node-3");
  // A named pipe in place of a shard's file blocks the loading for as long as the test wants, like a large index.
  const [file = ""] = globSync(`${await cluster.weaviateDirectory("node-3")}/*/*/proplengths`);
  const content = await readFile(file);
  await rm(file);
  await run("mkfifo", [file]);
  running.launch("node-3");
  await until("the health check reports the loading", 180_000, async () => {
    assert.match(JSON.stringify((await running.request("node-3", "/api/v1/health/detailed")).body), /is loading its/);
    return true;
  });
  const pid = await cluster.weaviatePid("node-3");
  const writers = new Writers(t, () => ids.map((id) => cluster.client(id)), 2, 1_000);
  for (let round = 0; round < 15; round += 1) {
    await delay(10_000);
    assert.equal((await running.request("node-3", "/api/v1/health")).status, 200);
    await writers.untilWritten(2);
    for (const id of ["node-1", "node-2"]) await untilFound(cluster.client(id), [round]);
    const { status, body } = await cluster.client("node-3").send("POST", "search", { query: "document" });
    assert.deepEqual([status, body["code"]], [503, "not-ready"]);
  }
  await writeFile(`${file}.original`, content);
  await writeFile(file, content);
  await rename(`${file}.original`, file);
  await running.ready(["node-3"]);
  await cluster.untilPlaced("node-3", 3);
  const acknowledged = await writers.stop();
  await cluster.untilRepaired("node-3");
  await assertFound(cluster.client("node-3"), [...seedsOf(0, 300), ...acknowledged]);
  assert.equal(await cluster.weaviatePid("node-3"), pid);
});

test("vectors beyond the memory limit get 507 on every member, also after a restart", async (t) => {
  const dimension = 16_384;
  const cluster = await GrapeCluster.start(t, 3, {
    vectors: { dimension, index: { hnsw: { m: 4, ef_construction: 16 } } },
    resources: { requests: { memory: "256Mi" }, limits: { memory: "512Mi" } },
    storage: { database: { memory_limit: "64Mi" } },
  });
  const write = (id: string, first: number) =>
    cluster.client(id).send("POST", "documents/batch", {
      documents: seedsOf(first, 50).map((seed) => ({ id: `d${seed}`, vector: seededVector(seed, dimension) })),
    });
  // The graphs get 7.5% of the limit, which is about 600 vectors of this dimension.
  let written = 0;
  while (written < 1_000 && (await write(ids[written % 3] ?? "", written)).status === 200) written += 50;
  assert.ok(written >= 500 && written <= 700, `${written} documents`);
  const assertFull = async () => {
    for (const id of ids) {
      const { status, body } = await write(id, written);
      assert.deepEqual([status, body["reason"]], [507, "memory"], id);
      assert.equal((await cluster.client(id).search({ vector: seededVector(0, dimension) })).length, 10);
    }
  };
  await assertFull();
  await Promise.all(ids.map((id) => cluster.running.stop(id)));
  await cluster.launch(...ids);
  await assertFull();
});

test("writes continue beyond etcd's backlog while a member stays down, and that member catches up", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { consensus: { quota: "64Mi" }, vectors: { compression: false } });
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 1));
  await cluster.untilOffloaded("node-1");
  await cluster.running.stop("node-3");
  // The backlog is limited to 8 MiB.
  for (const seed of seedsOf(1, 40))
    await client.post("documents/batch", { documents: [{ ...documentOf(seed), content: " ".repeat(500_000) }] });
  await cluster.launch("node-3");
  await untilRedundant(client, 3);
  await cluster.untilOffloaded("node-1");
  await Promise.all(["node-1", "node-2"].map((id) => cluster.running.stop(id)));
  const { body } = await cluster.client("node-3").send("GET", "documents?consistency=one");
  assert.equal((body["documents"] as unknown[] | undefined)?.length, 41, String(body["detail"]));
});
