/** A shard loses all of its replicas. */
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { test } from "node:test";
import { runProcess } from "../backups/restore-support.ts";
import { timed, until } from "../support/until.ts";
import {
  assertFound,
  batchOf,
  documentOf,
  GrapeCluster,
  seedsOf,
  untilFound,
  untilRedundant,
} from "./grape-cluster.ts";

async function destroyDisks({ running }: GrapeCluster, ...ids: string[]): Promise<void> {
  for (const id of ids) await running.kill(id);
  for (const id of ids) await rm(running.setup(id).dataDirectory, { recursive: true });
}

async function recoverQuorum(cluster: GrapeCluster): Promise<void> {
  const { running } = cluster;
  await running.kill("node-1");
  await destroyDisks(cluster, "node-2", "node-3");
  const command = ["recover", "force-single", "--no-start", "--yes", "--config", running.setup("node-1").file];
  assert.match((await runProcess(...command)).errors, /node-1 has only a part of the data/);
  const accepted = await runProcess(...command, "--accept-partial-data");
  assert.equal(accepted.code, 0, accepted.errors);
  await cluster.launch("node-1");
  await cluster.launch("node-2", "node-3");
}

async function replaceDisk(cluster: GrapeCluster): Promise<void> {
  await destroyDisks(cluster, "node-3");
  await cluster.launch("node-3");
}

for (const [cause, replicas, loseShard] of [
  ["a quorum recovery", 2, recoverQuorum],
  ["the loss of a disk", 1, replaceDisk],
] as const) {
  test(`after ${cause}, writes continue, and the lost documents are reported until they are replaced`, async (t) => {
    const cluster = await GrapeCluster.start(t, 3, { vectors: { shards: { count: 3 }, replication_factor: replicas } });
    const client = cluster.client("node-1");
    const assertHealth = async (expected: RegExp) => {
      const { status, reason } = await cluster.running.expectOk("node-1", "/api/v1/cluster/health");
      assert.match(`${String(status)}: ${String(reason)}`, expected);
      return true;
    };
    await client.post("documents/batch", batchOf(0, 100));
    await cluster.untilOffloaded("node-1");
    await cluster.untilPlaced("node-1", replicas);
    await untilRedundant(client, 3);

    await loseShard(cluster);
    await timed(t, "the shards are placed", () => cluster.untilPlaced("node-1", replicas));
    await until("no member blocks an update", 180_000, async () => {
      const report = JSON.stringify((await client.send("GET", "cluster/members")).body);
      assert.equal(report.match(/"missing_copies":0,"accepts_writes":true/g)?.length, 3, report);
      return true;
    });
    await client.post("documents/batch", batchOf(100, 100));
    await assertHealth(/^degraded: .*documents are lost/);
    assert.match(JSON.stringify(await cluster.repair("node-1")), /no reachable replica has these documents/);
    const lost: number[] = [];
    for (const seed of seedsOf(0, 100)) {
      const { status } = await client.send("GET", `documents/d${seed}`);
      if (status >= 500) lost.push(seed);
      else assert.equal(status, 200);
    }
    const [deleted, ...rewritten] = lost;
    assert.ok(rewritten.length > 0 && lost.length < 70, `${lost.length} documents are lost`);

    const search = await client.send("POST", "search", { vector: documentOf(100).vector });
    assert.equal(search.status, 503);
    assert.match(JSON.stringify(search.body), /has lost a shard/);
    if (loseShard === recoverQuorum) {
      const accept = { method: "POST", body: { accept_partial_data: true } };
      await cluster.running.expectOk("node-2", "/admin/cluster/repair", accept);
      await untilFound(client, seedsOf(100, 100));
      await assertHealth(/^degraded: .*documents are lost/);
    }

    assert.ok((await client.send("DELETE", `documents/d${deleted}`)).status < 300);
    for (const seed of rewritten) await client.post("documents/batch", batchOf(seed, 1));
    assert.equal((await cluster.repair("node-1")).state, "completed");
    await until("the cluster is healthy", 180_000, () => assertHealth(/^healthy/));
    await assertFound(
      cluster.client("node-2"),
      seedsOf(0, 200).filter((seed) => seed !== deleted),
    );
  });
}
