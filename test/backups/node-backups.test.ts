/** Backups taken by real nodes: with the leader killed, after a storage change, and with failing storage. */
import assert from "node:assert/strict";
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { BackupRepository } from "../../node-runtime/backup/repository/repository.ts";
import { chainEnd } from "../../node-runtime/backup/repository/chain.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { createNodeSetup, type NodeSetup, nodeCommand, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { tryRun } from "../support/command.ts";
import { until } from "../support/until.ts";
import { folderFor } from "../support/temporary.ts";
import { createBackupFolder } from "./restore-support.ts";

/** Timeout for nodes to reach a state, in ms. Allows for two cores that are busy with other work. */
const limit = 180_000;
const password = "a password of backups";
/** The window of writes that can be lost with the cluster. */
const intervalMilliseconds = 5_000;

function repositoryAt(path: string): Promise<BackupRepository> {
  const storage = { type: "filesystem", encryption: true } as const;
  return openRepository({ storage, defaults: { path, prefix: "test" }, password, create: false });
}

/** Returns the user keys and values in the newest backup. */
async function readLatestState(path: string): Promise<{ keys: Map<string, string>; at: Date }> {
  const repository = await repositoryAt(path);
  try {
    const { backups, problems } = await repository.list();
    // The killed leader may have been in the middle of a backup.
    assert.deepEqual(
      problems.filter(({ code }) => code !== "backup-unfinished"),
      [],
    );
    const point = await repository.find({ backupId: "latest" });
    assert.equal(chainEnd(backups)?.toRevision, point.revision, "the chain has no gap");
    const keys = new Map<string, string>();
    for await (const page of (await repository.open(point)).entries()) {
      for (const { key, value } of page) if (key.startsWith("kv/")) keys.set(key.slice(3), value);
    }
    return { keys, at: point.at };
  } finally {
    await repository.close();
  }
}

/** Runs a command that prints JSON. */
async function json(...args: string[]): Promise<{ code: number; document: Record<string, unknown>; stderr: string }> {
  const { code, stdout, stderr } = await tryRun(nodeCommand, [...args, "--json"]);
  return { code, document: JSON.parse(stdout) as Record<string, unknown>, stderr };
}

/** Returns the cluster's backups as a node lists them. */
async function listBackups(nodes: RunningCluster, id: string) {
  return (await nodes.expectOk(id, "/api/v1/backups")) as {
    place: string;
    made_by: string;
    total: number;
    latest: { covered_until: string | null };
  };
}

test("three nodes: if the leader is killed, no write acknowledged before the last interval is missing", async (t) => {
  const first = folderFor(t);
  const second = folderFor(t);
  const passwordFile = join(second, "password");
  await writeFile(passwordFile, `${password}\n`);
  const backupTo = (path: string) => ({
    enabled: true,
    delta: { interval: `${intervalMilliseconds}ms` },
    drill: { enabled: false },
    storage: { path, password_file: passwordFile },
  });
  const nodes = await RunningCluster.create(t, 3, { backup: backupTo(first) });
  for (const id of nodes.others()) nodes.launch(id);
  await nodes.ready();
  // On a busy host, members may hold a new election right after startup.
  const leader = await until("a follower asks the leader", limit, async () => {
    const leading = await nodes.leader();
    const [follower = ""] = nodes.others(leading);
    return (await listBackups(nodes, follower)).made_by === leading ? leading : undefined;
  });
  const others = nodes.others(leader);
  const [follower = ""] = others;

  const acknowledged: { key: string; at: number }[] = [];
  const write = async (count: number): Promise<void> => {
    for (const end = acknowledged.length + count; acknowledged.length < end;) {
      const key = `key-${acknowledged.length}`;
      await until(key, limit, async () => {
        const { status } = await nodes.request(follower, `/api/v1/kv/${key}`, { method: "PUT", body: key });
        return status < 300 ? true : undefined;
      });
      acknowledged.push({ key, at: Date.now() });
    }
  };
  const covered = (id: string, path: string) =>
    until("everything is stored", limit, async () => {
      const { latest, place: setup } = await listBackups(nodes, id);
      const last = acknowledged.at(-1)?.at ?? Infinity;
      return setup.startsWith(path) && Date.parse(latest.covered_until ?? "1970-01-01") > last ? true : undefined;
    });

  await write(300);
  await covered(follower, first);

  // Writes acknowledged more than one interval ago are in the storage when the host is lost.
  const begin = Date.now();
  while (Date.now() - begin < 2 * intervalMilliseconds) await write(20);
  const killedAt = Date.now();
  await nodes.kill(leader);
  const slack = 2_000;
  const due = acknowledged.filter(({ at }) => at < killedAt - intervalMilliseconds - slack);
  const left = await readLatestState(first);
  assert.deepEqual(missing(due, left.keys), []);
  t.diagnostic(`${due.length} keys were due at the kill, ${left.keys.size} of ${acknowledged.length} were stored`);

  await write(300);
  await covered(follower, first);
  const all = await readLatestState(first);
  assert.deepEqual(missing(acknowledged, all.keys), []);
  const newLeader = await nodes.leader(others);
  assert.equal((await listBackups(nodes, newLeader)).made_by, newLeader);

  // Request a backup from a follower, as a user would.
  const requestedNode = others.find((id) => id !== newLeader) ?? "";
  const created = await json("backup-data", "--config", nodes.setup(requestedNode).file);
  assert.equal(created.code, 0, created.stderr);
  const record = created.document["backup"] as { id: string; kind: string; node_id: string; items: number };
  assert.deepEqual([record.kind, record.node_id], ["full", newLeader]);
  assert.ok(record.items >= acknowledged.length);
  const listed = await json("backups", "--config", nodes.setup(requestedNode).file, "--full");
  const [newest] = listed.document["backups"] as { id: string }[];
  assert.equal(newest?.id, record.id);
  const { events } = (await nodes.expectOk(requestedNode, "/api/v1/cluster/events?type=backup-made")) as {
    events: { backup: string }[];
  };
  assert.ok(events.some(({ backup }) => backup === record.id));

  // Change the storage without a restart: the new storage starts with its own full backup.
  for (const id of others) {
    await nodes.setup(id).write({ backup: backupTo(second) });
    await nodes.expectOk(id, "/api/v1/config/reload", { method: "POST" });
  }
  await write(50);
  await covered(requestedNode, second);
  assert.deepEqual(missing(acknowledged, (await readLatestState(second)).keys), []);
});

