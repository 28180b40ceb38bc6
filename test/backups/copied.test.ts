/** Backups that are copied to another location file by file, in random order. TEST_SEED reproduces the order. */
import assert from "node:assert/strict";
import { cp, readdir, rm } from "node:fs/promises";
import { join, relative } from "node:path";
import { test } from "node:test";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { objectNames } from "../../node-runtime/backup/repository/record.ts";
import { createDelta, folderSettings, createImage } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { planBootstrap } from "../../node-runtime/backup/restore/bootstrap.ts";
import type { BackupRecord } from "../../node-runtime/backup/types.ts";
import { testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { Random, testSeed } from "../support/random.ts";
import { createNodeSetup } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { createWriter, run, runProcess } from "./restore-support.ts";

const storage = { encryption: false, prefix: "" };

/** Writes two full backups, each followed by incremental backups. Each revision adds a key. */
async function backUp(folder: string): Promise<BackupRecord[]> {
  const repository = await openRepository(folderSettings(folder, { storage, password: undefined }));
  const began = Date.now() - 3_600_000;
  const timeAt = (revision: number) => new Date(began + revision * 1_000);
  const entry = (revision: number) => [`kv/${revision}`, "1"] as const;
  const full = (revision: number) => {
    const state = new Map(Array.from({ length: revision }, (_, index) => entry(index + 1)));
    return repository.writeFull(createImage(state, revision, timeAt(revision)), createWriter());
  };
  const delta = (revision: number) =>
    repository.writeDelta(createDelta(revision, timeAt(revision - 1), [[entry(revision)]]), createWriter());
  const records = [await full(1), await delta(2), await delta(3), await full(4), await delta(5), await delta(6)];
  await repository.close();
  return records;
}

test(`after each file, restores the newest complete state and reports the rest (seed ${testSeed})`, async (t) => {
  const source = folderFor(t);
  const records = await backUp(source);
  const files = (await readdir(source, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(source, join(parentPath, name)))
    .sort();
  const node = await createNodeSetup({ cluster: { name: "test" }, consensus: { engine: "embedded" } });
  t.after(() => node.remove());
  const random = new Random(testSeed);
  for (let round = 0; round < 3; round += 1) {
    const copy = folderFor(t);
    const arrived = new Set<string>();
    for (const file of random.shuffle(files)) {
      await cp(join(source, file), join(copy, file));
      arrived.add(file);
      const partsOf = ({ id }: BackupRecord) =>
        Object.values(objectNames(id)).filter((name) => arrived.has(name)).length;
      const whole = records.filter((record) => partsOf(record) === 2);
      let reached = whole.findLast(({ kind }) => kind === "full")?.toRevision ?? 0;
      for (const { toRevision } of whole) if (reached > 0 && toRevision === reached + 1) reached = toRevision;

      const words = ["--config", node.file, "--from", copy, "--copied", "--force", "--json"];
      const { code, out, errors } = await run("restore-data", ...words);
      const about = `with ${[...arrived].join(", ")}\n${errors}`;
      assert.equal(code, reached === 0 ? 1 : 0, about);
      if (reached === 0) continue;
      assert.equal((JSON.parse(out) as { keys: number }).keys, reached, about);
      const reported = errors.split("\n").filter((line) => line.startsWith("skipped: "));
      assert.deepEqual(
        records.filter(({ id }) => reported.some((line) => line.includes(id))),
        records.filter((record) => record.toRevision > reached && partsOf(record) > 0),
        about,
      );
    }
  }
});

test("a drill fails on a copy that stays empty, and reports the age of a stale copy", async (t) => {
  const source = folderFor(t);
  const copy = folderFor(t);
  const [first, , third] = await backUp(source);
  assert.ok(first !== undefined && third !== undefined);
  const node = await createNodeSetup({ cluster: { name: "test" }, consensus: { engine: "embedded" } });
  t.after(() => node.remove());
  const drill = async (...words: readonly string[]) => {
    const { out } = await runProcess("drill", "--config", node.file, "--from", copy, "--json", ...words);
    return (JSON.parse(out) as { result: { at: string; reason: string | null; rpo_seconds: number | null } }).result;
  };
  assert.match((await drill("--copied")).reason ?? "", /this location has no full backup/);

  for (const name of [first, third].flatMap(({ id }) => Object.values(objectNames(id)))) {
    await cp(join(source, name), join(copy, name));
  }
  assert.match((await drill()).reason ?? "", /revisions 2 to 2 are missing from the backups/);
  const { at, reason, rpo_seconds: rpo } = await drill("--copied");
  assert.deepEqual([reason, rpo], [null, (Date.parse(at) - first.toTime.getTime()) / 1000]);
});

test("the restore option selects a revision or a timeline, and tolerates a gap only in a copy", async (t) => {
  const from = folderFor(t);
  const records = await backUp(from);
  const findRevision = async (restore: object) => {
    const config = testConfig(folderFor(t), { cluster: { name: "test" }, restore: { from, ...restore } });
    return (await planBootstrap(config, config.restore ?? assert.fail())).revision;
  };
  assert.equal(await findRevision({ revision: 2 }), 2);
  for (const name of Object.values(objectNames(records[4]?.id ?? ""))) await rm(join(from, name));
  await assert.rejects(findRevision({}), { code: "backup-gap" });
  assert.equal(await findRevision({ copied: true }), 4);

  const repository = await openRepository(folderSettings(from, { storage, password: undefined }));
  const { timeline } = createWriter();
  const successor = { ...createWriter(), timeline: "00000000000000b2", generation: 2, ancestors: [timeline] };
  await repository.writeFull(createImage(new Map(), 50, new Date()), successor);
  await repository.close();
  assert.equal(await findRevision({}), 50);
  const restore = { timeline, copied: true };
  assert.equal(await findRevision(restore), 4);
});
