/** Copies between encrypted directories, with a fake clock. Opening a key takes too long for a unit test. */
import assert from "node:assert/strict";
import { mkdir, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { DeletionPause } from "../../cluster/deletion-pause.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { branchTimeline } from "../identity.ts";
import { listCopies, type RepositorySettings } from "../repository/location.ts";
import { openRepository } from "../repository/open.ts";
import { objectNames } from "../repository/record.ts";
import { createDelta, createImage, folderSettings, testWriter } from "../repository/testing/fixtures.ts";
import { readBackupStatus } from "../status.ts";
import type { BackupRecord } from "../types.ts";
import { admit } from "./admission.ts";
import { BackupCopy } from "./copier.ts";

const day = 86_400_000;

async function setUp(t: TestContext) {
  const directory = await temporaryDirectory(t);
  const store = await openEmbeddedStore({ directory: join(directory, "store") });
  t.after(() => store.close());
  const clock = { now: Date.parse("2026-03-01T02:00:00Z") };
  const deletionPause = new DeletionPause({ store, primaryStore: store, now: () => clock.now });
  const copyPath = join(directory, "copy");
  const config = testConfig(directory, {
    backup: {
      retention: "3d",
      keep: { minimum: 1, daily: 3, weekly: 0, monthly: 0 },
      delta: { retention: "1h" },
      copies: [{ name: "nas", type: "filesystem", path: copyPath }],
    },
  });
  const write = async (): Promise<number> =>
    (await store.txn({ then: [{ operation: "put", key: "kv/a", value: "1" }] })).revision;
  const files = { directory: join(directory, "data"), names: ["blobs"] };
  await mkdir(join(files.directory, "blobs"), { recursive: true });

  /** Opens a primary location, as a new leader does. */
  const open = async (name = "primary", changes: Parameters<typeof folderSettings>[1] = {}) => {
    const [location = assert.fail()] = listCopies(config.backup);
    const settings = folderSettings(join(directory, name), { copies: [location], datasets: files, ...changes });
    const primary = await openRepository(settings);
    const { writer } = await admit({ store, repository: primary, author: { ...testWriter, now: () => clock.now } });
    const copy = new BackupCopy(
      { config: () => config, store, deletionPause, settings, primary, writer, ...recordingLog() },
      location,
    );
    let last: BackupRecord | undefined;
    return {
      primary,
      writer,
      full: async (uncountedMilliseconds = 0) => {
        const image = createImage(new Map([["kv/a", "1"]]), await write(), new Date(clock.now));
        last = await primary.writeFull(image, writer, { parent: null, uncountedMilliseconds });
        return last;
      },
      delta: async () => {
        const content = createDelta((last?.toRevision ?? 0) + 1, new Date(clock.now), [[["kv/a", "2"]]]);
        last = await primary.writeDelta({ ...content, toRevision: await write(), parent: last?.id ?? null }, writer);
        return last;
      },
      /** @returns the recorded status */
      update: async () => {
        await copy.update(new AbortController().signal).catch(() => undefined);
        return (await readBackupStatus(store)).copies[0] ?? assert.fail();
      },
    };
  };
  const openCopy = (changes: Partial<RepositorySettings> = {}): Promise<BackupRepository> =>
    openRepository(folderSettings(copyPath, { create: false, ...changes }));
  const listCopy = async (): Promise<string[]> =>
    (await Promise.all(["full", "delta"].map((name) => readdir(join(copyPath, "orders", name)).catch(() => []))))
      .flat()
      .flatMap((name) => /^(.*)\.json$/.exec(name)?.[1] ?? []);
  const addFile = (name: string) => writeFile(join(files.directory, "blobs", name), name);
  return { directory, copyPath, store, clock, open, openCopy, listCopy, addFile, deletionPause };
}

const idsOf = (...records: BackupRecord[]): string[] => records.map(({ id }) => id);

async function corrupt(path: string): Promise<void> {
  await writeFile(path, (await readFile(path)).fill(0, 100, 110));
}

test("a corrupted backup and the deltas after it are not copied, and the next full backup is", async (t) => {
  const { open, listCopy, openCopy } = await setUp(t);
  const { primary, full, delta, update } = await open();
  const first = await full();
  const intact = await delta();
  const corrupted = await delta();
  await delta();
  await corrupt(join(primary.location, objectNames(corrupted.id).content));
  const status = await update();
  assert.match(status.failure ?? "", new RegExp(`${corrupted.id} was not copied: .* does not match its checksum`));
  assert.equal(status.covered_until, intact.toTime.toISOString());
  assert.deepEqual(await listCopy(), idsOf(first, intact));
  const repository = await openCopy();
  assert.deepEqual((await repository.list()).problems, []);
  assert.equal((await repository.find({ backupId: "latest" })).revision, intact.toRevision);

  await primary.remove([corrupted.id]);
  assert.match((await update()).failure ?? "", /a backup before it is unusable .*: take a full backup/);
  const next = await full();
  assert.equal((await update()).failure, null);
  assert.equal((await repository.find({ backupId: "latest" })).full.id, next.id);
});

test("a backup with a corrupted file gets no record, and a full backup repairs the files of the copy", async (t) => {
  const { open, listCopy, openCopy, addFile, copyPath, directory } = await setUp(t);
  const { primary, full, update } = await open();
  await addFile("one");
  const first = await full();
  const objects = await readdir(join(primary.location, "datasets"));
  const file = objects.find((name) => !first.datasets?.manifest.name.endsWith(name)) ?? "";
  await corrupt(join(primary.location, "datasets", file));
  assert.match((await update()).failure ?? "", /does not match its checksum/);
  assert.deepEqual(await listCopy(), []);

  await full();
  await update();
  for (const name of await readdir(join(copyPath, "orders", "datasets"))) {
    await corrupt(join(copyPath, "orders", "datasets", name));
  }
  await full();
  await update();
  const repository = await openCopy();
  await repository.restoreDatasets(await repository.find({ backupId: "latest" }), () => join(directory, "restored"));
  assert.equal(await readFile(join(directory, "restored", "one"), "utf8"), "one");
});

test("an emptied or replaced primary location deletes nothing, and retention continues in the copy", async (t) => {
  const { open, listCopy, clock, directory, addFile, copyPath, deletionPause } = await setUp(t);
  const before = await open();
  const fulls: BackupRecord[] = [];
  await addFile("old");
  for (let index = 0; index < 3; index += 1) {
    // The primary location once had a long outage, which its successor knows nothing about.
    fulls.push(await before.full(40 * day));
    await before.update();
    await rm(join(directory, "data", "blobs", "old"), { force: true });
    clock.now += day;
  }
  await rm(join(directory, "primary"), { recursive: true });
  const emptied = await before.update();
  assert.deepEqual(await listCopy(), idsOf(...fulls));
  assert.equal(emptied.oldest_revision, fulls[0]?.toRevision);

  const after = await open("replacement");
  fulls.push(await after.full());
  await deletionPause.extend(day);
  await after.update();
  assert.deepEqual(await listCopy(), idsOf(...fulls), "retention waits during the deletion pause");
  await deletionPause.resume();
  const status = await after.update();
  assert.deepEqual([status.failure, status.oldest_revision], [null, fulls[1]?.toRevision]);
  assert.deepEqual(await listCopy(), idsOf(...fulls.slice(1)));
  assert.equal((await readdir(join(copyPath, "orders", "datasets"))).length, 3, "only the three manifests remain");
});

test("a restored cluster's timeline is the newest in the copy, although its primary location is new", async (t) => {
  const { open, openCopy, store, clock } = await setUp(t);
  for (const name of ["first", "second", "third"]) {
    const { full, update, writer } = await open(name);
    assert.equal(writer.generation, 1);
    const { id } = await full();
    assert.equal((await update()).failure, null);
    assert.equal((await (await openCopy()).find({ backupId: "latest" })).full.id, id);
    await branchTimeline(store);
    clock.now += 100_000;
  }
});

test("nothing is written to a copy that has another timeline or a different key", async (t) => {
  const { open, store, clock, copyPath } = await setUp(t);
  const original = await open();
  await original.full();
  await original.update();
  const list = async (): Promise<string[]> => (await readdir(copyPath, { recursive: true })).sort();
  const objects = await list();
  const key = await readFile(join(copyPath, "orders", "key"));
  await branchTimeline(store, { ancestors: [], backup: null });
  clock.now += day;
  for (const [name, changes, finding] of [
    ["same-key", {}, /holds the backups of another timeline.*restore\.from to nas.*backup\.copies\[0\]\.prefix/],
    ["new-key", { password: "different" }, /holds backups of an unknown timeline/],
  ] as const) {
    const stranger = await open(name, changes);
    await stranger.full();
    assert.match((await stranger.update()).failure ?? "", finding);
    assert.deepEqual([await list(), await readFile(join(copyPath, "orders", "key"))], [objects, key]);
  }
});

test("a copy follows the password and the recovery keys, and is refilled after it was emptied", async (t) => {
  const { open, openCopy, copyPath, listCopy } = await setUp(t);
  const before = await open("primary", { password: "old" });
  const { id } = await before.full();
  await before.update();
  const key = await generateX25519Identity();
  const storage = { recoveryRecipients: [await identityToRecipient(key)] };
  const after = await open("primary", { password: "new", formerPasswords: ["old"], storage });
  for (const prepare of [() => Promise.resolve(), () => rm(copyPath, { recursive: true })]) {
    await prepare();
    assert.equal((await after.update()).failure, null);
    assert.deepEqual(await listCopy(), [id]);
    await assert.rejects(openCopy({ password: "old" }), { code: "backup-wrong-key" });
    for (const secret of [{ password: "new" }, { password: undefined, identity: { file: "key", keys: [key] } }]) {
      assert.equal((await (await openCopy(secret)).find({ backupId: "latest" })).full.id, id);
    }
  }
});

test("a link to the primary location is not accepted as a copy", async (t) => {
  const { open, directory, copyPath } = await setUp(t);
  const { full, update } = await open();
  await symlink(join(directory, "primary"), copyPath);
  await full();
  const { failure, covered_until: covered } = await update();
  assert.match(failure ?? "", /is the same location as backup\.storage/);
  assert.equal(covered, null);
});

test("a former leader does not bring the old key back to a copy", async (t) => {
  const { open, openCopy } = await setUp(t);
  const former = await open("primary", { password: "old" });
  await former.full();
  await former.update();
  const current = await open("primary", { password: "new", formerPasswords: ["old"] });
  const { id } = await current.full();
  await current.update();
  assert.match((await former.update()).failure ?? "", /has a different encryption key/);
  assert.equal((await (await openCopy({ password: "new" })).find({ backupId: "latest" })).full.id, id);
});

test("a new primary location continues a copy that has missed a rotation", async (t) => {
  const { open, openCopy } = await setUp(t);
  const before = await open("lost", { password: "old" });
  const first = await before.full();
  await before.update();
  const after = await open("replacement", { password: "new", formerPasswords: ["old"] });
  const second = await after.full();
  assert.equal((await after.update()).failure, null);
  const copy = await openCopy({ password: "new" });
  assert.deepEqual(idsOf(...(await copy.list()).backups), idsOf(first, second));
  assert.deepEqual(copy.context.keyring?.slice(1), before.primary.context.keyring);
});
