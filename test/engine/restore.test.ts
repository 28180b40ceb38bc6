/** Disaster recovery on processes, by the commands of docs/restore.md. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { freePortBlock } from "../support/ports.ts";

const cloneHeading = "Recover deleted keys without an outage";

function portsFrom(base: number) {
  return {
    api: { port: base },
    monitoring: { metrics_port: base + 1 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
    consensus: { client_port: base + 3, peer_port: base + 4 },
  };
}

test("disaster recovery on processes", async (t) => {
  const scenario = await DisasterRecovery.open(t);
  const { project, buckets } = scenario;
  const base = await freePortBlock(5, 10, 4);
  const addresses = [0, 10, 20].map((step) => `http://127.0.0.1:${base + step}`);
  const [address = ""] = addresses;
  const changes = { ...portsFrom(base), target: { local_cluster: { port_step: 10, start_timeout: "2m" } } };
  const home = (member: number) => join(project.nodeDirectory("prod"), `orders-${member}`);
  const objects = async () => (await readdir(buckets.bucketFolder("acme-backups"), { recursive: true })).sort();
  /** Kills every node and its etcd, and deletes their data and the Pulumi state. */
  const loseEverything = async () => {
    for (const member of [1, 2, 3]) {
      for (const node of await findNodes(join(home(member), "node.yaml"))) {
        const children = await readFile(`/proc/${node.pid}/task/${node.pid}/children`, "utf8");
        await signalProcess(node, "SIGKILL");
        for (const child of children.split(" ").filter(Boolean)) process.kill(Number(child), "SIGKILL");
        await waitForExit(node, 10_000);
      }
    }
    await scenario.loseState();
  };
  await scenario.deploy("Processes", changes);
  await scenario.fill(address);
  const password = (await readFile(join(project.directory, "backup-password.txt"), "utf8")).trim();
  const beforeMistake = new Date().toISOString();

  await t.test("a clone has the keys that production has deleted since", async () => {
    await delay(1_000);
    assert.ok((await fetch(`${address}/api/v1/kv/order-7`, { method: "DELETE" })).ok);
    await delay(7_000);
    await project.stack("clone");
    const { api, monitoring } = portsFrom(base + 30);
    await scenario.write("clone", cloneHeading, { api, monitoring, restore: { at: beforeMistake } });
    await scenario.runSection(cloneHeading);
    await scenario.assertAllKeys(await scenario.address("clone"));
    assert.equal((await project.pulumi("destroy", "--stack", "clone", "--yes")).code, 0);
    await scenario.put(address, "order-7", "written again");
    await scenario.waitForBackup();
  });

  await t.test("bad input fails in the preview, names the cause and starts nothing", async () => {
    await loseEverything();
    await project.stack("prod");
    const from = "s3://acme-backups/orders";
    for (const [restore, more, cause] of [
      [{ from, password: "wrong" }, {}, /restore\.password is not the password of the backups/],
      [{ from }, {}, /need the password of the cluster that wrote them/],
      [{ from: "s3://acme-backups/empty", password }, {}, /there are no backups in s3:\/\/acme-backups\/empty/],
      [{ from, password, at: "2020-01-01T00:00:00Z" }, {}, /the earliest restorable time is/],
      [{ from, password }, { system: "grape" }, /is a backup of the system coordinator/],
    ] as const) {
      await scenario.write("prod", "Processes", { ...changes, ...more, restore });
      const { code, text } = await project.pulumi("up", "--stack", "prod", "--yes");
      assert.notEqual(code, 0, text);
      assert.match(text, cause);
      assert.ok(!existsSync(home(1)));
    }
  });

  await t.test("an empty cluster is refused because of its backups, and the advised restore works", async () => {
    const before = await objects();
    await scenario.write("prod", "Processes", changes);
    const { code, text } = await project.pulumi("up", "--stack", "prod", "--yes", "--skip-preview");
    assert.notEqual(code, 0, text);
    assert.match(text, /contains the backups of an earlier cluster.*restore\.from.*backup\.storage\.prefix/s);
    assert.ok(!existsSync(home(1)));
    assert.deepEqual(await objects(), before);
    await scenario.write("prod", "Processes", { ...changes, restore: { from: "s3://acme-backups/orders", password } });
    const restored = await project.pulumi("up", "--stack", "prod", "--yes", "--skip-preview");
    assert.equal(restored.code, 0, restored.text);
    await scenario.assertAllKeys(address);
  });

  await t.test("the restored cluster continues the backups with its new password", async () => {
    await scenario.put(address, "after-the-restore", 1);
    await scenario.waitForBackup();
  });

  await t.test("after losing everything but the bucket, four steps bring back every key", async () => {
    await loseEverything();
    await scenario.write("prod", "Processes", changes);
    await scenario.recover();
    for (const url of addresses) await scenario.assertAllKeys(url);
    await scenario.assertNoChanges();
  });

  await t.test("the option has no effect on a member that loses its data later", async () => {
    await scenario.put(address, "newer-than-any-backup", 2);
    for (const node of await findNodes(join(home(1), "node.yaml"))) {
      await signalProcess(node, "SIGTERM");
      await waitForExit(node, 30_000);
    }
    await rm(join(home(1), "data"), { recursive: true });
    const { code, text } = await project.pulumi("up", "--stack", "prod", "--yes");
    assert.equal(code, 0, text);
    await scenario.assertAllKeys(address);
  });
});
