import assert from "node:assert/strict";
import { readdir, rm } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import type { Dataset } from "@quorumkit/schema/internal/workloads.ts";
import { folderFor } from "../../../test/support/temporary.ts";
import { testConfig } from "../../node/testing/in-process-node.ts";
import { DatasetFixture, readFiles, writeFiles } from "../repository/testing/dataset-fixture.ts";
import { runDrill } from "./drill.ts";
import { restoreData } from "./restore-data.ts";

const datasets: readonly Dataset[] = [
  { name: "blobs", kind: "primary", backup: true, replication: "regional" },
  { name: "index", kind: "derived", backup: false, replication: "regional" },
  { name: "cache", kind: "primary", backup: false, replication: "regional" },
];
const existing = { "blobs/newer": "newer", "index/i": "stale", "cache/c": "cached" };

async function setUp(t: TestContext) {
  const fixture = new DatasetFixture(t);
  await writeFiles(fixture.data, { "blobs/a": "one" });
  const directory = folderFor(t);
  await writeFiles(directory, existing);
  const config = testConfig(directory, { node: { id: "n1" }, cluster: { name: "orders" } });
  const common = { config, backupId: "latest", onProgress: () => undefined };
  const { signal } = t;
  const openRepository = () => Promise.resolve(fixture.open([]));
  return {
    fixture,
    directory,
    restore: (declared = datasets, time = Date.now()) =>
      restoreData({ ...common, repository: fixture.open([]), force: true, datasets: declared, now: () => time }),
    drill: async () =>
      (await runDrill({ ...common, datasets, openRepository, coveredUntil: null, environment: {}, signal })).result,
    files: async () =>
      Object.fromEntries(
        Object.entries(await readFiles(directory)).filter(([path]) => /^(blobs|index|cache)\//.test(path)),
      ),
  };
}

test("a restore replaces backed-up datasets, removes derived ones and keeps the others", async (t) => {
  const { fixture, restore, files } = await setUp(t);
  await fixture.backUpFully();
  const { point } = await restore(datasets, 0);
  const old = "blobs/.replaced-1970-01-01T00-00-00-000Z/newer";
  assert.deepEqual(await files(), { "blobs/a": "one", [old]: "newer", "cache/c": "cached" });
  assert.deepEqual(point.warnings, []);
});

test("a missing file fails a drill and a restore, and the node's files stay", async (t) => {
  const { fixture, directory, restore, drill, files } = await setUp(t);
  const [object = ""] = await fixture.objects(await fixture.backUpFully());
  await rm(object);
  const { succeeded, reason } = await drill();
  assert.equal(succeeded, false);
  assert.match(reason ?? "", /its file blobs\/a is missing/);
  await assert.rejects(restore(), { code: "backup-damaged" });
  assert.deepEqual(await files(), existing);
  assert.ok(!(await readdir(directory)).some((name) => name.startsWith("restoring-")));
});

test("a backup without a declared dataset fails a drill, and a restore of it warns and keeps the files", async (t) => {
  const { fixture, restore, drill, files } = await setUp(t);
  fixture.repository = fixture.open([]);
  await fixture.backUpFully();
  assert.match((await drill()).reason ?? "", /does not contain the files of blobs/);
  assert.match((await restore()).point.warnings.join(), /does not contain the files of blobs/);
  assert.deepEqual(await files(), { "blobs/newer": "newer", "cache/c": "cached" });
});

test("a backup with an undeclared dataset is not restored", async (t) => {
  const { fixture, restore, files } = await setUp(t);
  await fixture.backUpFully();
  await assert.rejects(restore([]), { code: "restore-failed", message: /contains the dataset blobs/ });
  assert.deepEqual(await files(), existing);
});
