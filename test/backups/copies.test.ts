/** A cluster with artifacts backs up to a bucket, with copies on a second S3 server and in a directory. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { BackupList } from "../../node-runtime/cli/backups.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { createImage } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { Client, listFiles, mebibyte, SingleNode, startMembers } from "../artifacts/support.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { type S3Server, startS3Server } from "../support/versitygw.ts";
import { createBackupFolder, createWriter, password, runProcess } from "./restore-support.ts";

const timeout = 360_000;
const day = 86_400_000;

function bucketOf({ url, owner }: S3Server): Record<string, unknown> {
  const keys = { access_key_id: owner.accessKeyId, secret_access_key: owner.secretAccessKey };
  return { type: "s3", bucket: "backups", endpoint: url, region: "us-east-1", ...keys };
}

async function succeed(...words: string[]): Promise<string> {
  const { code, out, errors } = await runProcess(...words);
  assert.equal(code, 0, errors);
  return out + errors;
}

test("backup.copies", async (t) => {
  const primary = await startS3Server();
  const offsite = await startS3Server();
  for (const server of [primary, offsite]) {
    t.after(() => server.stop());
    await server.createBucket("backups");
  }
  const directory = folderFor(t);
  const { passwordFile } = await createBackupFolder(t);
  const copies = [
    { name: "offsite", ...bucketOf(offsite), checksums: true },
    { name: "nas", type: "filesystem", path: directory, prefix: "site/a" },
  ];
  const backup = {
    enabled: true,
    keep: { minimum: 1 },
    delta: { interval: "5s" },
    drill: { enabled: false },
    storage: { ...bucketOf(primary), password_file: passwordFile },
  };
  const cluster = await startMembers(t, 3, { backup: { ...backup, copies: copies.slice(0, 1) } });
  const [primaryPath, ...copyPaths] = [
    ...[primary, offsite].map((server) => join(server.bucketFolder("backups"), "test")),
    join(directory, "site", "a"),
  ] as [string, string, string];
  let setup = cluster.setup(await cluster.leader());
  const client = (): Client => new Client(setup);
  const status = async (): Promise<BackupList> =>
    (await client().expect(200, "GET", "/api/v1/backups")).json as BackupList;
  const recordsIn = async (path: string): Promise<string[]> =>
    (await readdir(path, { recursive: true })).filter((name) => /^(full|delta)\/[^.].*\.json$/.test(name)).sort();

  const images = new Map<string, string>();
  const push = async (bytes = 100_000): Promise<void> => {
    const tag = `v${images.size}`;
    images.set(tag, (await client().pushImage("saved", tag, randomBytes(bytes))).digest);
  };
  /** Waits until the primary location and the named copies have every acknowledged write. */
  const waitForBackup = async (...names: string[]): Promise<void> => {
    const now = new Date().toISOString();
    await until(`the writes are in ${["the primary location", ...names].join(", ")}`, timeout, async () => {
      const { latest, copies: found = [] } = await status();
      const locations = [latest, ...names.map((name) => found.find((copy) => copy.name === name))];
      assert.ok(
        locations.every((location) => (location?.covered_until ?? "") > now),
        JSON.stringify(locations),
      );
      return true;
    });
  };
  const metrics = async (): Promise<string> => (await fetch(`${setup.metricsUrl}/metrics`)).text();

  await t.test("a copy receives full and incremental backups", async () => {
    await push(10 * mebibyte);
    await waitForBackup("offsite");
    await push();
    await waitForBackup("offsite");
    assert.match(await succeed("backups", "--config", setup.file), /copy offsite in s3:\/\/backups\/test: up to date/);
    assert.match(await succeed("backups", "--config", setup.file, "--from", "offsite"), /delta-.*\n(.*\n)*full-/);
    assert.match(await metrics(), /backup_copy_failing\{copy="offsite"\} 0/);
  });

  await t.test("a copy that is added later receives the earlier backups", async () => {
    const earlier = await recordsIn(primaryPath);
    for (const id of cluster.others()) {
      await cluster.setup(id).write({ backup: { ...backup, copies } });
      cluster.process(id).kill("SIGHUP");
    }
    await waitForBackup("offsite", "nas");
    assert.deepEqual(
      (await recordsIn(copyPaths[1])).filter((name) => earlier.includes(name)),
      earlier,
    );
    assert.equal((await succeed("backup-data", "--config", setup.file, "--check")).match(/is usable/g)?.length, 3);
  });

  await t.test("a copy that hangs or is down stops no backup, and catches up under a new leader", async () => {
    process.kill(offsite.pid, "SIGSTOP");
    try {
      await push();
      await succeed("backup-data", "--config", setup.file);
      await waitForBackup("nas");
    } finally {
      await offsite.crash();
    }
    await until("the failure is reported", timeout, async () => (await status()).copies?.[0]?.failure ?? undefined);
    assert.match(await succeed("backups", "--config", setup.file), /failing: .*check backup\.copies\[0\]\.endpoint/);
    assert.match(await metrics(), /backup_copy_failing\{copy="offsite"\} 1\n.*backup_copy_failing\{copy="nas"\} 0/);

    const former = setup.id;
    await cluster.stop(former);
    cluster.launch(former);
    await cluster.ready();
    setup = cluster.setup(await cluster.leader());
    assert.notEqual(setup.id, former);
    await push();
    await waitForBackup("nas");
    const missed = await recordsIn(primaryPath);
    await offsite.restart();
    await waitForBackup("offsite", "nas");
    assert.deepEqual(
      (await recordsIn(copyPaths[0])).filter((name) => missed.includes(name)),
      missed,
    );
    assert.deepEqual(
      (await status()).copies?.map(({ failure }) => failure),
      [null, null],
    );
  });

  await t.test("retention deletes an expired backup in every location", async () => {
    const storage = {
      type: "s3",
      bucket: "backups",
      endpoint: primary.url,
      encryption: true,
      ...primary.owner,
    } as const;
    const repository = await openRepository({
      storage,
      defaults: { path: "", prefix: "test" },
      password,
      create: false,
    });
    const writer = { ...createWriter("test", "maif"), timeline: (await status()).timeline };
    const { id } = await repository.writeFull(createImage(new Map(), 1, new Date(Date.now() - 40 * day)), writer);
    await repository.close();
    const countObjects = async (): Promise<number> =>
      (await Promise.all([primaryPath, ...copyPaths].map(listFiles))).flat().filter((path) => path.includes(id)).length;
    await until("the old backup is copied", timeout, async () => (await countObjects()) === 6 || undefined);
    await succeed("backup-data", "--config", setup.file);
    await until("it is deleted everywhere", timeout, async () => (await countObjects()) === 0 || undefined);
  });

  await t.test("each copy restores every acknowledged write after the primary location is destroyed", async () => {
    await push();
    await waitForBackup("offsite", "nas");
    const before = await Promise.all(copyPaths.map(recordsIn));
    await primary.stop();
    await until(
      "the outage is seen",
      timeout,
      async () => /operation="delta"\} [1-9]/.test(await metrics()) || undefined,
    );
    for (const id of cluster.others()) await cluster.kill(id);
    for (const [index, { name }] of copies.entries()) {
      const kept = await recordsIn(copyPaths[index] ?? "");
      assert.deepEqual(
        kept.filter((record) => before[index]?.includes(record)),
        before[index],
      );
      const node = await SingleNode.create(t, { backup: { ...backup, enabled: false, copies } });
      const source = ["--config", node.setup.file, "--from", name];
      assert.match(await succeed("drill", ...source, "--no-report"), /verified 11 blobs/);
      await succeed("restore-data", ...source);
      await node.start();
      for (const [tag, digest] of images) {
        const { headers } = await node.client.expect(200, "GET", `/v2/saved/manifests/${tag}`);
        assert.equal(headers.get("docker-content-digest"), digest);
        await node.client.pull("saved", tag);
      }
      await node.stop("SIGTERM");
    }
  });
});
