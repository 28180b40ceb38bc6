/** Three members with Weaviate: crashes, a stale replica, a power failure, and the ports. */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { cp, mkdir, readFile, rename, rm, statfs, truncate } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import * as methods from "../../node-runtime/workloads/vectors/weaviate/generated/methods.ts";
import { runProcess } from "../backups/restore-support.ts";
import { run } from "../support/command.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { timed, until } from "../support/until.ts";
import {
  assertFound,
  batchOf,
  documentOf,
  GrapeCluster,
  listAll,
  seedsOf,
  untilFound,
  untilRedundant,
  Writers,
} from "./grape-cluster.ts";

const ids = ["node-1", "node-2", "node-3"];

test("every acknowledged document is found by its own vector after 20 kills in the middle of batches", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  const writers = new Writers(t, () => ids.map((id) => cluster.client(id)), 8, 600);
  for (let kill = 0; kill < 20; kill += 1) {
    await writers.untilWritten(50);
    const id = ids[kill % 3] ?? "";
    if (kill % 4 === 1) {
      process.kill(await cluster.weaviatePid(id), "SIGKILL");
      await writers.untilWritten(20);
      await cluster.untilPlaced(id, 3);
      continue;
    }
    const victims = kill % 4 === 3 ? ids : [kill % 4 === 0 ? await running.leader() : id];
    await Promise.all(victims.map((victim) => running.kill(victim)));
    if (victims.length === 1) await timed(t, `writes resume without ${victims.join()}`, () => writers.untilWritten(40));
    await cluster.launch(...victims);
  }
  const acknowledged = await writers.stop();
  await cluster.untilOffloaded("node-1");
  await timed(t, "the automatic repair", () => cluster.untilRepaired("node-1", acknowledged.length));
  t.diagnostic(`${acknowledged.length} documents acknowledged`);
  t.diagnostic(`classes: ${(await cluster.readEtcd("node-1", "vectors/weaviate/classes/")).join()}`);
  for (const id of ids) await untilFound(cluster.client(id), acknowledged);
});

test("a vector that a crash has left without links in the graph is repaired automatically", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 299));
  // Weaviate flushes the graph's log of one write during the next.
  for (const seed of [299, 300]) await client.post("documents", documentOf(seed));
  await cluster.untilOffloaded("node-1");
  await cluster.running.kill("node-1");
  // Cuts the graph's log after the record that adds vector 299: its number (8 bytes), and its level (2 bytes).
  const [log = ""] = globSync(`${await cluster.weaviateDirectory("node-1")}/*/*/main.hnsw.commitlog.d/*`);
  const at = (await readFile(log)).indexOf(Buffer.from(BigUint64Array.of(299n).buffer));
  assert.ok(at > 0);
  await truncate(log, at + 10);
  const node = cluster.running.launch("node-1");
  const search = () => client.searchIds({ vector: documentOf(299).vector, top_k: 1 });
  assert.deepEqual(await until("the first search succeeds", 180_000, search), ["d299"]);
  const { checked, repaired } = await node.logged("repaired Weaviate's indexes after a crash");
  // The spot check has repaired both vectors.
  assert.deepEqual([checked, repaired], [301, 0]);
  await assertFound(client, seedsOf(0, 301));
});

