/** The artifacts and backups of an earlier release, whose signatures were versions. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createBackupFolder, expectRestore, runProcess } from "../backups/restore-support.ts";
import { ensureOldPackage } from "../upgrade/old-release.ts";
import { run } from "../support/command.ts";
import { spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { base } from "./clocked-node.ts";
import { mebibyte, sign, SingleNode } from "./support.ts";

test("the data and a backup of e01566e1 open whole, and its signatures stop being versions", async (t) => {
  const unpacked = folderFor(t);
  const folder = await createBackupFolder(t);
  await run("tar", ["-xf", await ensureOldPackage()], { cwd: unpacked });
  await symlink(join(root, "node_modules"), join(unpacked, "node_modules"));
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const node = await SingleNode.create(t, { backup });
  const old = { ...node.setup, command: join(unpacked, "package/dist/kit/runtime/quorumkit-node.mjs") };
  node.running = await spawnNode(old);
  const bytes = randomBytes(9 * mebibyte);
  const file = { digest: String((await node.client.expect(201, "PUT", `${base}/model`, bytes)).json["manifest"]) };
  const first = await sign(node.client, "model", file);
  const second = await sign(node.client, "model", file, first.layers);
  const third = await sign(node.client, "model", file, second.layers);
  for (const tag of ["pr-1", "pr-2", "pr-3"]) await node.client.pushImage("app", tag);
  await node.client.reject(409, "not-a-file", "GET", `${base}/model`);
  // The first call may join a backup that began earlier.
  for (let call = 0; call < 2; call += 1)
    assert.equal((await runProcess("backup-data", "--config", node.setup.file)).code, 0);
  await node.stop("SIGTERM");

  const restored = await SingleNode.create(t, { backup: { ...backup, enabled: false } });
  await expectRestore("--config", restored.setup.file, "--backup-id", "latest");
  for (const each of [restored, node]) {
    await each.start();
    const { client } = each;
    const download = await until("the file is the default", 60_000, async () => {
      const { versions } = (await client.expect(200, "GET", `${base}/model/-/versions`)).json;
      assert.equal((versions as unknown[]).length, 1);
      return client.expect(200, "GET", `${base}/model`);
    });
    assert.ok(download.bytes.equals(bytes));
    for (const reference of ["latest", third.tag, first.digest, second.digest]) await client.pull("model", reference);
    const listExpired = async (keep: object) => {
      const rules = { tags: [{ repositories: ["*"], tags: ["*"], ...keep }] };
      const { json } = await client.expect(200, "POST", `${base}/-/garbage-collection?dry_run=true`, rules);
      return (json["repositories"] as { tags: { tag: string }[] }[]).flatMap(({ tags }) => tags.map(({ tag }) => tag));
    };
    assert.deepEqual(await listExpired({ keep_last: 1 }), ["pr-1", "pr-2"]);
    assert.deepEqual(await listExpired({ keep_pushed_within: "1h" }), []);
    for (const tag of ["pr-1", "pr-2", "pr-3"]) await client.pull("app", tag);
  }

  // After a rollback, the old release serves it all, and the next upgrade knows that it has recorded no pulls.
  await node.stop("SIGTERM");
  await node.setup.write({ artifacts: { garbage_collection: { grace_period: "1s" } } });
  node.running = await spawnNode(old);
  await node.client.expect(200, "POST", `${base}/-/garbage-collection`);
  for (const reference of ["latest", third.tag]) await node.client.pull("model", reference);
  await node.stop("SIGTERM");
  await delay(10_000);
  await node.start();
  const rules = { tags: [{ repositories: ["*"], tags: ["*"], keep_pulled_within: "10s" }] };
  const { json } = await node.client.expect(200, "POST", `${base}/-/garbage-collection?dry_run=true`, rules);
  assert.equal(json["expired_tags"], 0);
});
