/** Backups to folders on real file systems that fail. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { BackupError } from "../../node-runtime/backup/errors.ts";
import { readAll } from "../../node-runtime/backup/repository/content.ts";
import { FilesystemObjectStore } from "../../node-runtime/object-store/filesystem-store.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { TimeoutObjectStore } from "../../node-runtime/object-store/timeout-store.ts";
import {
  allEntries,
  folderSettings,
  createImage,
  testWriter,
} from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { backupStoreOwner } from "../../node-runtime/backup/repository/location.ts";
import { requestJson } from "../support/json-request.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { folderFor, temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";

const noon = new Date("2026-11-21T12:00:00Z");

function smallFileSystem(megabytes = 4): { path: string; remount: (option: string) => void; [Symbol.dispose](): void } {
  const folder = temporaryFolder();
  const path = join(folder.path, "small");
  mkdirSync(path);
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tmpfs", path]);
  return {
    path,
    remount: (option) => execFileSync("mount", ["-o", `remount,${option}`, path]),
    [Symbol.dispose]() {
      execFileSync("umount", [path]);
      folder[Symbol.dispose]();
    },
  };
}

function rejectedWith(code: string, sentence: RegExp): (error: unknown) => boolean {
  return (error) => {
    assert.ok(error instanceof BackupError);
    assert.equal(error.code, code, error.message);
    assert.match(error.message, sentence);
    return true;
  };
}

test("reports a full disk and leaves nothing in the folder", async () => {
  using small = smallFileSystem();
  const repository = await openRepository(folderSettings(small.path));
  const large = new Map(
    Array.from({ length: 8 }, (_, index) => [`kv/${index}`, randomBytes(1024 * 1024).toString("base64")] as const),
  );
  await assert.rejects(
    repository.writeFull(createImage(large, 10, noon), testWriter),
    rejectedWith(
      "backup-storage-full",
      /^the backup directory .* is full: free disk space, or shorten backup\.retention/,
    ),
  );
  assert.deepEqual(readdirSync(join(small.path, "orders", "full")), []);
  const { id } = await repository.writeFull(createImage(new Map([["kv/a", "one"]]), 11, noon), testWriter);
  assert.deepEqual(
    (await repository.list()).backups.map((backup) => backup.id),
    [id],
  );
});

test("reports a folder that became read-only, and still reads from it", async () => {
  using small = smallFileSystem();
  const repository = await openRepository(folderSettings(small.path));
  const state = createImage(new Map([["kv/a", "one"]]), 10, noon);
  const { id } = await repository.writeFull(state, testWriter);
  small.remount("ro");
  const readOnly = rejectedWith("backup-permission", /^the backup directory .* is read-only: mount it writable/);
  await assert.rejects(repository.writeFull(state, testWriter), readOnly);
  await assert.rejects(repository.remove([id]), readOnly);
  await assert.rejects(openRepository(folderSettings(join(small.path, "new"))), readOnly);
  const again = await openRepository(folderSettings(small.path, { create: false }));
  const restored = await again.open(await again.find({ backupId: "latest" }));
  assert.equal((await allEntries(restored.entries())).length, 1);
});

test("a folder on the node's data disk leaves the node's disk reserve free", async () => {
  using small = smallFileSystem();
  const settings = folderSettings(join(small.path, "data-backups"), { dataDirectory: join(small.path, "data") });
  mkdirSync(join(small.path, "data"));
  const repository = await openRepository(settings);
  const stateOfSize = (mebibytes: number) =>
    new Map(
      Array.from(
        { length: mebibytes },
        (_, index) => [`kv/${index}`, randomBytes(768 * 1024).toString("base64")] as const,
      ),
    );
  await assert.rejects(
    repository.writeFull(createImage(stateOfSize(8), 10, noon), testWriter),
    rejectedWith(
      "backup-storage-full",
      /shares a disk with the data directory .*\. The disk has .* free, and 410 KiB is reserved for the node: free disk space, use/,
    ),
  );
  assert.deepEqual(readdirSync(join(small.path, "data-backups", "orders", "full")), []);
  const { id } = await repository.writeFull(createImage(stateOfSize(2), 11, noon), testWriter);
  assert.deepEqual(
    (await repository.list()).backups.map((backup) => backup.id),
    [id],
  );
});

test("a node's own backups and checkpoints never use up the space that it needs for writes", async (t) => {
  using small = smallFileSystem(48);
  const location = await createNodeSetup({
    storage: { data_dir: join(small.path, "data") },
    backup: { enabled: true, drill: { enabled: false }, delta: { enabled: false }, storage: { encryption: false } },
    recovery: { enabled: true, checkpoint_interval: "10s" },
  });
  t.after(() => location.remove());
  const node = await spawnNode(location);
  const write = async (key: string): Promise<void> => {
    const { status, body } = await requestJson(`${location.url}/api/v1/kv/${key}`, {
      method: "PUT",
      body: randomBytes(190_000).toString("base64"),
    });
    assert.ok(status < 300, JSON.stringify(body));
  };
  try {
    for (let index = 0; index < 16; index += 1) await write(`large-${index}`);
    const refused = await until("there is no room for another backup", 180_000, async () => {
      const { status, body } = await requestJson(`${location.url}/api/v1/backups`, { method: "POST" });
      return status === 200 ? undefined : (body as { backup_code: string; detail: string });
    });
    assert.equal(refused.backup_code, "backup-storage-full");
    assert.match(
      refused.detail,
      /data-backups\/.* shares a disk with the data directory .* 4\.8 MiB is reserved for the node/,
    );
    await write("one-more");
  } finally {
    node.process.kill("SIGTERM");
    await node.ended;
  }
});

test("fails operations in progress if a folder hangs, and uses it again when it responds", async (t) => {
  const path = folderFor(t);
  const location = new TimeoutObjectStore(new FilesystemObjectStore(backupStoreOwner, path), 1_000);
  // Opening a pipe without a writer blocks, like opening a file on an unreachable server.
  execFileSync("mkfifo", [join(path, "key")]);
  const content = await location.get("key");
  assert.ok(content);
  const unavailable = (sentence: RegExp) => rejectedWith("backup-storage-unavailable", sentence);
  await assert.rejects(
    readAll(content, 100),
    unavailable(/has transferred no data for 1 s: check that its server is running/),
  );
  await assert.rejects(location.list("full"), unavailable(/has not responded to an earlier request yet/));
  writeFileSync(join(path, "key"), "");
  const listed = await until("it is asked again", 60_000, () => location.list("full").catch(() => undefined));
  assert.deepEqual(listed, []);
});