function missing(wanted: readonly { key: string }[], found: ReadonlyMap<string, string>): string[] {
  return wanted.flatMap(({ key }) => (found.has(key) ? [] : [key]));
}

test("unusable storage is logged once, counted on each failure, and affects nothing else", async (t) => {
  const path = join(folderFor(t), "storage");
  await writeFile(path, "a file where a folder should be");
  const setup = await createNodeSetup({
    backup: { enabled: true, drill: { enabled: false }, storage: { path, encryption: false } },
  });
  t.after(() => setup.remove());
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGTERM");
    await node.ended;
  });
  const failures = async (): Promise<number> => {
    const text = await (await fetch(`${setup.metricsUrl}/metrics`)).text();
    return Number(/^coordinator_backup_failures_total\{operation="full"\} (\d+)$/m.exec(text)?.[1]);
  };
  await until("it failed three times", limit, async () => ((await failures()) >= 3 ? true : undefined));
  const output = node.records.filter(({ operation }) => operation === "full");
  assert.equal(output.length, 1);
  assert.match(String(output[0]?.["reason"]), /storage/);
  assert.equal((await fetch(`${setup.url}/api/v1/ready`)).status, 200);
  const put = await fetch(`${setup.url}/api/v1/kv/a`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: "1",
  });
  assert.equal(put.status, 200);
  const refused = await json("backup-data", "--config", setup.file);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /storage/);
  const { events } = (await (await fetch(`${setup.url}/api/v1/cluster/events?type=backup-failed`)).json()) as {
    events: unknown[];
  };
  assert.equal(events.length, 1);

  await rm(path);
  await mkdir(path);
  const created = await json("backup-data", "--config", setup.file);
  assert.equal(created.code, 0, created.stderr);
  assert.ok((await readdir(path, { recursive: true })).some((name) => name.endsWith(".json")));
  assert.equal(node.records.filter(({ msg }) => msg === "a full backup succeeded again").length, 1);
});

test("a clone of a running cluster with the same config does not write to its backups", async (t) => {
  const folder = await createBackupFolder(t);
  const { storage } = folder.config["backup"] ?? {};
  const config = { cluster: { name: "test" }, backup: { enabled: true, drill: { enabled: false }, storage } };
  const original = await createNodeSetup(config);
  const copy = await createNodeSetup(config);
  const start = async (setup: NodeSetup) => {
    const node = await spawnNode(setup);
    t.after(async () => {
      node.process.kill("SIGTERM");
      await node.ended;
      await setup.remove();
    });
  };
  await start(original);
  const first = await json("backup-data", "--config", original.file);
  assert.equal(first.code, 0, first.stderr);
  assert.equal((await json("restore-data", "--config", copy.file)).code, 0);
  await start(copy);
  await until("the copy knows what it is", limit, async () => {
    const refused = await json("backup-data", "--config", copy.file);
    assert.notEqual(refused.code, 0);
    return /this cluster is a copy of another cluster .*: set a different backup\.storage\.prefix/.test(refused.stderr)
      ? true
      : undefined;
  });
  const last = await json("backup-data", "--config", original.file);
  assert.equal(last.code, 0, last.stderr);
  const repository = await folder.open();
  const { backups } = await repository.list();
  await repository.close();
  const newest = (last.document["backup"] as { id: string }).id;
  assert.equal(backups.filter(({ kind }) => kind === "full").at(-1)?.id, newest);
  assert.equal(new Set(backups.map(({ toRevision }) => toRevision > 1e9)).size, 1, "none is the copy's");
});

test("rejects a backup with a fix if backups are disabled or cannot be encrypted", async (t) => {
  const setup = await createNodeSetup();
  t.after(() => setup.remove());
  const off = await spawnNode(setup);
  const refused = await json("backup-data", "--config", setup.file);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /backup\.enabled is false: set it to true/);
  off.process.kill("SIGTERM");
  await off.ended;
  await setup.write({ backup: { enabled: true } });
  const { code, stderr } = await tryRun(nodeCommand, ["validate-config", "--config", setup.file]);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /backup\.storage\.password_file.*no password/);
  const node = await spawnNode(setup);
  const open = await json("backup-data", "--config", setup.file);
  assert.equal(open.code, 1);
  assert.match(open.stderr, /password_file/);
  node.process.kill("SIGTERM");
  await node.ended;
});