test("after a crash of all members, searches resume before the repair ends, and health shows it", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  const client = cluster.client("node-1");
  for (const first of [0, 2_000, 4_000]) await client.post("documents/batch", batchOf(first, 2_000));
  await cluster.untilOffloaded("node-1");
  await client.post("documents/batch", batchOf(6_000, 100));
  await client.post("documents/delete", { ids: ["d0"] });
  await Promise.all(ids.map((id) => running.kill(id)));
  await cluster.launch(...ids);

  const expectDegraded = async (): Promise<void> => {
    for (const path of ["/health", "/api/v1/health/detailed", "/api/v1/cluster/health"]) {
      const health = await running.expectOk("node-2", path);
      assert.equal(health["status"], "degraded", path);
      assert.match(JSON.stringify(health), /Weaviate has crashed on node-\d/, path);
    }
  };
  await expectDegraded();
  const search = (seed: number) => client.searchIds({ vector: documentOf(seed).vector, top_k: 1 });
  assert.deepEqual(await until("the first search succeeds", 180_000, () => search(6_099)), ["d6099"]);
  await expectDegraded();
  await until("the repair reports its progress", 180_000, async () => {
    const status = await running.expectOk("node-2", "/admin/cluster/repair-status");
    return /has checked \d+ of \d+ documents/.test(JSON.stringify(status["automatic_repair"])) || undefined;
  });
  await assertFound(client, seedsOf(5_900, 200));
  assert.notDeepEqual(await search(0), ["d0"]);
  assert.equal((await client.post("documents/count", { filter: { seed: { $gte: 0 } } }))["count"], 6_099);

  await cluster.untilRepaired("node-2", 6_100);
  const { activity } = await running.expectOk("node-2", "/api/v1/health/detailed");
  assert.match(JSON.stringify(activity), /"engine_version":"1\.39\.\d+"/);
  assert.equal((await running.expectOk("node-2", "/health"))["status"], "healthy");
  assert.equal((await running.expectOk("node-2", "/admin/cluster/repair-status"))["automatic_repair"], undefined);
});

test("the only vector of a graph is still found after Weaviate has compacted its log", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents", documentOf(1));
  const restart = async () => {
    await cluster.running.stop("node-1");
    await cluster.launch("node-1");
  };
  await restart();
  const cwd = await cluster.weaviateDirectory("node-1");
  await until("the log is compacted", 360_000, () => Promise.resolve(globSync("*/*/main.*/*.snapshot", { cwd })[0]));
  await restart();
  assert.deepEqual(await client.searchIds({ vector: documentOf(1).vector }), ["d1"]);

  await client.post("documents/batch", batchOf(2, 200));
  await assertFound(client, seedsOf(1, 201));
});

test("a crash in the middle of an insert does not split the graph", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 300));
  await client.post("documents", documentOf(300));
  await cluster.untilOffloaded("node-1");
  await cluster.running.kill("node-1");
  // Cuts the graph's log where a vector has its links on level 1, but none on level 0. Such a record has type 3.
  const [log = ""] = globSync(`${await cluster.weaviateDirectory("node-1")}/*/*/main.hnsw.commitlog.d/*`);
  const content = await readFile(log);
  const findLinks = (id: number, level: number) =>
    content.indexOf(Buffer.of(3, id & 255, id >> 8, 0, 0, 0, 0, 0, 0, level, 0));
  const torn = seedsOf(20, 280).findLast((id) => findLinks(id, 1) > 0) ?? assert.fail("no vector is on level 1");
  await truncate(log, findLinks(torn, 0));
  await cluster.running.launch("node-1").logged("repaired Weaviate's indexes after a crash");
  await cluster.running.ready();
  await client.post("documents/batch", batchOf(301, 2_000));
  await assertFound(client, seedsOf(0, 2_301));
});

