import assert from "node:assert/strict";
import { readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import type { RestoreRequest } from "../types.ts";
import { encodeRecord } from "./record.ts";
import { DatasetFixture, readFiles, writeFiles } from "./testing/dataset-fixture.ts";

async function restore(t: TestContext, fixture: DatasetFixture, request: Partial<RestoreRequest> = {}) {
  const repository = fixture.open([]);
  const target = folderFor(t);
  await repository.restoreDatasets(await repository.find({ backupId: "latest", ...request }), (name) =>
    join(target, name),
  );
  return readFiles(target);
}

test("full, incremental and point-in-time restores have the files of their time", async (t) => {
  const fixture = new DatasetFixture(t);
  const first = { "blobs/a": "first secret", "blobs/sub/dir/empty": "" };
  await writeFiles(fixture.data, { ...first, "blobs/.upload": "partial", "models/m": "not backed up" });
  const full = await fixture.backUpFully();
  await writeFiles(fixture.data, { "blobs/b": "second" });
  await rm(join(fixture.data, "blobs/a"));
  const deletion = await fixture.backUpIncrementally();
  await writeFiles(fixture.data, { "blobs/c": "third" });
  await fixture.backUpIncrementally();

  assert.deepEqual(await restore(t, fixture, { backupId: full.id }), first);
  assert.deepEqual(await restore(t, fixture, { revision: deletion.fromRevision }), { ...first, "blobs/b": "second" });
  assert.deepEqual(await restore(t, fixture), { "blobs/sub/dir/empty": "", "blobs/b": "second", "blobs/c": "third" });
  for (const stored of Object.values(await readFiles(fixture.location))) assert.match(stored, /^age-encryption/);
});

test("only a backup with datasets has format 3, which earlier releases reject", async (t) => {
  const fixture = new DatasetFixture(t);
  const withDatasets = await fixture.backUpFully();
  fixture.repository = fixture.open([]);
  const without = await fixture.backUpFully();
  assert.match(encodeRecord(withDatasets).toString(), /^\{"format":3,.*"datasets":\{"names":\["blobs"\]/);
  assert.match(encodeRecord(without).toString(), /^\{"format":2,.*"took_milliseconds":\d+,"checksum"/);
  assert.deepEqual((await fixture.open().list()).backups, [withDatasets, without]);
});

test("a file is stored again only if its content has changed, also after a restart", async (t) => {
  const fixture = new DatasetFixture(t);
  await writeFiles(fixture.data, { "blobs/a": "one", "blobs/b": "two" });
  const backups = [await fixture.backUpFully(), await fixture.backUpIncrementally()];
  assert.deepEqual(backups[1]?.datasets, backups[0]?.datasets);
  fixture.repository = fixture.open();
  await writeFiles(fixture.data, { "blobs/a": "one", "blobs/b": "TWO" });
  backups.push(await fixture.backUpFully());
  assert.equal((await fixture.objects(...backups)).length, 3);
  assert.deepEqual(await restore(t, fixture), { "blobs/a": "one", "blobs/b": "TWO" });
});

test("a missing or corrupted object fails a restore, and the next full backup replaces it", async (t) => {
  const flipByte = async (path: string): Promise<void> => {
    const bytes = await readFile(path);
    await writeFile(
      path,
      bytes.map((byte, index) => (index === bytes.length - 1 ? byte ^ 1 : byte)),
    );
  };
  for (const corrupt of [rm, flipByte]) {
    const fixture = new DatasetFixture(t);
    await writeFiles(fixture.data, { "blobs/a": "one" });
    const [object = ""] = await fixture.objects(await fixture.backUpFully());
    await corrupt(object);
    await assert.rejects(restore(t, fixture), { code: "backup-damaged", message: /its file blobs\/a / });
    const { datasets } = await fixture.backUpFully();
    assert.deepEqual(await restore(t, fixture), { "blobs/a": "one" });
    await corrupt(join(fixture.location, datasets?.manifest.name ?? ""));
    await assert.rejects(restore(t, fixture), { code: "backup-damaged", message: /its list of files/ });
  }
});

test("no backup is recorded if a file cannot be stored", async (t) => {
  const fixture = new DatasetFixture(t);
  await writeFiles(fixture.data, { "blobs/a": "one" });
  await writeFile(join(fixture.location, "datasets"), "a file in place of the folder");
  await assert.rejects(fixture.backUpFully(), { message: /writing datasets\// });
  await symlink("a", join(fixture.data, "blobs/link"));
  await assert.rejects(fixture.backUpFully(), { message: /blobs\/link cannot be backed up/ });
  assert.deepEqual(await readdir(join(fixture.location, "full")), []);
});

test("retention removes a file only if it is old, of its own timeline, and certainly unused", async (t) => {
  const fixture = new DatasetFixture(t);
  await writeFiles(fixture.data, { "blobs/kept": "one", "blobs/deleted": "two" });
  const old = await fixture.backUpFully();
  await rm(join(fixture.data, "blobs/deleted"));
  const recent = await fixture.backUpFully();
  const later = { ...fixture.writer, now: () => Date.now() + 2 * 86_400_000 };
  const remainingAfter = async (writer: typeof later): Promise<number> => {
    await fixture.open().removeUnusedFiles(writer);
    return (await fixture.objects()).length;
  };
  assert.equal(await remainingAfter(later), 4, "both backups refer to them");
  await fixture.repository.remove([old.id]);
  assert.equal(await remainingAfter(fixture.writer), 4, "they are young");
  assert.equal(await remainingAfter({ ...later, timeline: "00000000000000b2" }), 4, "they are another timeline's");
  const unreadable = join(fixture.location, "full", `${old.id}.json`);
  await writeFile(unreadable, "corrupted");
  assert.equal(await remainingAfter(later), 4, "an unreadable record may refer to them");
  await rm(unreadable);
  assert.equal(await remainingAfter(later), 2);
  assert.deepEqual(await restore(t, fixture), { "blobs/kept": "one" });

  await fixture.repository.remove([recent.id]);
  await fixture.repository.removeUnusedFiles(later);
  assert.equal((await fixture.objects()).length, 2, "the writer will reuse them");
});

test("files are stored in parallel, and a running backup is not a problem", async (t) => {
  const fixture = new DatasetFixture(t);
  const files = { "blobs/a": "1", "blobs/b": "2", "blobs/c": "3" };
  await writeFiles(fixture.data, files);
  const { repository } = fixture;
  const { objectStore } = repository.context;
  const saturated = Promise.withResolvers<undefined>();
  const released = Promise.withResolvers<undefined>();
  const put = objectStore.put.bind(objectStore);
  let uploads = 0;
  objectStore.put = async (name, content) => {
    if (name.startsWith("datasets/")) {
      uploads += 1;
      if (uploads === 2) saturated.resolve(undefined);
      await released.promise;
    }
    return put(name, content);
  };
  const backup = fixture.backUpFully();
  await saturated.promise;
  assert.deepEqual(await repository.list(), { backups: [], problems: [] });
  assert.partialDeepStrictEqual(repository.inProgress, [{ kind: "full", files: 0, totalFiles: 3 }]);
  assert.equal(uploads, objectStore.concurrency);
  released.resolve(undefined);
  await backup;
  assert.deepEqual(repository.inProgress, []);
  assert.deepEqual(await restore(t, fixture), files);
});
