/** Cases that `restore-data` rejects, with a one-sentence error and the data untouched, and the state after it is killed. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, chmod, mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { finishSwitch, switchData } from "../../node-runtime/backup/restore/switch.ts";
import { openEmbeddedStore } from "../../node-runtime/store/embedded/embedded-store.ts";
import { createNodeSetup, nodeCommand, spawnNode, nodeEnvironment } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import {
  backUpMap,
  fingerprint,
  createBackupFolder,
  createWriter,
  expectRestore,
  run,
  mountSmallDisk,
  type BackupFolder,
} from "./restore-support.ts";

const minute = 60_000;

/** Writes the config file of a single node that has never started. */
async function createSingleNode(
  t: TestContext,
  folder: Pick<BackupFolder, "config">,
  changes: Readonly<Record<string, unknown>> = {},
): Promise<{ file: string; data: string }> {
  const directory = folderFor(t);
  const data = join(directory, "data");
  const file = join(directory, "node.yaml");
  const config = { system: "coordinator", node: { id: "node-1" }, cluster: { name: "test" }, ...folder.config };
  await writeFile(file, stringify({ ...config, storage: { data_dir: data }, api: { port: 1 }, ...changes }));
  return { file, data };
}

function state(count: number): Map<string, string> {
  return new Map(Array.from({ length: count }, (_, index) => [`kv/key-${index}`, JSON.stringify({ index })]));
}

async function expectRejected(
  words: readonly string[],
  data: string,
  { code = 1, error, says }: { code?: number; error: string; says: RegExp },
): Promise<void> {
  const before = await fingerprint(data);
  const ended = await run("restore-data", ...words, "--json");
  assert.equal(ended.code, code, ended.errors);
  assert.match(ended.errors, says);
  const document = JSON.parse(ended.out) as { ok: boolean; code?: string };
  assert.deepEqual([document.ok, document.code], [false, error]);
  assert.deepEqual(await fingerprint(data), before);
}

