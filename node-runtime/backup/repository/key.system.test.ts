/** Password rotation. These tests run scrypt for every attempt, which is too slow for the unit tests. */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import { BackupError } from "../errors.ts";
import { addPassword, openRepository } from "./open.ts";
import { folderSettings, createImage, testWriter, testPassword } from "./testing/fixtures.ts";

const noon = new Date("2026-11-20T12:00:00Z");

test("after a rotation, the new password opens earlier backups and the old one does not", async () => {
  using folder = temporaryFolder();
  const open = async (password: string, formerPasswords: readonly string[] = []): Promise<void> => {
    const repository = await openRepository(folderSettings(folder.path, { password, formerPasswords }));
    await repository.close();
  };
  const isWrong = (error: unknown): boolean => error instanceof BackupError && error.code === "backup-wrong-key";
  await open(testPassword);
  await assert.rejects(open("another password"), isWrong);
  await assert.rejects(open("another password", ["neither"]), isWrong);
  await open("another password", ["neither", testPassword]);
  await open("another password");
  await assert.rejects(open(testPassword), isWrong);
});

test("an added password opens the backups too, until a password is replaced", async () => {
  using folder = temporaryFolder();
  const settings = (password: string, formerPasswords: string[] = []) =>
    folderSettings(folder.path, { password, formerPasswords });
  const repository = await openRepository(settings("old"));
  const { id } = await repository.writeFull(createImage(new Map([["kv/a", "1"]]), 10, noon), testWriter);
  await addPassword({ ...settings("old"), create: false }, "new");
  assert.equal((await (await openRepository(settings("new"))).list()).backups[0]?.id, id);
  await openRepository(settings("rotated", ["new"]));
  assert.deepEqual(readdirSync(join(folder.path, "orders", "passwords")), []);
  await assert.rejects(openRepository(settings("old")), { code: "backup-wrong-key" });
});

test("a full backup stores the key again if the location was emptied while it was open", async () => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const location = join(folder.path, "orders");
  for (const name of readdirSync(location)) rmSync(join(location, name), { recursive: true });
  const full = await repository.writeFull(createImage(new Map([["a", "1"]]), 10, new Date()), testWriter);
  const reopened = await openRepository(folderSettings(folder.path, { create: false }));
  assert.equal((await reopened.find({ backupId: "latest" })).full.id, full.id);
});