test("a member that was down or frozen catches up, and deleted documents stay deleted", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  const first = cluster.client("node-1");
  const third = cluster.client("node-3");
  await first.post("documents/batch", batchOf(0, 300));
  for (let round = 0; round < 20; round += 1) {
    await first.post("documents", { id: "latest", content: `marker ${round}` });
    assert.deepEqual(await third.searchIds({ query: `marker` }), ["latest"]);
    assert.deepEqual(await third.searchIds({ query: `${round}`, filter: { seed: { $exists: false } } }), ["latest"]);
  }
  await cluster.untilOffloaded("node-1");

  await running.kill("node-3");
  await until(
    "a leader",
    90_000,
    async () => (await first.send("DELETE", "documents/latest")).status < 500 || undefined,
  );
  assert.equal((await first.post("documents/delete", { filter: { seed: { $lt: 100 } } }))["deleted"], 100);
  await first.post("documents/batch", batchOf(0, 50));
  // etcd keeps the documents that one replica lacks, and the other members report no missing copies.
  await delay(5_000);
  assert.equal(
    (await cluster.readEtcd("node-1", "vectors/documents/")).filter((value) => value.startsWith("{")).length,
    50,
  );
  await untilRedundant(first, 2);
  await cluster.launch("node-3");
  // A read by ID is never stale.
  assert.equal((await third.send("GET", "documents/d70")).status, 404);
  assert.equal((await third.send("GET", "documents/d7")).status, 200);
  const expected = seedsOf(0, 50)
    .map((seed) => `d${seed}`)
    .sort();
  const search = { query: "document", filter: { seed: { $lt: 100 } }, top_k: 200 };
  // Until it has caught up, its searches go to the other replicas.
  assert.deepEqual(await third.searchIds({ ...search, filter: { seed: { $gte: 50, $lt: 100 } } }), []);
  for (const id of ids) {
    assert.deepEqual((await cluster.client(id).searchIds({ ...search, consistency: "all" })).sort(), expected);
    assert.equal((await cluster.client(id).send("GET", "collections/default")).body["documents"], 250);
  }
  await cluster.untilRepaired("node-3");
  assert.deepEqual(await cluster.repair("node-3"), {
    node_id: "node-3",
    state: "completed",
    checked: 250,
    repaired: 0,
  });

  const frozen = await cluster.weaviatePid("node-2");
  process.kill(frozen, "SIGSTOP");
  await timed(t, "a write while a replica is frozen", () => first.post("documents/batch", batchOf(1_000, 10)));
  await untilFound(cluster.client("node-2"), seedsOf(1_000, 10));
  // Gossip forgets a member after 30 seconds.
  await delay(45_000);
  process.kill(frozen, "SIGCONT");
  await cluster.untilPlaced("node-2", 3);
  await untilFound(cluster.client("node-2"), seedsOf(1_000, 10));

  await Promise.all([running.kill("node-1"), running.kill("node-2")]);
  await delay(10_000);
  const nearest = { vector: documentOf(7).vector, top_k: 1 };
  assert.ok((await third.send("POST", "search", nearest)).status >= 503);
  assert.deepEqual(await third.searchIds({ ...nearest, consistency: "one" }), ["d7"]);

  await running.stop("node-3");
  const recovery = await runProcess(
    "recover",
    "force-single",
    "--config",
    running.setup("node-3").file,
    "--no-start",
    "--yes",
  );
  assert.equal(recovery.code, 0, recovery.errors);
  await cluster.launch("node-3");
  await cluster.untilPlaced("node-3", 1);
  await untilRedundant(third, 1);
  await third.post("documents/batch", batchOf(2_000, 10));
  await untilFound(third, [...seedsOf(0, 50), ...seedsOf(100, 200), ...seedsOf(2_000, 10)]);
});

test("acknowledged writes survive a power failure that discards what Weaviate has not synced", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { vectors: { weaviate: { offload_after: "10m" } } });
  const { running } = cluster;
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 100));
  const directories = await Promise.all(ids.map((id) => cluster.weaviateDirectory(id)));
  await timed(t, "graceful stop", () => Promise.all(ids.map((id) => running.stop(id))));
  for (const directory of directories) await cp(directory, `${directory}.synced`, { recursive: true });
  await cluster.launch(...ids);
  assert.doesNotMatch((await cluster.readEtcd("node-1", "vectors/weaviate/instances/")).join(), /unrepairedCrashes/);
  await client.post("documents/batch", batchOf(100, 100));
  await client.post("documents/delete", { ids: ["d0"] });
  await Promise.all(ids.map((id) => running.kill(id)));
  for (const directory of directories) {
    await rm(directory, { recursive: true });
    await rename(`${directory}.synced`, directory);
  }
  await cluster.launch(...ids);
  assert.equal((await listAll(client)).length, 199);
  assert.equal((await client.post("documents/count", { filter: { seed: { $lt: 150 } } }))["count"], 149);
  await untilFound(client, seedsOf(1, 199));
  assert.notDeepEqual(await client.searchIds({ vector: documentOf(0).vector, top_k: 1 }), ["d0"]);
});

