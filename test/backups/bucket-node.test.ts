/** A node backs up to a bucket, and is restored from it with a config that names a different bucket. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { createNodeSetup, spawnNode, type NodeSetup } from "../support/running-cluster.ts";
import { requestJson } from "../support/json-request.ts";
import { startS3Server } from "../support/versitygw.ts";
import { folderFor } from "../support/temporary.ts";
import { password, expectRestore, runProcess } from "./restore-support.ts";

test("a single node backs up to a bucket, and a separately stored key restores a different node from it", async (t) => {
  const buckets = await startS3Server();
  t.after(() => buckets.stop());
  for (const name of ["backups", "elsewhere"]) await buckets.createBucket(name);
  const folder = folderFor(t);
  const passwordFile = join(folder, "password");
  const keyFile = join(folder, "recovery-key.txt");
  await writeFile(passwordFile, password, { mode: 0o600 });
  const key = await generateX25519Identity();
  await writeFile(keyFile, `${key}\n`, { mode: 0o600 });
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const createSetup = async (bucket: string, more: Readonly<Record<string, unknown>>): Promise<NodeSetup> => {
    const setup = await createNodeSetup({
      cluster: { name: "orders" },
      backup: {
        enabled: true,
        drill: { enabled: false },
        storage: {
          type: "s3",
          bucket,
          endpoint: buckets.url,
          region: "us-east-1",
          ...more,
          access_key_id: accessKeyId,
          secret_access_key: secretAccessKey,
        },
      },
    });
    t.after(() => setup.remove());
    return setup;
  };

  const recipients = [await identityToRecipient(key)];
  const lost = await createSetup("backups", { password_file: passwordFile, recovery_recipients: recipients });
  const checked = await runProcess("backup-data", "--config", lost.file, "--check");
  const sentence =
    "s3://backups/orders is usable for backups: a test object was written, listed, read back and deleted, including a multipart upload";
  assert.deepEqual([checked.code, checked.out.trim(), checked.errors], [0, sentence, ""]);
  assert.deepEqual(
    readdirSync(buckets.bucketFolder("backups")).filter((name) => !name.startsWith(".")),
    [],
  );
  const node = await spawnNode(lost);
  const written = await requestJson(`${lost.url}/api/v1/kv/kept`, { method: "PUT", body: { count: 7 } });
  assert.equal(written.status, 200, JSON.stringify(written.body));
  const created = await runProcess("backup-data", "--config", lost.file, "--json");
  assert.equal(created.code, 0, created.errors);
  node.process.kill("SIGKILL");
  await node.ended;

  const listed = await runProcess("backups", "--config", lost.file, "--identity", keyFile, "--json");
  const { backups } = JSON.parse(listed.out) as { backups: { id: string }[] };
  assert.equal(backups.at(-1)?.id, (JSON.parse(created.out) as { backup: { id: string } }).backup.id);

  const next = await createSetup("elsewhere", {});
  const report = await expectRestore("--config", next.file, "--from", "s3://backups/orders", "--identity", keyFile);
  assert.equal(report["engine"], "embedded");
  assert.deepEqual(readdirSync(buckets.bucketFolder("elsewhere")), []);
  const back = await spawnNode(next);
  t.after(async () => {
    back.process.kill("SIGTERM");
    await back.ended;
  });
  const { body } = await requestJson(`${next.url}/api/v1/kv/kept`);
  assert.deepEqual((body as { value: unknown }).value, { count: 7 });
});

test("the store's WAL does not grow while a bucket hangs during a backup", async (t) => {
  const buckets = await startS3Server();
  t.after(() => buckets.stop());
  await buckets.createBucket("backups");
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = {
    type: "s3",
    bucket: "backups",
    endpoint: buckets.url,
    region: "us-east-1",
    encryption: false,
    access_key_id: accessKeyId,
    secret_access_key: secretAccessKey,
  };
  const setup = await createNodeSetup({
    backup: { enabled: true, delta: { enabled: false }, drill: { enabled: false }, storage },
  });
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
    await setup.remove();
  });
  const value = randomBytes(60_000).toString("base64");
  const write = (key: string) => requestJson(`${setup.url}/api/v1/kv/${key}`, { method: "PUT", body: value });
  for (let number = 0; number < 50; number += 1) await write(`kept-${number}`);
  process.kill(buckets.pid, "SIGSTOP");
  const created = requestJson(`${setup.url}/api/v1/backups`, { method: "POST", timeout: 120_000 });
  // 160 MB: the WAL grows at least this large if none of it can be reclaimed.
  await Promise.all(
    Array.from({ length: 8 }, async (_each, writer) => {
      for (let number = 0; number < 250; number += 1) await write(`changed-${writer}`);
    }),
  );
  const { size } = await stat(join(setup.directory, "data", "store", "store.sqlite-wal"));
  process.kill(buckets.pid, "SIGCONT");
  assert.ok(size < 100_000_000, `${size} bytes`);
  const { status, body } = await created;
  assert.equal(status, 200, JSON.stringify(body));
});