test("rejects backups that must not be restored here, each with its reason", async (t) => {
  const folder = await createBackupFolder(t);
  const { file, data } = await createSingleNode(t, folder);
  const at = new Date(Date.now() - 60 * minute);
  const good = await backUpMap(folder, state(20), { at });
  const words = ["--config", file];

  const mistyped = `${good.id.slice(0, -2)}zz`;
  await expectRejected([...words, "--backup-id", mistyped], data, {
    error: "backup-not-found",
    says: new RegExp(`there is no backup ${mistyped}; did you mean ${good.id}\\?`),
  });
  await expectRejected([...words, "--at", new Date(at.getTime() - minute).toISOString()], data, {
    error: "backup-not-found",
    says: /no backup covers .*: the earliest restorable time is /,
  });
  assert.equal((await run("restore-data", ...words, "--at", "yesterday")).code, 2);
  await writeFile(folder.passwordFile, "another password\n");
  await expectRejected(words, data, { error: "backup-wrong-key", says: /password/ });
  await rm(folder.passwordFile);
  await expectRejected(words, data, { code: 78, error: "backup-config", says: /password_file .* can't be read/ });
  await writeFile(folder.passwordFile, "correct horse battery staple\n");
  await expectRejected([...words, "--from", join(data, "nowhere")], data, {
    error: "backup-not-found",
    says: /there are no backups in/,
  });

  const content = join(folder.path, "test", "full", `${good.id}.data`);
  const bytes = await readFile(content);
  bytes.writeUInt8(bytes.readUInt8(bytes.length >> 1) ^ 1, bytes.length >> 1);
  await rename(content, `${content}.whole`);
  await writeFile(content, bytes);
  await expectRejected(words, data, { error: "backup-damaged", says: new RegExp(good.id) });
  await rm(content);
  await expectRejected(words, data, { error: "backup-damaged", says: new RegExp(good.id) });
  await rename(`${content}.whole`, content);

  const late = await backUpMap(folder, state(3), { at: new Date(Date.now() + 30 * minute), revision: 200 });
  assert.match(String((await expectRestore(...words, "--backup-id", late.id))["warnings"]), /dated in the future/);
});

test("restores backups of other clusters and systems only with --force", async (t) => {
  const folder = await createBackupFolder(t);
  const { file, data } = await createSingleNode(t, folder);
  const foreign = await backUpMap(folder, state(4), { writer: createWriter("elsewhere", "maif") });
  await expectRejected(["--config", file], data, {
    error: "backup-other-cluster",
    says: /is a backup of the cluster elsewhere \(system maif\), but this node belongs to test \(system coordinator\); .*--force/,
  });
  const report = await expectRestore("--config", file, "--force");
  assert.deepEqual([report["backup"], report["keys"], report["replaced"]], [foreign.id, 4, null]);
});

test("moves existing data aside only with --force, and never touches a running node", async (t) => {
  const folder = await createBackupFolder(t);
  const setup = await createNodeSetup({ cluster: { name: "test" }, ...folder.config });
  t.after(() => setup.remove());
  await backUpMap(folder, state(10));
  const data = join(setup.directory, "data");
  const node = await spawnNode(setup);
  for (const force of [[], ["--force"]]) {
    const { code, errors } = await run("restore-data", "--config", setup.file, ...force);
    assert.equal(code, 1);
    assert.match(errors, /node-1 is running \(it responds on port \d+\); stop it before you restore/);
  }
  // With a different API port, the lock on the data still reveals the running node.
  const moved = join(setup.directory, "moved.yaml");
  await writeFile(moved, (await readFile(setup.file, "utf8")).replace(/(api:\n\s+port:) \d+/, "$1 1"));
  assert.match(
    (await run("restore-data", "--config", moved)).errors,
    /a node is running on .* \(process \d+\); stop it before you restore/,
  );
  node.process.kill("SIGTERM");
  assert.equal(await node.ended, 0);

  await expectRejected(["--config", setup.file], data, {
    error: "restore-target-in-use",
    says: /data already exists \(.*store\.sqlite\); pass --force to move it to .*recovery/,
  });
  const before = await fingerprint(join(data, "store"));
  const report = await expectRestore("--config", setup.file, "--force");
  const replaced = await fingerprint(join(String(report["replaced"]), "store"));
  assert.deepEqual(Object.values(replaced).sort(), Object.values(before).sort());
});

test("reports insufficient space and missing permissions before writing anything", async (t) => {
  if (process.getuid?.() !== 0) {
    t.skip("mounts need root");
    return;
  }
  const folder = await createBackupFolder(t);
  const disk = await mountSmallDisk(t, "3m");
  const data = join(disk, "data");
  await backUpMap(folder, state(10));
  const small = await createSingleNode(t, folder, { storage: { data_dir: data } });
  await expectRejected(["--config", small.file], disk, {
    error: "restore-no-room",
    says: /has \d+ MiB free, but about \d+ MiB is required; free disk space, or set storage\.data_dir/,
  });
  // A state that is larger than its backup suggests fills the disk during the restore.
  await promisify(execFile)("mount", ["-o", "remount,size=8m", disk]);
  await backUpMap(folder, new Map([...state(10), ["kv/large", "x".repeat(900_000)], ["kv/more", "y".repeat(900_000)]]));
  const many = Array.from({ length: 12 }, (_, index) => [`kv/large-${index}`, "x".repeat(900_000)] as const);
  await backUpMap(folder, new Map([...state(10), ...many]), { revision: 101 });
  await mkdir(join(data, "store"), { recursive: true });
  await writeFile(join(data, "store", "store.sqlite"), "old data");
  await expectRejected(["--config", small.file, "--force"], data, { error: "restore-no-room", says: /filled up/ });
});

test("reports an unwritable directory with a fix", async (t) => {
  const folder = await createBackupFolder(t);
  await backUpMap(folder, state(10));
  // Root ignores permissions, but cannot write to a read-only mount.
  const data = process.getuid?.() === 0 ? await mountSmallDisk(t, "64m,ro") : folderFor(t);
  if (process.getuid?.() !== 0) await chmod(data, 0o500);
  const { file } = await createSingleNode(t, folder, { storage: { data_dir: data } });
  await expectRejected(["--config", file], data, {
    error: "backup-permission",
    says: /is not writable \(E\w+\); give the current user .* or set storage\.data_dir to a different directory/,
  });
});

test("rejects nodes that have no local state", async (t) => {
  const folder = await createBackupFolder(t);
  const external = await createSingleNode(t, folder, {
    consensus: { engine: "etcd", mode: "external", endpoints: ["http://127.0.0.1:1"] },
  });
  const ended = await run("restore-data", "--config", external.file);
  assert.equal(ended.code, 78);
  assert.match(ended.errors, /consensus\.mode is external/);
});

test("a restore killed at any point leaves the old or the new data intact, and the next restore cleans up", async (t) => {
  const folder = await createBackupFolder(t);
  const { file, data } = await createSingleNode(t, folder);
  const old = state(50);
  const fresh = new Map([...state(3_000)].map(([key, value]) => [`${key}-new`, value]));
  const first = await backUpMap(folder, old);
  await backUpMap(folder, fresh, { revision: 101 });
  await expectRestore("--config", file, "--backup-id", first.id);
  let before = "";
  for (const marker of ["looking for", "restoring full", "verifying them", "keys verified"]) {
    await killAt(file, marker);
    // A node would do this at startup.
    await finishSwitch(data);
    const [size, revision] = await restoredKeys(data);
    assert.ok(size === old.size || size === fresh.size, `${size} keys after a kill at "${marker}"`);
    t.diagnostic(`killed at "${marker}": ${size === old.size ? "the old" : "the new"} data (revision ${revision})`);
    before = marker;
  }
  assert.notEqual(before, "");
  await expectRestore("--config", file, "--force");
  assert.deepEqual(
    (await readdir(data)).filter((name) => name.startsWith("restoring-") || name === "restore.json"),
    [],
  );
  assert.equal((await restoredKeys(data))[0], fresh.size);
});

/** Runs a forced restore and kills it as soon as it prints `marker`. */
async function killAt(file: string, marker: string): Promise<void> {
  const child = spawn(nodeCommand, ["restore-data", "--config", file, "--force"], {
    env: nodeEnvironment(),
    stdio: ["ignore", "ignore", "pipe"],
  });
  let output = "";
  child.stderr.on("data", (chunk: Buffer) => {
    output += chunk.toString();
    if (output.includes(marker)) child.kill("SIGKILL");
  });
  await once(child, "close");
  assert.ok(output.includes(marker), output);
}

/** Returns the number of user keys in a store, and its revision. */
async function restoredKeys(data: string): Promise<[number, number]> {
  const store = await openEmbeddedStore({ directory: join(data, "store") });
  try {
    const { entries, revision } = await store.range({ prefix: "kv/", keysOnly: true });
    return [entries.length, revision];
  } finally {
    await store.close();
  }
}

test("a node without data does not start next to an interrupted restore", async (t) => {
  const folder = await createBackupFolder(t);
  const { file, data } = await createSingleNode(t, folder);
  await backUpMap(folder, state(3_000));
  await killAt(file, "verifying them");
  assert.ok((await readdir(data)).some((name) => name.startsWith("restoring-")));
  const started = await run("start", "--config", file);
  assert.notEqual(started.code, 0);
  assert.match(started.errors + started.out, /did not finish.*run restore-data again/);
  await expectRestore("--config", file);
  assert.equal((await restoredKeys(data))[0], 3_000);
});

test("completes a switch that was interrupted after any of its steps", async (t) => {
  const names = ["store", "etcd", "formation.json"];
  for (let stopAfter = 0; stopAfter <= 2 * names.length; stopAfter += 1) {
    const data = folderFor(t);
    const work = join(data, "restoring-1");
    const aside = join(data, "recovery", "replaced-1");
    await mkdir(work);
    for (const name of names) {
      await writeFile(join(data, name), `old ${name}`);
      await writeFile(join(work, name), `new ${name}`);
    }
    const moves = [
      ...names.map((name) => ({ from: join(data, name), to: join(aside, name) })),
      ...names.map((name) => ({ from: join(work, name), to: join(data, name) })),
    ];
    const note = { at: new Date().toISOString(), moves, remove: [work] };
    // The state that a killed process leaves: the journal exists, and some of the moves are done.
    await mkdir(aside, { recursive: true });
    await writeFile(join(data, "restore.json"), JSON.stringify(note));
    for (const { from, to } of moves.slice(0, stopAfter)) await rename(from, to);
    assert.equal(await finishSwitch(data), true);
    assert.equal(await finishSwitch(data), false);
    for (const name of names) {
      assert.equal(await readFile(join(data, name), "utf8"), `new ${name}`);
      assert.equal(await readFile(join(aside, name), "utf8"), `old ${name}`);
    }
    assert.deepEqual((await readdir(data)).sort(), [...names, "recovery"].sort());
  }
});

test("a corrupted switch journal prevents a node from starting, and the error explains the fix", async (t) => {
  const data = folderFor(t);
  await switchData(data, { at: new Date().toISOString(), moves: [], remove: [] });
  await appendFile(join(data, "restore.json"), "{");
  await assert.rejects(
    finishSwitch(data),
    /restore\.json records the pending steps of a restore, but cannot be read .*repair it/,
  );
});

test("reports the claimed tasks in a backup", async (t) => {
  const folder = await createBackupFolder(t);
  const { file } = await createSingleNode(t, folder);
  await backUpMap(folder, new Map([...state(4), ["tasks/claim/a", "{}"]]));
  assert.equal((await expectRestore("--config", file))["claimed_tasks"], 1);
});
