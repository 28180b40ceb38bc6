/** Members with Weaviate are replaced, added and removed while clients write and search. */
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { timed, until } from "../support/until.ts";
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

const initial = Array.from({ length: 500 }, (_, seed) => seed);

/**
 * Searches for old documents until the test ends.
 * @returns the counts so far
 */
function searchContinuously(t: TestContext, cluster: GrapeCluster, id: string) {
  const counts = { found: 0, failed: 0, wrong: 0 };
  const stop = new AbortController();
  t.after(() => {
    stop.abort();
  });
  void (async () => {
    for (let seed = 0; !stop.signal.aborted; seed = (seed + 7) % initial.length) {
      const search = { vector: documentOf(seed).vector, top_k: 1 };
      const found = await cluster
        .client(id)
        .searchIds(search)
        .catch(() => undefined);
      counts[found === undefined ? "failed" : found[0] === `d${seed}` ? "found" : "wrong"] += 1;
      await delay(100);
    }
  })();
  return counts;
}

async function remove(cluster: GrapeCluster, through: string, id: string): Promise<void> {
  await until(`${id} is removed`, 600_000, async () => {
    const request = { method: "POST", body: { node_id: id }, timeout: 30_000 };
    const { status, body } = await cluster.running.request(through, "/admin/cluster/remove-node", request);
    return status === 200 || assert.fail(JSON.stringify(body));
  });
  await cluster.running.kill(id);
}

async function add(cluster: GrapeCluster, through: string): Promise<void> {
  const { running } = cluster;
  const setup = await running.cluster.addSetup();
  const body = { node_id: setup.id, address: `127.0.0.1:${setup.ports.peer}` };
  await running.expectOk(through, "/admin/cluster/add-node", { method: "POST", body });
  await setup.write({ cluster: { peers: [], join_address: running.setup(through).url } });
  await cluster.launch(setup.id);
}

test("a member that has lost its disk gets its replicas back, and the cluster shrinks to one member", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, initial.length));
  await cluster.untilOffloaded("node-1");
  const writers = new Writers(t, () => [cluster.client("node-1")], 8, 1_500);
  const searches = searchContinuously(t, cluster, "node-1");
  await running.kill("node-2");
  await rm(running.setup("node-2").dataDirectory, { recursive: true });
  await until("a collection is created", 180_000, () =>
    cluster.client("node-1").post("collections", { name: "meanwhile" }),
  );
  await cluster.launch("node-2");
  // Its searches go to the other replicas until it has its own.
  for (const seed of initial.slice(0, 50)) {
    assert.deepEqual(await cluster.client("node-2").searchIds({ vector: documentOf(seed).vector, top_k: 1 }), [
      `d${seed}`,
    ]);
  }
  await timed(t, "the replicas are back", () => cluster.untilPlaced("node-1", 3));

  await timed(t, "two members are removed", async () => {
    await remove(cluster, "node-2", "node-3");
    await remove(cluster, "node-2", "node-1");
  });
  assert.ok(searches.found > 0 && searches.wrong === 0, JSON.stringify(searches));
  const acknowledged = await writers.stop();
  await cluster.untilPlaced("node-2", 1);
  await running.kill("node-2");
  await cluster.launch("node-2");
  await untilFound(cluster.client("node-2"), [...initial, ...acknowledged]);
  await cluster.client("node-2").post("collections", { name: "afterwards" });
  assert.equal((await cluster.repair("node-2")).state, "completed");
});

test("two members lose their disks in a row, and have all documents once they report no missing copies", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, initial.length));
  await cluster.untilOffloaded("node-1");
  const writers = new Writers(t, () => [cluster.client("node-1")], 2, 1_500);
  for (const id of ["node-2", "node-3"]) {
    await running.kill(id);
    await rm(running.setup(id).dataDirectory, { recursive: true });
    await cluster.launch(id);
    await timed(t, `${id} has its copies`, () => untilRedundant(cluster.client(id), 3));
  }
  await running.kill("node-1");
  const acknowledged = await writers.stop();
  await untilRedundant(cluster.client("node-2"), 2);
  for (const id of ["node-2", "node-3"]) await untilFound(cluster.client(id), [...initial, ...acknowledged]);
});

