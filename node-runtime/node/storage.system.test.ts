/** The `storage` options of a single node, with the real command. */
import assert from "node:assert/strict";
import { cp, lstat, mkdir, readdir, readFile, rename, stat, symlink, utimes, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { backUpSingleNode, createBackupFolder, runProcess } from "../../test/backups/restore-support.ts";
import { createNodeSetup, launch, type NodeSetup, spawnNode } from "../../test/support/running-cluster.ts";
import { until } from "../../test/support/until.ts";
import { exists } from "../common/files.ts";
import { createTemporaryDirectory } from "../common/temporary-files.ts";
import { moveDataAside } from "../fault-tolerance/reconciler/actions/local-node.ts";
import { call, testConfig } from "./testing/in-process-node.ts";

async function createSetup(t: TestContext): Promise<NodeSetup & { data: string; volume: string; path: string }> {
  const setup = await createNodeSetup({ cluster: { name: "test" } });
  t.after(() => setup.remove());
  const volume = join(setup.directory, "volume");
  await mkdir(volume);
  return { ...setup, data: join(setup.directory, "data"), volume, path: join(volume, "coordinator.db") };
}

async function start(t: TestContext, setup: NodeSetup, environment: Record<string, string> = {}) {
  const node = await spawnNode(setup, environment);
  t.after(() => node.process.kill("SIGKILL"));
  return {
    ...node,
    put: async (value: string, key = "k"): Promise<void> => {
      assert.equal(
        (await call(setup.url, `/api/v1/kv/${key}`, { method: "PUT", body: JSON.stringify(value) })).status,
        200,
      );
    },
    get: async (): Promise<unknown> => (await call(setup.url, "/api/v1/kv/k")).body["value"],
    stop: (signal: NodeJS.Signals = "SIGTERM") => {
      node.process.kill(signal);
      return node.ended;
    },
  };
}

async function assertRefused(t: TestContext, setup: NodeSetup, reason: RegExp): Promise<void> {
  const node = launch(setup);
  t.after(() => node.process.kill("SIGKILL"));
  assert.equal(await Promise.race([node.ended, node.logged("ready").catch(() => node.ended)]), 1);
  assert.match(node.errors() + JSON.stringify(node.records), reason);
}

const keptMessage = "storage.database.path applies only to a new database; this node keeps using its existing one";

test("a node that set database.path while it had no effect keeps its data, and can move it as documented", async (t) => {
  const setup = await createSetup(t);
  const before = await start(t, setup);
  await before.put("only in the WAL");
  await before.stop("SIGKILL");

  await writeFile(setup.path, "the old system's database");
  await setup.write({ storage: { database: { path: setup.path } } });
  const upgraded = await start(t, setup);
  assert.equal(await upgraded.get(), "only in the WAL");
  await upgraded.logged(keptMessage);
  assert.equal(await readFile(setup.path, "utf8"), "the old system's database");
  await upgraded.stop();

  const entry = join(setup.data, "store", "store.sqlite");
  assert.equal(await exists(`${entry}-wal`), false);
  await rename(entry, setup.path);
  await symlink(setup.path, entry);
  const moved = await start(t, setup);
  assert.equal(await moved.get(), "only in the WAL");
  assert.ok(!moved.records.some(({ msg }) => msg === keptMessage));
});

test("a new database is created at DB_PATH, and is never lost, shared or replaced silently", async (t) => {
  const setup = await createSetup(t);
  const { path, volume, data } = setup;
  const first = await start(t, setup, { DB_PATH: path });
  await first.put("backed up");
  assert.ok((await stat(`${path}-wal`)).size > 0);
  const backups = await createBackupFolder(t);
  await backUpSingleNode(backups, data);
  await first.put("latest");

  const other = await createSetup(t);
  await other.write({ storage: { database: { path } } });
  await assertRefused(t, other, /already exists, but does not belong to this data directory/);
  await cp(data, other.data, { recursive: true });
  await assertRefused(t, other, /is in use by another node/);
  await first.stop("SIGKILL");

  // The volume is not mounted. Neither an empty store nor an older backup may take its place.
  await rename(volume, `${volume}-unmounted`);
  await mkdir(volume);
  await setup.write({ ...backups.config, restore: { from: backups.path }, storage: { database: { path } } });
  await assertRefused(t, setup, /is missing or inaccessible; mount its volume/);
  assert.match((await runProcess("recover", "--config", setup.file)).out, /check that its volume is mounted/);
  assert.deepEqual(await readdir(volume), []);
  await rename(`${volume}-unmounted`, volume);

  await setup.write({ ...backups.config, storage: { database: { path: join(volume, "changed.db") } } });
  const changed = await start(t, setup);
  assert.equal(await changed.get(), "latest");
  await changed.stop();

  await setup.write({ ...backups.config, storage: { database: { path } } });
  const restore = ["restore-data", "--config", setup.file, "--backup-id", "latest"];
  assert.notEqual((await runProcess(...restore)).code, 0);
  const old = await readFile(path);
  const forced = await runProcess(...restore, "--force");
  assert.equal(forced.code, 0, forced.errors);
  const restored = await start(t, setup);
  assert.equal(await restored.get(), "backed up");
  assert.deepEqual(await readFile(path), old);
});

test("a database inside the data directory moves with it, and recovery frees its path", async (t) => {
  const setup = await createSetup(t);
  const getStorage = (directory: string) => ({
    data_dir: directory,
    database: { path: join(directory, "db", "a.db") },
  });
  await setup.write({ storage: getStorage(setup.data) });
  const first = await start(t, setup);
  await first.put("kept");
  await first.stop();
  const directory = `${setup.data}-moved`;
  await rename(setup.data, directory);
  await setup.write({ storage: getStorage(directory) });
  const moved = await start(t, setup);
  assert.equal(await moved.get(), "kept");
  await moved.stop();

  const aside = await moveDataAside(testConfig(directory), Date.now());
  assert.ok((await stat(join(aside ?? "", "store.sqlite"))).size > 0);
  assert.equal(await (await start(t, setup)).get(), undefined);
  assert.ok((await lstat(join(directory, "db", "a.db"))).isFile());
});

test("database.path in a directory that does not exist is rejected", async (t) => {
  const setup = await createSetup(t);
  await setup.write({ storage: { database: { path: join(setup.volume, "missing", "a.db") } } });
  await assertRefused(t, setup, /storage.database.path: cannot create .* its directory must exist/);
});

test("SQLite uses cache_size and synchronous, and memory_limit caps the cache without failing anything", async (t) => {
  const setup = await createSetup(t);
  const open = async (database: object, resources: object = {}) => {
    await setup.write({ storage: { database }, resources });
    const node = await start(t, setup);
    const { cache_pages: pages, synchronous } = await node.logged("opened the database");
    return { node, pragmas: [pages, synchronous] };
  };
  const tuned = await open({ cache_size: 30_000, synchronous: "EXTRA" });
  assert.deepEqual(tuned.pragmas, [30_000, "EXTRA"]);
  await tuned.node.stop();
  const small = await open({ cache_size: 1_000_000 }, { limits: { memory: "256Mi" } });
  assert.deepEqual(small.pragmas, [16_384, "FULL"]);
  await small.node.stop();

  const { node, pragmas } = await open({ cache_size: 30_000, memory_limit: "16Mi" });
  assert.deepEqual(pragmas, [2_048, "FULL"]);
  await Promise.all(Array.from({ length: 200 }, (_, index) => node.put("x".repeat(200_000), `large-${index}`)));
  assert.ok((await backUpSingleNode(await createBackupFolder(t), setup.data)).sizeBytes > 0);
});

test("temp_dir is used if it is safe and large enough, and only the node's expired files are deleted", async (t) => {
  const setup = await createSetup(t);
  const storage = { temp_dir: setup.volume, retention_period: "2h", cleanup_interval: "1m" };
  const create = async (overrides: object = {}, data = setup.data): Promise<string> =>
    (await createTemporaryDirectory(testConfig(data, { storage: { ...storage, ...overrides } }), 1)).path;
  const age = (path: string, hours: number): Promise<void> => {
    const at = new Date(Date.now() - hours * 3_600_000);
    return utimes(path, at, at);
  };
  const expired = await create();
  const recent = await create();
  const otherNode = await create({}, `${setup.data}-2`);
  assert.equal(dirname(expired), setup.volume);
  assert.equal((await stat(expired)).mode & 0o777, 0o700);
  await writeFile(setup.path, "not ours");
  const fallback = await create({ temp_dir: join(setup.path, "not-a-directory") });
  assert.equal(dirname(fallback), join(setup.data, "tmp"));
  await assert.rejects(
    createTemporaryDirectory(testConfig(setup.data, { storage }), 2 ** 60),
    /is free.*set storage.temp_dir/,
  );
  for (const path of [expired, otherNode, setup.path, fallback]) await age(path, 3);
  await age(recent, 1);

  await setup.write({ storage });
  const node = await start(t, setup);
  assert.deepEqual((await node.logged("deleted expired temporary files"))["paths"], [expired, fallback]);
  assert.deepEqual(
    (await readdir(setup.volume)).sort(),
    [recent, otherNode, setup.path].map((path) => basename(path)).sort(),
  );

  // The next check comes after cleanup_interval. With the default, the test would time out.
  await age(recent, 3);
  await until("the next cleanup", 180_000, async () => ((await exists(recent)) ? undefined : true));
});
