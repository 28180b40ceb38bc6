/** A restored cluster on the storage of its source, under the same name, while the source still runs. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { createBackupFolder, expectRestore, runProcess } from "../../backups/restore-support.ts";
import { folderFor } from "../../support/temporary.ts";
import { until } from "../../support/until.ts";
import { digestOf, fastCollection, findBlock, indexType, listFiles, SingleNode, startBucket } from "../support.ts";

const base = "/api/v1/artifacts";

test("a clone and its source never delete each other's blocks, and ownership can move to the clone", async (t) => {
  const folder = await createBackupFolder(t);
  const bucket = await startBucket(t);
  const backup = { ...folder.config["backup"], enabled: false, drill: { enabled: false } };
  const config = { ...fastCollection({ storage: bucket.storage }, "4s"), backup };
  const source = await SingleNode.start(t, { ...config, backup: { ...backup, enabled: true } });
  const createLayer = (): Buffer => randomBytes(200_000);
  const kept = createLayer();
  const shared = createLayer();
  const late = createLayer();
  const fenced = createLayer();
  const own = createLayer();
  await source.client.pushImage("kept", "v1", kept);
  await source.client.pushImage("fenced", "v1", fenced);
  const child = await source.client.pushImage("shared", "v1", shared);
  const upload = await source.client.startUpload("late");
  await source.client.expect(202, "PATCH", upload, late);
  // The first call may join a backup that began earlier.
  for (let call = 0; call < 2; call += 1) await source.client.send("POST", "/api/v1/backups");
  const clone = await SingleNode.create(t, config);
  await expectRestore("--config", clone.setup.file, "--backup-id", "latest");
  await source.client.expect(201, "PUT", `${upload}?digest=${digestOf(late)}`);
  await source.client.pushImage("late", "v1", late);
  // Without backups, nothing delays the source's deletions.
  await source.stop("SIGTERM");
  await source.setup.write({ backup });
  await Promise.all([source.start(), clone.start()]);
  await clone.client.resumeDeletion();

  const locate = async (layer: Buffer): Promise<string> => (await findBlock(bucket.directory, layer)) ?? assert.fail();
  const waitForDeletion = (path: string): Promise<true> =>
    until(`${path} is deleted`, 180_000, async () => !(await listFiles(bucket.directory)).includes(path) || undefined);
  const waitForInherited = ({ client }: SingleNode, blobs: number): Promise<true> =>
    until(`${blobs} inherited blobs are garbage`, 180_000, async () => {
      const { json } = await client.expect(200, "POST", `${base}/-/garbage-collection`);
      return json["inherited_blobs"] === blobs || undefined;
    });

  await t.test("the clone deletes only its own uploads", async () => {
    await clone.client.pull("kept", "v1");
    await clone.client.expect(204, "DELETE", `${base}/kept`);
    await waitForInherited(clone, 3);
    await clone.client.pushBlob("own", own);
    await waitForDeletion(await locate(own));
    for (const name of ["kept", "late"]) await source.client.pull(name, "v1");
  });

  await t.test("a push to the clone survives if the source deletes the same content", async () => {
    const original = await locate(shared);
    await clone.client.pushManifest("shared", "v2", { manifests: [child] }, indexType);
    await source.client.expect(204, "DELETE", `${base}/shared`);
    await waitForDeletion(original);
    await clone.client.pull("shared", "v2");
  });

  await t.test("a new owner reclaims inherited blocks, and the source stops deleting them", async () => {
    const url = `${base}/-/ownership`;
    const original = await locate(kept);
    await clone.client.expect(400, "POST", url, {});
    assert.deepEqual((await clone.client.expect(200, "GET", url)).json, { owner: false });
    assert.deepEqual((await clone.client.expect(200, "POST", url, { source_retired: true })).json, { owner: true });
    await waitForDeletion(original);
    await until("the source has noticed", 90_000, async () => {
      return (await source.client.expect(200, "GET", url)).json["owner"] === false || undefined;
    });
    await source.client.expect(204, "DELETE", `${base}/fenced`);
    await waitForInherited(source, 2);
    await clone.client.pull("fenced", "v1");
  });
});

test("a restore does not replace the block directory of a running node", async (t) => {
  const backup = { ...(await createBackupFolder(t)).config["backup"], enabled: true, drill: { enabled: false } };
  const config = { backup, artifacts: { storage: { directory: folderFor(t) } } };
  const source = await SingleNode.start(t, config);
  const clone = await SingleNode.create(t, config);
  await source.client.send("POST", "/api/v1/backups");
  await source.client.pushImage("newer", "v1");
  const { errors } = await runProcess("restore-data", "--config", clone.setup.file, "--backup-id", "latest");
  assert.match(errors, /a running node uses/);
  await source.client.pull("newer", "v1");
});