test("only the documented ports are open, none serves documents without the password, and lost documents are reported", async (t) => {
  const cluster = await GrapeCluster.start(t, 1);
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 3));
  await cluster.untilOffloaded("node-1");
  const pid = await cluster.weaviatePid("node-1");
  const owner = await cluster.connectWeaviate("node-1");
  const stranger = await cluster.connectWeaviate("node-1", "wrong");
  const { host, port } = owner;
  const sockets = (await run("ss", ["-Hltunp"])).split("\n").filter((line) => line.includes(`pid=${pid},`));
  assert.deepEqual(
    sockets
      .map((line) =>
        line
          .split(/\s+/)
          .filter((_, at) => at === 0 || at === 4)
          .join(" "),
      )
      .sort(),
    [
      `tcp ${host}:${port}`,
      `tcp *:${port + 1}`,
      `tcp ${host}:${port + 2}`,
      `udp ${host}:${port + 2}`,
      `tcp *:${port + 3}`,
      `tcp ${host}:8300`,
      `tcp ${host}:8301`,
    ].sort(),
  );
  const [secret = ""] = await cluster.readEtcd("node-1", "vectors/weaviate/secret");
  const { objects } = await owner.rest<{ objects: { class: string; id: string }[] }>("GET", "objects");
  const [{ class: collection, id } = { class: "", id: "" }] = objects;
  assert.equal((await fetch(`http://${host}:${port}/v1/objects`)).status, 401);
  assert.equal((await fetch(`http://${host}:${port + 3}/indices/${collection}/shards/x/objects/${id}`)).status, 401);
  for (const route of ["join", "remove"])
    assert.equal((await fetch(`http://${host}:${port + 3}/v1/cluster/${route}`, { method: "POST" })).status, 401);
  await assert.rejects(stranger.call(methods.search, { collection, uses_127_api: true }, 5_000), /auth/i);
  assert.ok(!(await readFile(`/proc/${pid}/cmdline`, "utf8")).includes(secret));

  await owner.rest("DELETE", `objects/${collection}/${id}`);
  const statuses = await Promise.all(
    [0, 1, 2].map(async (seed) => (await client.send("GET", `documents/d${seed}`)).status),
  );
  assert.deepEqual(
    statuses.toSorted((left, right) => left - right),
    [200, 200, 503],
  );
  assert.match(
    (await cluster.repair("node-1")).error ?? "",
    /no reachable replica has these documents: 1 in collection default \("d\d"\)/,
  );
  await client.post("documents/batch", batchOf(0, 3));
  assert.equal((await cluster.repair("node-1")).state, "completed");
});

test(
  "a full disk on one member rejects writes on all, until space is freed",
  { skip: process.getuid?.() !== 0 },
  async (t) => {
    const cluster = await GrapeCluster.create(t, 3);
    const { dataDirectory } = cluster.running.setup("node-3");
    await mkdir(dataDirectory);
    await mountDisk(dataDirectory, "2g");
    cluster.running.atEnd(() => unmountDisk(dataDirectory));
    await cluster.launch(...ids);
    const client = cluster.client("node-1");
    const filler = join(dataDirectory, "filler");
    for (const round of [0, 1]) {
      await until("writes work", 180_000, () => client.post("documents/batch", batchOf(10 * round, 10)));
      const { bavail, blocks, bsize } = await statfs(dataDirectory);
      await run("fallocate", ["--length", `${Math.round(bavail - 0.09 * blocks) * bsize}`, filler]);
      await until("writes are rejected", 180_000, async () => {
        const { status, body } = await client.send("POST", "documents", documentOf(100));
        return (status === 507 && body["reason"] === "disk") || undefined;
      });
      await assertFound(cluster.client("node-3"), seedsOf(10 * round, 10));
      assert.equal((await client.send("DELETE", `documents/d${10 * round}`)).status, 200);
      await rm(filler);
    }
  },
);
