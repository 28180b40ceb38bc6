import assert from "node:assert/strict";
import { rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import type { BackupRecord } from "../types.ts";
import type { BackupRepository } from "./repository.ts";
import { openRepository } from "./open.ts";
import { MockS3, sendError } from "./testing/mock-s3.ts";
import { allEntries, folderSettings, createImage, testWriter } from "./testing/fixtures.ts";

function backUp(repository: BackupRepository, revision: number): Promise<BackupRecord> {
  const at = new Date(Date.UTC(2026, 0, revision));
  return repository.writeFull(createImage(new Map([["kv/a", String(revision)]]), revision, at), testWriter);
}

async function twoBackups(t: TestContext): Promise<{ s3: MockS3; older: BackupRecord; newer: BackupRecord }> {
  const s3 = await MockS3.start(t);
  const repository = await s3.repository();
  return { s3, older: await backUp(repository, 1), newer: await backUp(repository, 2) };
}

function failReads(s3: MockS3, affects: (name: string) => boolean, status: number, code: string): void {
  s3.intercept = ({ method, name }, response) => {
    if (method === "GET" && name !== "" && affects(name)) sendError(response, status, code);
  };
}

for (const [suffix, status, error, code, cause] of [
  ["json", 403, "InvalidObjectState", "backup-archived", /restore the object from the archive tier/],
  ["data", 403, "InvalidObjectState", "backup-archived", /restore the object from the archive tier/],
  ["json", 403, "AccessDenied", "backup-permission", /needs s3:GetObject/],
  ["json", 500, "InternalError", "backup-storage-unavailable", /InternalError/],
] as const) {
  test(`${error} on one .${suffix} object affects only its backup, and only while it lasts`, async (t) => {
    const { s3, older, newer } = await twoBackups(t);
    const name = `full/${older.id}.${suffix}`;
    const object = s3.objects.get(name);
    assert.ok(object);
    if (code === "backup-archived") s3.objects.set(name, { ...object, storageClass: "GLACIER" });
    failReads(s3, (each) => each === name, status, error);

    const repository = await s3.repository();
    const { backups, problems } = await repository.list();
    assert.deepEqual([backups, problems.map(({ id, code }) => [id, code])], [[newer], [[older.id, code]]]);
    assert.match(problems[0]?.reason ?? "", cause);
    const state = await repository.open(await repository.find({ backupId: "latest" }));
    assert.deepEqual(await allEntries(state.entries()), [{ key: "kv/a", value: "2" }]);
    const newest = await backUp(repository, 3);

    s3.intercept = () => undefined;
    assert.deepEqual(await repository.list(), { backups: [older, newer, newest], problems: [] });
  });
}

for (const [status, error, code] of [
  [500, "InternalError", "backup-storage-unavailable"],
  [403, "AccessDenied", "backup-permission"],
] as const) {
  test(`${error} on every read fails the listing`, async (t) => {
    const { s3 } = await twoBackups(t);
    failReads(s3, () => true, status, error);
    await assert.rejects((await s3.repository()).list(), { code });
  });
}

test("without a key, opening skips an archived record, and creates no key if all are archived", async (t) => {
  const { s3, newer } = await twoBackups(t);
  failReads(s3, (name) => name.includes(newer.id), 403, "InvalidObjectState");
  await assert.rejects(s3.repository({ encryption: true }, { create: false }), { message: /are not encrypted/ });
  failReads(s3, (name) => name.startsWith("full/"), 403, "InvalidObjectState");
  await assert.rejects(s3.repository({ encryption: true }), { code: "backup-archived" });
  assert.equal(s3.objects.has("key"), false);
});

test("an unreadable file in a directory is a problem of its backup, which does not count as unfinished", async (t) => {
  const path = folderFor(t);
  const repository = await openRepository(folderSettings(path, { storage: { encryption: false } }));
  const older = await backUp(repository, 1);
  const newer = await backUp(repository, 2);
  const record = join(path, "orders", "full", `${older.id}.json`);
  // A symlink loop fails for root too, unlike a missing permission.
  await rm(record);
  await symlink(record, record);
  const { backups, problems } = await repository.list();
  assert.deepEqual([backups, problems.map(({ code }) => code)], [[newer], ["backup-storage-unavailable"]]);
});