test("a write does not wait for a Raft leader of Weaviate that has died", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  await cluster.client("node-1").post("documents/batch", batchOf(0, 10));
  await untilRedundant(cluster.client("node-1"), 3);
  const weaviate = await cluster.connectWeaviate("node-1");
  const { statistics } = await weaviate.rest<{ statistics: [{ leaderId: string }] }>("GET", "cluster/statistics");
  const lost = statistics[0].leaderId.replace(/-\w+$/, "");
  const [kept = ""] = running.others(lost);
  // An election in etcd would delay the write until Weaviate has its new leader.
  await running.expectOk(kept, "/api/v1/cluster/transfer-leadership", { method: "POST", body: { target_node: kept } });
  await cluster.client(kept).post("documents", documentOf(10));
  process.kill(await cluster.weaviatePid(lost), "SIGKILL");
  await running.kill(lost);
  const write = { method: "POST", body: documentOf(11), timeout: 20_000 };
  await timed(t, "the write", () => running.expectOk(kept, "/api/v1/documents", write));
});

for (const replicas of [1, 3]) {
  test(`shards with ${replicas} replicas spread to a new member, and move off a removed one`, async (t) => {
    const cluster = await GrapeCluster.start(t, 3, { vectors: { shards: { count: 4 }, replication_factor: replicas } });
    const { running } = cluster;
    await cluster.client("node-2").post("documents/batch", batchOf(0, initial.length));
    await cluster.untilOffloaded("node-2");
    const writers = new Writers(t, () => [cluster.client("node-2"), cluster.client("node-3")], 8, 1_500);
    const searches = searchContinuously(t, cluster, "node-3");
    await add(cluster, "node-2");
    const body = { strategy: "even_distribution" };
    assert.equal(
      (await running.expectOk("node-2", "/admin/cluster/rebalance", { method: "POST", body }))["state"],
      "rebalancing",
    );
    assert.equal((await running.expectOk("node-2", "/admin/cluster/migration-status"))["state"], "running");
    const { shard_distribution: distribution } = await timed(t, "rebalancing", () =>
      cluster.untilPlaced("node-2", replicas),
    );
    assert.deepEqual(
      Object.values(distribution).map(({ shards }) => shards),
      [replicas, replicas, replicas, replicas],
    );
    assert.equal((await running.expectOk("node-4", "/admin/cluster/rebalance-status"))["state"], "balanced");

    await timed(t, "draining", () => remove(cluster, "node-2", "node-1"));
    await cluster.untilPlaced("node-2", replicas);
    const acknowledged = await writers.stop();
    t.diagnostic(`searches: ${JSON.stringify(searches)}`);
    assert.equal(searches.wrong, 0);
    await cluster.untilOffloaded("node-2");
    await untilFound(cluster.client("node-4"), [...initial, ...acknowledged]);
    assert.equal((await cluster.repair("node-4")).state, "completed");
    if (replicas > 1) return;

    await running.kill("node-4");
    await running.leader(["node-2", "node-3"]);
    await until("the removal is refused", 90_000, async () => {
      const { detail } = await running.expectError("node-2", "/admin/cluster/remove-node", {
        method: "POST",
        body: { node_id: "node-4" },
      });
      return detail.includes("no other replica") || assert.fail(detail);
    });
    // A search that cannot reach a shard must not return the results of the others.
    await delay(10_000);
    assert.equal((await cluster.client("node-2").send("POST", "search", { vector: documentOf(1).vector })).status, 503);
  });
}

test("documents that are written during a copy are found on the new replica", async (t) => {
  const cluster = await GrapeCluster.start(t, 3, { vectors: { shards: { count: 4 } } });
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 100));
  await cluster.untilPlaced("node-1", 3);
  const leader = await cluster.running.leader();
  await add(cluster, "node-1");
  // Weaviate closes the graph's log first, and flushes the objects afterwards. Constant writes fall between the two.
  const writers = new Writers(t, () => [client], 4, 0);
  assert.equal((await cluster.untilPlaced("node-1", 3)).shard_distribution["node-4"]?.shards, 3);
  const acknowledged = await writers.stop();
  await cluster.untilRepaired("node-1", acknowledged.length);
  t.diagnostic(JSON.stringify(cluster.running.records(leader).filter(({ repaired }) => repaired !== undefined)));
  await assertFound(cluster.client("node-4"), [...seedsOf(0, 100), ...acknowledged]);
});

test("a gateway writes and searches through the members' Weaviate", async (t) => {
  const cluster = await GrapeCluster.create(t, 3);
  const { running } = cluster;
  const gateway = await running.cluster.addSetup();
  await gateway.write({ node: { role: "gateway" } });
  await cluster.launch(...running.others());
  const client = cluster.client(gateway.id);
  await client.post("documents/batch", batchOf(0, 100));
  await cluster.untilOffloaded("node-1");
  await running.kill("node-1");
  await untilFound(client, seedsOf(0, 100));
  await assert.rejects(cluster.weaviatePid(gateway.id), { code: "ENOENT" });
});
