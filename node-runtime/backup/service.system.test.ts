/** What the probes of a running node say about its backups. Opening a key takes too long for a unit test. */
import assert from "node:assert/strict";
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { getPublicPasswordId } from "@quorumkit/schema/internal/backup-password.ts";
import { folderFor } from "../../test/support/temporary.ts";
import { until } from "../../test/support/until.ts";
import { call, startTestNode } from "../node/testing/in-process-node.ts";

const limit = 540_000;

test("health is degraded while there is no recent restore point, and the node stays ready", async (t) => {
  const path = join(folderFor(t), "backups");
  await writeFile(path, "not a directory");
  let offset = 0;
  const backup = { enabled: true, storage: { path, encryption: false } };
  const node = await startTestNode(t, { backup }, { now: () => Date.now() + offset });
  const health = async () => (await call(node.url, "/api/v1/health")).body;
  assert.partialDeepStrictEqual(await health(), { status: "healthy" });
  offset = 180_000;
  const reasons = ["backups are behind: there is no restore point yet"];
  assert.partialDeepStrictEqual(await health(), { status: "degraded", reasons });
  assert.equal((await call(node.url, "/api/v1/ready")).status, 200);
  await rm(path);
  await until("the node is healthy", limit, async () => (await health())["status"] === "healthy" || undefined);
  await node.stop();
});

test("a location that has lost its backups gets new ones, and health is degraded until they return", async (t) => {
  const directory = folderFor(t);
  const path = join(directory, "backups");
  const passwordFile = join(directory, "password");
  await writeFile(passwordFile, "a password");
  const backup = { enabled: true, delta: { interval: "5s" }, storage: { path, password_file: passwordFile } };
  const node = await startTestNode(t, { backup });
  const list = async () => (await call(node.url, "/api/v1/backups?kind=full")).body;
  const waitFor = (status: string, total: number) =>
    until(`the node is ${status} with ${total} full backups`, limit, async () => {
      const { body } = await call(node.url, "/api/v1/health");
      assert.deepEqual([body["status"], (await list())["total"]], [status, total]);
      return true;
    });
  await waitFor("healthy", 1);
  await rename(path, `${path}-original`);
  await waitFor("degraded", 1);
  assert.match(String((await list())["failure"]), /is missing from .* on .*set backup\.storage\.prefix/);
  await rename(path, `${path}-separate`);
  await rename(`${path}-original`, path);
  await waitFor("healthy", 2);
  assert.partialDeepStrictEqual(await list(), { failure: null });
  await node.stop();
});

test("a password rotation stays pending across restarts, and a finished one stays finished", async (t) => {
  const directory = folderFor(t);
  const passwordFile = join(directory, "password");
  const unusable = join(directory, "file");
  await writeFile(unusable, "");
  const run = async (password: string, copy: string, pending: string[]): Promise<void> => {
    await writeFile(passwordFile, password);
    const storage = { path: join(directory, "primary"), password_file: passwordFile };
    const copies = copy === "" ? [] : [{ name: copy, type: "filesystem", path: unusable }];
    const node = await startTestNode(
      t,
      { backup: { enabled: true, storage, copies } },
      { dataDirectory: join(directory, "data") },
    );
    // This request waits until the node has opened its location.
    assert.equal((await call(node.url, "/api/v1/backups")).status, 200);
    await until("the probe reports the rotation", limit, async () => {
      const { body } = await call(node.url, "/api/v1/ready");
      assert.deepEqual(
        [body["handing_over"], body["backup_password_id"]],
        [pending, getPublicPasswordId(password, undefined)],
      );
      return true;
    });
    await node.stop();
  };
  const rotated = "n".repeat(48);
  const waiting =
    "backup password: waiting for the new password to be stored in the copy nas (see quorumkit-node backups)";
  await run("old", "nas", []);
  await run(rotated, "nas", [waiting]);
  await run(rotated, "nas", [waiting]);
  await run(rotated, "", []);
  await run(rotated, "added-later", []);
});
