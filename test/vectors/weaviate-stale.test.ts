/** A member that has missed writes never contributes stale results. */
import assert from "node:assert/strict";
import { cp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { assertProblem } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { encodeId } from "../../node-runtime/workloads/vectors/weaviate/filters.ts";
import { until } from "../support/until.ts";
import {
  assertFound,
  batchOf,
  documentOf,
  GrapeCluster,
  listAll,
  seedsOf,
  untilFound,
  untilRedundant,
} from "./grape-cluster.ts";

interface StoredObject {
  class: string;
  id: string;
  properties: { key: string };
}

const toIds = (seeds: readonly number[]): string[] => seeds.map((seed) => `d${seed}`).sort();

for (const [members, shards] of [
  [3, 1],
  [5, 5],
] as const) {
  test(`reads are complete while one of ${members} members catches up on ${shards} shards`, async (t) => {
    const cluster = await GrapeCluster.start(t, members, { vectors: { shards: { count: shards } } });
    const { running } = cluster;
    await cluster.client("node-1").post("documents/batch", batchOf(0, 200));
    await cluster.untilPlaced("node-1", 3);
    await untilRedundant(cluster.client("node-1"), members);
    const leader = await running.leader();
    const [returning = ""] = running.others(leader);
    const client = cluster.client(leader);
    await running.stop(returning);
    await until("a write is acknowledged", 180_000, () => client.post("documents/batch", batchOf(200, 300)));
    assert.equal((await client.post("documents/delete", { filter: { seed: { $lt: 100 } } }))["deleted"], 100);

    let reads = 0;
    const expectComplete = async (id: string): Promise<void> => {
      const reader = cluster.client(id);
      const listed = await listAll(reader, { seed: { $gte: 0 } });
      assert.deepEqual(
        listed.map((each) => each.id),
        toIds(seedsOf(100, 400)),
      );
      const found = await reader.searchIds({ query: "document", top_k: 500 });
      assert.deepEqual(found.sort(), toIds(seedsOf(100, 400)));
      assert.equal((await reader.post("documents/count", { filter: { seed: { $lt: 300 } } }))["count"], 200);
      for (const seed of [reads % 100, 200 + (reads % 300)]) {
        const nearest = await reader.searchIds({ vector: documentOf(seed).vector, top_k: 5 });
        assert.deepEqual([nearest.length, nearest[0] === `d${seed}`], [5, seed >= 100]);
      }
      reads += 1;
    };
    const launched = cluster.launch(returning);
    while ((await Promise.race([launched.then(() => true), delay(100)])) === undefined) await expectComplete(leader);
    for (const id of running.others()) await expectComplete(id);
    const filter = { seed: { $gte: 200 } };
    assert.equal((await cluster.client(returning).post("documents/delete", { filter }))["deleted"], 300);
    await untilRedundant(client, members);
    await cluster.untilRepaired(leader);
    t.diagnostic(`${reads} rounds of reads`);
  });
}

test("searches fail instead of omitting documents if a majority of the replicas is put back from older copies", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  const client = cluster.client("node-1");
  const writeAndStop = async (first: number): Promise<void> => {
    await client.post("documents/batch", batchOf(first, 50));
    await cluster.untilOffloaded("node-1");
    await Promise.all(running.others().map((id) => running.stop(id)));
  };
  const directories = ["node-1", "node-2"].map((id) => join(running.setup(id).dataDirectory, "vector-store"));
  await writeAndStop(0);
  for (const directory of directories) await cp(directory, `${directory}-old`, { recursive: true });
  await cluster.launch(...running.others());
  await writeAndStop(50);
  for (const directory of directories) {
    await rm(directory, { recursive: true });
    await rename(`${directory}-old`, directory);
  }

  await cluster.launch("node-1", "node-2");
  for (const search of [{ query: "document" }, { vector: documentOf(70).vector }])
    assertProblem(await client.send("POST", "search", search), "index-unavailable");
  await cluster.launch("node-3");
  await untilFound(client, seedsOf(0, 100));
});

test("members that are ready after a restart serve reads, although no replica has caught up", async (t) => {
  const cluster = await GrapeCluster.start(t, 3);
  const { running } = cluster;
  const client = cluster.client("node-1");
  await client.post("documents/batch", batchOf(0, 100));
  await client.post("documents", { id: "lost", content: "last in the order" });
  await cluster.untilOffloaded("node-1");
  // The members keep looking for this document while node-3 is down, so their comparison lasts, as that of a large collection does.
  const weaviate = await cluster.connectWeaviate("node-1");
  const { objects } = await weaviate.rest<{ objects: StoredObject[] }>("GET", "objects?limit=200");
  const lost = objects.find(({ properties }) => properties.key === encodeId("lost")) ?? assert.fail();
  await weaviate.rest("DELETE", `objects/${lost.class}/${lost.id}?consistency_level=ALL`);
  await Promise.all(running.others().map((id) => running.stop(id)));
  await cluster.launch("node-1", "node-2");

  const ids = toIds(seedsOf(0, 100));
  await assertFound(client, seedsOf(0, 100));
  assert.deepEqual((await client.searchIds({ query: "document", top_k: 200 })).sort(), ids);
  assert.deepEqual(await client.listIds({ limit: 100 }), ids);
  assert.deepEqual(await client.listIds({ filter: { seed: { $gte: 10 } }, limit: 5 }), toIds(seedsOf(10, 5)));
  assert.equal((await client.post("documents/count", {}))["count"], 101);
  const incomplete = await client.send("GET", "documents?limit=200");
  assertProblem(incomplete, "index-unavailable", /no reachable replica has the value/);
});
