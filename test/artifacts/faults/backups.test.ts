/** Backups, drills and restores of blobs. The workload contract covers a single node on the filesystem. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createBackupFolder, expectRestore, runProcess } from "../../backups/restore-support.ts";
import { folderFor } from "../../support/temporary.ts";
import { until } from "../../support/until.ts";
import {
  Client,
  digestOf,
  fastCollection,
  findBlock,
  flipByte,
  listFiles,
  mebibyte,
  SingleNode,
  startBucket,
  startMembers,
} from "../support.ts";

async function succeed(...words: string[]): Promise<string> {
  const { code, errors } = await runProcess(...words);
  assert.equal(code, 0, errors);
  return errors;
}

/**
 * The first call may join a backup that began earlier.
 * @returns the ID of the second
 */
async function backUp(file: string, client: Client): Promise<string> {
  for (let call = 0; call < 2; call += 1) await succeed("backup-data", "--config", file);
  return ((await client.expect(200, "GET", "/api/v1/backups")).json["latest"] as { last_full: string }).last_full;
}

test("a backup has the blocks that the leader lacks, stores each once, and restores them to another directory", async (t) => {
  const folder = await createBackupFolder(t);
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const cluster = await startMembers(t, 3, { backup, artifacts: { replication_factor: 1, block_size: "1Mi" } });
  const leader = cluster.setup(await cluster.leader());
  const client = new Client(leader);
  for (let index = 0; index < 12; index += 1) await client.pushImage("saved", `v${index}`, randomBytes(2 * mebibyte));
  await backUp(leader.file, client);
  const objects = (): Promise<string[]> => listFiles(join(folder.path, "test", "datasets"));
  const before = (await objects()).length;
  await client.pushImage("saved", "v12", randomBytes(2 * mebibyte));
  await succeed("backup-data", "--config", leader.file);
  const added = (await objects()).length - before;
  assert.ok(added >= 4 && added <= 5, `${added} objects: two blocks, a manifest, and the lists of files`);
  assert.match(
    await succeed("drill", "--config", leader.file, "--no-report"),
    /verified 27 blobs \(26.* in the backup/,
  );
  for (const id of cluster.others()) await cluster.kill(id);

  const directory = folderFor(t);
  const node = await SingleNode.create(t, {
    backup: { ...backup, enabled: false },
    artifacts: { storage: { directory } },
  });
  await expectRestore("--config", node.setup.file, "--backup-id", "latest");
  await node.start();
  for (let index = 0; index <= 12; index += 1) await node.client.pull("saved", `v${index}`);
});

test("an upload that is open at the restore point does not cost a newer backup its blob", async (t) => {
  const folder = await createBackupFolder(t);
  const bucket = await startBucket(t);
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const collection = { interval: "1s", grace_period: "3s", upload_ttl: "1h" };
  const node = await SingleNode.start(t, {
    ...fastCollection({ storage: bucket.storage, garbage_collection: collection }),
    backup,
  });
  const { client, setup } = node;
  const layer = randomBytes(100_000);
  const path = await client.startUpload("late");
  await client.expect(202, "PATCH", path, layer);
  const during = await backUp(setup.file, client);
  await client.expect(201, "PUT", `${path}?digest=${digestOf(layer)}`);
  await client.pushImage("late", "v1", layer);
  const after = await backUp(setup.file, client);
  const restore = async (id: string): Promise<void> => {
    await node.stop("SIGTERM");
    await rm(node.dataDirectory, { recursive: true });
    await expectRestore("--config", setup.file, "--backup-id", id);
    await node.start();
  };
  await restore(during);
  await client.resumeDeletion();
  await client.expect(200, "POST", "/api/v1/artifacts/-/ownership", { source_retired: true });
  await client.reject(404, "BLOB_UPLOAD_UNKNOWN", "GET", path);
  await until(
    "the upload is garbage",
    60_000,
    async () => (await client.metric("garbage_bytes")) === layer.length || undefined,
  );
  await delay(6_000);
  await restore(after);
  await client.pull("late", "v1");
});

test("the blocks of an upload that is open at the restore point do not count as lost", async (t) => {
  const folder = await createBackupFolder(t);
  const node = await SingleNode.start(t, { backup: { ...folder.config["backup"], enabled: true } });
  const { client, setup } = node;
  await client.expect(202, "PATCH", await client.startUpload("late"), randomBytes(100_000));
  const id = await backUp(setup.file, client);
  await node.stop("SIGTERM");
  await rm(node.dataDirectory, { recursive: true });
  await expectRestore("--config", setup.file, "--backup-id", id);
  await node.start();
  await until("a scrub finds no missing block", 60_000, async () => {
    return (await client.expect(200, "POST", "/api/v1/artifacts/-/scrub")).json["missing"] === 0 || undefined;
  });
});

test("with a bucket, blocks stay while a backup needs them, and a drill reads them", async (t) => {
  const folder = await createBackupFolder(t);
  const bucket = await startBucket(t);
  const backup = { ...folder.config["backup"], enabled: true, drill: { enabled: false } };
  const node = await SingleNode.start(t, { ...fastCollection({ storage: bucket.storage }, "2s"), backup });
  const { client, setup } = node;
  const layer = randomBytes(mebibyte);
  const collect = async () => (await client.expect(200, "POST", "/api/v1/artifacts/-/garbage-collection")).json;
  const deleteAndWait = async (): Promise<void> => {
    await client.expect(204, "DELETE", "/api/v1/artifacts/held");
    await until("the blobs are garbage", 60_000, async () => (await collect())["waiting_blobs"] === 3 || undefined);
  };
  await client.pushImage("held", "v1", layer);
  const withBlob = await backUp(setup.file, client);
  await deleteAndWait();
  await backUp(setup.file, client);
  // Unreferenced too, but never part of a blob, so it shows that sweeps are running.
  await client.expect(400, "POST", `/v2/held/blobs/uploads/?digest=${digestOf(layer)}`, randomBytes(10));
  await until(
    "only the three blobs remain",
    60_000,
    async () => (await listFiles(bucket.directory)).length === 3 || undefined,
  );
  assert.equal((await collect())["waiting_blobs"], 3);

  const drill = ["drill", "--config", setup.file, "--no-report", "--backup-id", withBlob];
  assert.match(await succeed(...drill), /verified 3 blobs .* in the bucket/);
  const object = await findBlock(bucket.directory, layer);
  await flipByte(object);
  assert.match(
    (await runProcess(...drill)).errors,
    new RegExp(`the drill failed: blob ${digestOf(layer)} cannot be read`),
  );
  await flipByte(object);

  await node.stop("SIGTERM");
  await rm(node.dataDirectory, { recursive: true });
  await expectRestore("--config", setup.file, "--backup-id", withBlob);
  await node.start();
  await client.pull("held", "v1");
  await client.resumeDeletion();

  await deleteAndWait();
  await node.stop("SIGTERM");
  // At a new location, the oldest backup is newer than the deletion.
  await setup.write({ backup: { ...backup, ...(await createBackupFolder(t)).config["backup"] } });
  await node.start();
  await client.expect(200, "POST", "/api/v1/artifacts/-/ownership", { source_retired: true });
  await until(
    "no backup needs the blocks",
    90_000,
    async () => (await listFiles(bucket.directory)).every((path) => path.endsWith("/owner")) || undefined,
  );
});
