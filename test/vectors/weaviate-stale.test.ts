/** A member that has missed writes never contributes stale results. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../support/until.ts";
import { batchOf, documentOf, GrapeCluster, listAll, seedsOf, untilRedundant } from "./grape-cluster.ts";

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
