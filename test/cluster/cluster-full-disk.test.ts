import assert from "node:assert/strict";
import { mkdir, rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";

/** Fits the two initial 64 MB segments of etcd's WAL, plus its database. */
const diskSize = "200m";

test("a member with a full disk reports it and recovers once there is space, while the others keep serving", async (t) => {
  const nodes = await RunningCluster.create(t, 3);
  const { dataDirectory } = nodes.setup("node-3");
  await mkdir(dataDirectory);
  await mountDisk(dataDirectory, diskSize);
  nodes.atEnd(() => unmountDisk(dataDirectory));
  for (const id of nodes.others()) nodes.launch(id);
  await nodes.ready();
  // A failing leader would lose in-flight requests, so fill a follower's disk.
  if ((await nodes.leader()) === "node-3") await moveLeadership(nodes);
  await nodes.put("node-1", "probe", "as it was");
  const before = await nodes.snapshot(["node-1", "node-2"]);

  const { bavail, bsize } = await statfs(dataDirectory);
  const filling = join(dataDirectory, "filling");
  // Leave less space than the database will grow by.
  await writeFile(filling, Buffer.alloc(bavail * bsize - 2_000_000));
  const full = nodes.readiness("node-3", ({ reasons }) => /etcd-disk-full/.test(reasons.join("\n")));
  let noticed = false as boolean;
  let written = 0;
  void full.finally(() => {
    noticed = true;
  });
  const value = "x".repeat(200_000);
  while (!noticed) {
    await nodes.put("node-1", `filling/${written % 50}`, value);
    written += 1;
  }
  const { status, reasons } = await full;
  assert.equal(status, 503);
  assert.match(reasons.join("\n"), /etcd-disk-full: the disk of .* is full\. Free some disk space: etcd restarts/);
  t.diagnostic(`${written} writes were acknowledged meanwhile`);

  const refused = await nodes.expectError("node-3", "/api/v1/kv/a", { method: "PUT", body: 1 });
  assert.deepEqual(
    { code: refused.code, outcome: refused.outcome },
    { code: "store-unavailable", outcome: "not-applied" },
  );
  await nodes.put("node-2", "meanwhile", 1);
  assert.deepEqual(await nodes.snapshot(["node-1", "node-2"]), before);

  await rm(filling);
  await nodes.ready();
  assert.equal((await nodes.expectOk("node-3", "/api/v1/kv/meanwhile"))["value"], 1);
  await nodes.put("node-3", "after", 1);
  assert.deepEqual(await nodes.snapshot(["node-1", "node-2"]), before);
});

/** Transfers leadership to node-1, retrying until it is eligible. */
async function moveLeadership(nodes: RunningCluster): Promise<void> {
  const request = { method: "POST", body: { target_node: "node-1" } };
  await until("node-1 leads", 90_000, async () => {
    const { status } = await nodes.request("node-1", "/api/v1/cluster/transfer-leadership", request);
    return status === 200 ? true : undefined;
  });
}
