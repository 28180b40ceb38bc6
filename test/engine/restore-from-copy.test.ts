/** The cluster, its Pulumi state and its primary backup location are lost. Follows docs/restore.md. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { BackupList } from "../../node-runtime/cli/backups.ts";
import { listFiles } from "../artifacts/support.ts";
import { runProcess } from "../backups/restore-support.ts";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { freePortBlock } from "../support/ports.ts";
import { until } from "../support/until.ts";
import { startS3Server } from "../support/versitygw.ts";

const heading = "Restore from a copy";

test("a new cluster is restored from a copy, and continues it", async (t) => {
  const scenario = await DisasterRecovery.open(t);
  const { project, buckets } = scenario;
  const offsite = await startS3Server();
  const replacement = await startS3Server();
  for (const server of [offsite, replacement]) t.after(() => server.stop());
  await offsite.createBucket("acme-offsite");
  await replacement.createBucket("acme-backups-new");
  const base = await freePortBlock(5, 10, 3);
  const address = `http://127.0.0.1:${base}`;
  const { accessKeyId, secretAccessKey } = offsite.owner;
  const keys = { access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  const copy = { name: "offsite", type: "s3", bucket: "acme-offsite", endpoint: offsite.url, ...keys };
  const changes = (storage: object, copies = [copy]) => ({
    api: { port: base },
    monitoring: { metrics_port: base + 1 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
    consensus: { client_port: base + 3, peer_port: base + 4 },
    target: { local_cluster: { port_step: 10, start_timeout: "3m" } },
    backup: { storage, copies },
  });
  const file = join(project.nodeDirectory("prod"), "orders-1", "node.yaml");
  const listBackups = async (...flags: string[]): Promise<BackupList> => {
    const { code, out, errors } = await runProcess("backups", "--config", file, "--json", ...flags);
    assert.equal(code, 0, errors);
    return JSON.parse(out) as BackupList;
  };
  const waitForCopy = (): Promise<BackupList> => {
    const now = new Date().toISOString();
    return until("the copy has every write", 900_000, async () => {
      const list = (await (await fetch(`${address}/api/v1/backups`)).json()) as BackupList;
      assert.ok((list.copies?.[0]?.covered_until ?? "") > now, JSON.stringify(list.copies ?? list));
      return list;
    });
  };

  await scenario.deploy(heading, changes({ bucket: "acme-backups" }));
  await scenario.fill(address);
  const { timeline: lost } = await waitForCopy();
  assert.equal((await project.pulumi("destroy", "--stack", "prod", "--yes")).code, 0);
  await scenario.loseState();
  await buckets.stop();

  await scenario.write("prod", heading, changes({ endpoint: replacement.url }));
  const printed = await scenario.runSection(heading);
  assert.match(printed, /restores full-\S+ .*from s3:\/\/acme-offsite\/orders/);
  await scenario.assertAllKeys(address);
  await scenario.assertNoChanges();

  await scenario.put(address, "after-the-restore", 1);
  const { timeline } = await waitForCopy();
  const { backups } = await listBackups("--from", "offsite");
  assert.deepEqual([...new Set(backups.map((backup) => backup.timeline))], [timeline, lost]);
  const drill = await runProcess("drill", "--config", file, "--from", "offsite");
  assert.equal(drill.code, 0, drill.errors);

  await scenario.write("prod", heading, changes({ endpoint: replacement.url }, [copy, { ...copy, name: "twice" }]));
  const { code, text } = await project.pulumi("preview", "--stack", "prod");
  assert.notEqual(code, 0);
  assert.match(text, /the copy twice is the same location as offsite/);

  const password = (await readFile(join(project.directory, "backup-password.txt"), "utf8")).trim();
  const backend = join(project.directory, "backend", ".pulumi");
  const leaks: string[] = [];
  for (const path of await listFiles(backend)) {
    // Pulumi's update history quotes the stack file, in which this test has the access keys as plain text.
    const secrets = path.endsWith(".history.json") ? [password] : [password, secretAccessKey];
    const content = await readFile(path, "utf8");
    if (secrets.some((secret) => content.includes(secret))) leaks.push(path);
  }
  assert.deepEqual(leaks, []);
  assert.ok(
    !(printed + text).includes(password) && !(printed + text).includes(secretAccessKey),
    "a secret was printed",
  );
});
