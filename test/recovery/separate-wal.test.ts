/** Last-resort recovery of a member whose WAL is on a separate disk (`storage.wal_dir`). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { nodeCommand, nodeEnvironment, RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

test("a member with a separate WAL becomes a single-member cluster with all acknowledged writes", async (t) => {
  const running = await RunningCluster.create(t, 3);
  for (const { id, write, dataDirectory } of running.cluster.members) {
    await write({ storage: { data_dir: dataDirectory, wal_dir: `${dataDirectory}-log` } });
    running.launch(id);
  }
  await running.ready();
  // With two members left, both are part of every majority.
  await running.kill("node-3");
  await until("the two accept writes", 90_000, () => running.put("node-2", "probe", true));
  for (let count = 0; count < 30; count += 1) await running.put("node-2", `key-${count}`, count);
  await Promise.all(["node-1", "node-2"].map((id) => running.kill(id)));

  const { file, directory } = running.setup("node-1");
  const command = ["recover", "force-single", "--config", file, "--yes", "--no-start"];
  const output = await run(nodeCommand, command, { env: nodeEnvironment(), cwd: directory });
  t.diagnostic(output.trim());
  running.launch("node-1");
  await running.ready(["node-1"]);
  const { entries } = await running.expectOk("node-1", "/api/v1/kv?prefix=key-&limit=100");
  assert.equal((entries as unknown[]).length, 30);
});
