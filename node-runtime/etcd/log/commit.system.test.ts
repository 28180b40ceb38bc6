/** Tests that a member keeps its last acknowledged writes if it continues alone after a host failure. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../store/etcd/client.ts";
import { TestCluster } from "../../store/etcd/testing/etcd-cluster.ts";
import { commitWholeLog } from "./commit.ts";

test("a cluster bootstrapped from a member's WAL has every acknowledged write, including the last before a crash", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-commit-"));
  t.after(() => rm(directory, { recursive: true }));
  const cluster = await TestCluster.start({ members: 3, durable: true });
  t.after(() => cluster.stop());
  const { followers, leader } = await cluster.roles();
  const [survivor] = followers;
  assert.ok(survivor !== undefined);
  const client = new EtcdClient({ endpoints: [leader.clientUrl], timeoutMilliseconds: 5_000 });
  t.after(() => {
    client.close();
  });
  // Without the third member, the survivor is part of every quorum.
  await followers[1]?.kill();
  for (let count = 0; count < 30; count += 1) {
    await client.txn({ success: [{ request_put: { key: Buffer.from(`k${count}`), value: Buffer.from("1") } }] });
  }
  await Promise.all([leader.kill(), survivor.kill()]);

  assert.ok(await commitWholeLog(join(survivor.directory, "member", "wal")));
  await survivor.startAsNewCluster();
  const alone = new EtcdClient({ endpoints: [survivor.clientUrl], timeoutMilliseconds: 5_000 });
  t.after(() => {
    alone.close();
  });
  const { count } = await alone.range({ key: Buffer.from("k"), range_end: Buffer.from("l"), count_only: true });
  assert.equal(Number(count), 30);
});
