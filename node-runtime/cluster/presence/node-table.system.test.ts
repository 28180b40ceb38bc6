import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../testing/etcd-members.ts";
import { startTestCluster } from "../testing/in-process-cluster.ts";

test("on etcd, a graceful stop is not a failure, but an expired lease is", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const watcher = cluster.node("node-1");
  await until(() => watcher.stats().size === 3);
  await cluster.nodes.get("node-3")?.close();
  await until(() => watcher.stats().size === 2);
  assert.equal(watcher.stats().nodeFailures, 0);
  const store = cluster.nodes.get("node-1")?.store;
  assert.ok(store !== undefined);
  const presence = await store.get("cluster/nodes/node-2");
  assert.equal(typeof presence?.lease, "string");
  await store.revokeLease(presence?.lease ?? "");
  await until(() => watcher.stats().nodeFailures === 1);
  await until(() => cluster.node("node-2").stats().size === 2);
  assert.equal(cluster.node("node-2").stats().nodeFailures, 0, "of itself it says nothing");
});
