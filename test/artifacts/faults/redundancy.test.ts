/** What the cluster reports and permits while a member lacks its blocks. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { runProcess } from "../../backups/restore-support.ts";
import { until } from "../../support/until.ts";
import { Client, findBlock, startMembers } from "../support.ts";

test("three members", async (t) => {
  const cluster = await startMembers(t, 3, {
    artifacts: { repair: { enabled: false }, failure_detection: { interval: "1s" } },
  });
  const client = new Client(cluster.setup("node-1"));
  const run = (id: string, ...words: string[]) => runProcess(...words, "--config", cluster.setup(id).file);
  const fileOf = (id: string, block: Buffer) =>
    until(`${id} has the block`, 90_000, () => findBlock(join(cluster.setup(id).dataDirectory, "artifacts"), block));
  const untilHealth = (expected: RegExp) =>
    until(`the health is ${expected}`, 180_000, async () => {
      const { status, reason } = await cluster.expectOk("node-1", "/api/v1/cluster/health");
      assert.match(`${String(status)}: ${String(reason)}`, expected);
      return true;
    });
  const probe = async (id: string, query = "?copies=all") =>
    (await cluster.request(id, `/api/v1/ready${query}`)).status;
  const remove = (id: string) =>
    until(`${id} is removed`, 180_000, () =>
      client.expect(200, "POST", "/api/v1/cluster/remove-node", { node_id: id }),
    );
  const layer = randomBytes(100_000);
  await untilHealth(/^healthy/);
  await client.pushImage("kept", "v1", layer);

  await t.test("nothing stops a second member until the first has its copies", async () => {
    const folder = dirname(await fileOf("node-3", layer));
    await cluster.stop("node-3");
    await rm(folder, { recursive: true });
    // The member can neither find nor create the folder.
    await symlink(join(folder, "..", "absent", "absent"), folder);
    cluster.launch("node-3");
    await cluster.ready();
    await untilHealth(/^degraded: node-3 is missing 1 copy /);
    assert.match(
      await (await fetch(`${cluster.setup("node-3").metricsUrl}/metrics`)).text(),
      /^maif_missing_copies 1$/m,
    );
    assert.deepEqual([await probe("node-3"), await probe("node-3", ""), await probe("node-2")], [503, 200, 200]);
    for (const command of ["pre-stop --timeout 8s", "recover replace --node node-2 --force --yes", "recover"]) {
      const { code, out, errors } = await run("node-2", ...command.split(" "));
      assert.match(out + errors, /node-3 is missing 1 copy/, command);
      assert.equal(code, 1, command);
    }

    await rm(folder);
    await untilHealth(/^healthy/);
    assert.equal(await probe("node-3"), 200);
    assert.equal((await run("node-2", "pre-stop")).code, 0);
  });

  await t.test("a member that rejoins under the same ID stores blocks again", async () => {
    await cluster.kill("node-3");
    await rm(cluster.setup("node-3").dataDirectory, { recursive: true });
    await cluster.leader(cluster.others("node-3"));
    const removal = await run("node-1", "recover", "replace", "--node", "node-3", "--yes");
    assert.equal(removal.code, 0, removal.errors);
    await untilHealth(/^degraded: .*only 2 of 3 copies/);
    const second = await run("node-1", "recover", "replace", "--node", "node-2", "--force", "--yes");
    assert.match(second.errors, /copies of the data are already unavailable; not ready: node-3/);
    cluster.launch("node-3");
    await untilHealth(/^healthy/);
    assert.ok(await findBlock(join(cluster.setup("node-3").dataDirectory, "artifacts"), layer));
    assert.equal(await client.metric("replicas_wanted"), 3);
  });

  await t.test("a block that no member has degrades the health, and blocks no procedure", async () => {
    const lost = randomBytes(100_000);
    await client.pushImage("lost", "v1", lost);
    await until("the block is lost", 180_000, async () => {
      const files = await Promise.all(cluster.others().map((id) => fileOf(id, lost)));
      await Promise.all(files.map((file) => rm(file)));
      return (await client.expect(200, "POST", "/api/v1/artifacts/-/scrub")).json["missing"] === 1 || undefined;
    });
    await untilHealth(/^degraded: node-1: 1 blocks are missing/);
    assert.equal((await run("node-2", "pre-stop")).code, 0);
    await remove("node-3");
  });

  await t.test("removing members does not lower the copies that a write needs", async () => {
    await remove("node-2");
    await untilHealth(/^degraded: node-1 does not accept writes \(writes need 2 members/);
    await client.reject(503, "storage-unavailable", "PUT", "/api/v1/artifacts/alone", randomBytes(1_000));
    await client.pull("kept", "v1");
  });
});

test("quorum recovery refuses a member that has only some of the blocks", async (t) => {
  const cluster = await startMembers(t, 3, { artifacts: { replication_factor: 2 } });
  await Promise.all(cluster.others().map((id) => cluster.kill(id)));
  const recover = (...words: string[]) => runProcess("recover", ...words, "--config", cluster.setup("node-1").file);
  const refused = await recover("force-single", "--no-start", "--yes");
  assert.equal(refused.code, 1);
  assert.match(refused.errors, /node-1 has only a part of the data.*Restore a backup/);
  assert.partialDeepStrictEqual(JSON.parse((await recover("inspect", "--json")).out), {
    state: "intact",
    partial: true,
  });
  const accepted = await recover("force-single", "--no-start", "--yes", "--accept-partial-data");
  assert.equal(accepted.code, 0, accepted.errors);
});

test("quorum recovery counts the members that no config lists", async (t) => {
  const config = { consensus: { snapshot_threshold: 100 } };
  const cluster = await startMembers(t, 3, config);
  const isPartial = async (id: string) => {
    const { code, out, errors } = await runProcess("recover", "inspect", "--json", "--config", cluster.setup(id).file);
    assert.equal(code, 0, errors);
    return (JSON.parse(out) as { partial?: true }).partial === true;
  };
  const change = (route: string, body: object) =>
    until(route, 180_000, () => cluster.expectOk("node-1", `/api/v1/cluster/${route}`, { method: "POST", body }));
  assert.equal(await isPartial("node-1"), false);

  const added = await cluster.cluster.addSetup();
  await change("add-node", { node_id: added.id, address: `127.0.0.1:${added.ports.peer}` });
  await added.write({ ...config, cluster: { peers: [], join_address: cluster.setup("node-1").url } });
  cluster.launch(added.id);
  await cluster.ready();
  await until("node-1 has logged the new voter", 90_000, async () => (await isPartial("node-1")) || undefined);
  await assert.rejects(isPartial(added.id), /List them in cluster\.peers/);

  // After these writes, a snapshot has the membership.
  for (let index = 0; index < 220; index += 1) {
    await cluster.expectOk("node-1", "/api/v1/kv/counter", { method: "PUT", body: { index } });
  }
  assert.equal(await isPartial("node-1"), true);
  await change("remove-node", { node_id: added.id });
  assert.equal(await isPartial("node-1"), false);
});
