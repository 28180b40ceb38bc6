/** Key creation and password rotation. These tests run scrypt for every attempt, which is too slow for the unit tests. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { folderFor, temporaryFolder } from "../../../test/support/temporary.ts";
import { BackupError } from "../errors.ts";
import type { BackupRepository } from "./repository.ts";
import { readAll } from "./content.ts";
import { readManifest } from "./datasets.ts";
import { replaceKey } from "./key.ts";
import { addPassword, openRepository } from "./open.ts";
import { readFiles, writeFiles } from "./testing/dataset-fixture.ts";
import { allEntries, createDelta, folderSettings, createImage, testWriter, testPassword } from "./testing/fixtures.ts";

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
  // The restored node's data directory still lists the password of an earlier, empty cluster.
  await openRepository({ ...settings("new", ["of the empty cluster"]), isRotated: true });
  await openRepository(settings("old"));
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

function backUp(repository: BackupRepository, revision: number) {
  return repository.writeFull(createImage(new Map([["kv/a", String(revision)]]), revision, noon), testWriter);
}

async function decrypts({ context: { objectStore, cipher } }: BackupRepository, name: string): Promise<boolean> {
  const stored = (await objectStore.get(name)) ?? assert.fail(`${name} is missing`);
  return readAll(cipher.decrypt(stored), Infinity).then(
    () => true,
    () => false,
  );
}

test("the old key decrypts nothing that is written after a rotation, and all backups restore", async (t) => {
  const path = folderFor(t);
  const directory = folderFor(t);
  const datasets = { directory, names: ["blobs"] };
  const listObjects = async (): Promise<string[]> => Object.keys(await readFiles(join(path, "orders")));
  await writeFiles(directory, { "blobs/before": "1" });
  const old = await openRepository(folderSettings(path, { password: "old", datasets }));
  const first = await backUp(old, 10);
  const earlier = await listObjects();

  const rotated = await openRepository(folderSettings(path, { password: "new", formerPasswords: ["old"], datasets }));
  await writeFiles(directory, { "blobs/after": "2" });
  await rotated.writeDelta({ ...createDelta(11, noon, [[["kv/a", "11"]]]), parent: first.id }, testWriter);
  const second = await backUp(rotated, 12);
  const later = (await listObjects()).filter((name) => !earlier.includes(name));
  const files = (await readManifest(rotated.context, second)).map(({ name }) => name);
  assert.equal(later.length, 8, "two backups with their records and manifests, and each file once");
  for (const name of [...later, ...files]) assert.equal(await decrypts(old, name), false, name);

  const reader = await openRepository(folderSettings(path, { password: "new", create: false }));
  for (const revision of [10, 11, 12]) {
    const point = await reader.find({ backupId: "latest", revision });
    const target = folderFor(t);
    assert.deepEqual(await allEntries((await reader.open(point)).entries()), [{ key: "kv/a", value: `${revision}` }]);
    await reader.restoreDatasets(point, () => target);
    assert.deepEqual(await readFiles(target), revision === 10 ? { before: "1" } : { before: "1", after: "2" });
  }
});

test("backups in format 1 restore after a rotation", async (t) => {
  const path = folderFor(t);
  cpSync(join(import.meta.dirname, "fixtures/format-1"), join(path, "orders"), { recursive: true });
  const read = async (password: string) => {
    const repository = await openRepository(folderSettings(path, { password, create: false }));
    return allEntries((await repository.open(await repository.find({ backupId: "latest" }))).entries());
  };
  const entries = await read(testPassword);
  assert.notEqual(entries.length, 0);
  await openRepository(folderSettings(path, { password: "new", formerPasswords: [testPassword] }));
  assert.deepEqual(await read("new"), entries);
});

test("nodes that rotate at once agree on the key, and a password that is used again gets a new one", async (t) => {
  const path = folderFor(t);
  const open = async (password: string, ...formerPasswords: string[]) =>
    (await openRepository(folderSettings(path, { password, formerPasswords, isRotated: true }))).context.keyring ?? [];
  const first = await open("a");
  const [one, other] = await Promise.all([open("b", "a"), open("b", "a")]);
  assert.deepEqual([one.slice(1), other, await open("b", "a")], [first, one, one]);
  const again = await open("a", "b");
  assert.deepEqual([again.slice(1), new Set(again).size], [one, one.length + 1]);
});

test("the next writer completes a rotation that crashed, even if it never had the old password", async (t) => {
  const path = folderFor(t);
  const snapshot = folderFor(t);
  const key = await generateX25519Identity();
  const storage = { recoveryRecipients: [await identityToRecipient(key)] };
  await openRepository(folderSettings(path, { password: "old", storage }));
  await addPassword(folderSettings(path, { password: "old", create: false }), "added");
  cpSync(path, snapshot, { recursive: true });
  await openRepository(folderSettings(snapshot, { password: "new", formerPasswords: ["old"], storage }));
  writeFileSync(join(path, "orders/key"), readFileSync(join(snapshot, "orders/key")));

  const { id } = await backUp(await openRepository(folderSettings(path, { password: "new", storage })), 10);
  await assert.rejects(openRepository(folderSettings(path, { password: "added" })), { code: "backup-wrong-key" });
  const recovered = await openRepository(
    folderSettings(path, { identity: { file: "key", keys: [key] }, create: false }),
  );
  assert.equal((await recovered.find({ backupId: "latest" })).full.id, id);
});

test("a key that an earlier release only re-encrypted survives an upgrade, but not a rotation", async (t) => {
  const path = folderFor(t);
  const { objectStore, keyring = assert.fail() } = (await openRepository(folderSettings(path, { password: "old" })))
    .context;
  await replaceKey(objectStore, keyring, "new");
  const settings = folderSettings(path, { password: "new", formerPasswords: ["old"] });
  assert.deepEqual((await openRepository(settings)).context.keyring, keyring);
  assert.deepEqual((await openRepository({ ...settings, isRotated: true })).context.keyring?.slice(1), keyring);
});

test("a reader does not rotate the password", async (t) => {
  const path = folderFor(t);
  await openRepository(folderSettings(path, { password: "old" }));
  const before = await readFiles(path);
  await openRepository(folderSettings(path, { password: "new", formerPasswords: ["old"], create: false }));
  assert.deepEqual(await readFiles(path), before);
});

test("concurrent key creation ends with a single shared key", async () => {
  using folder = temporaryFolder();
  const opened = await Promise.all(Array.from({ length: 4 }, () => openRepository(folderSettings(folder.path))));
  for (const [index, repository] of opened.entries()) {
    await repository.writeFull(createImage(new Map([["kv/a", String(index)]]), 1 + index, noon), testWriter);
  }
  const { backups, problems } = await (await openRepository(folderSettings(folder.path))).list();
  assert.deepEqual([backups.length, problems], [4, []]);
  assert.deepEqual(readdirSync(join(folder.path, "orders")).sort(), ["full", "key"]);
});
