/** Restores real nodes from backups: to the same number of nodes, more or fewer, on either engine. */
import assert from "node:assert/strict";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { freePorts } from "../support/ports.ts";
import { until } from "../support/until.ts";
import { requestJson } from "../support/json-request.ts";
import { folderFor } from "../support/temporary.ts";
import {
  backUpSingleNode,
  backUpMap,
  backUpMember,
  createBackupFolder,
  expectRestore,
  run,
  type BackupFolder,
} from "./restore-support.ts";

const keys = 50;
/** Short, so that tasks that were running at backup time are soon reassigned. */
const tasks = { heartbeat_timeout: "3s" };

interface Claimed {
  id: string;
  token: number;
}

/** What clients remember from the lost cluster. */
interface ClientState extends Claimed {
  /** The revision of key-0. */
  revision: number;
}

/** Sends a request to a node's API. */
type ApiClient = (
  path: string,
  method?: string,
  body?: unknown,
) => Promise<{ status: number; body: Record<string, unknown> }>;

function createApiClient(url: string): ApiClient {
  return async (path, method = "GET", body?) => {
    const response = await requestJson(`${url}${path}`, { method, ...(body === undefined ? {} : { body }) });
    return { status: response.status, body: response.body as Record<string, unknown> };
  };
}

/** Creates keys and a claimed task. */
async function fill(api: ApiClient): Promise<ClientState> {
  const revisions: number[] = [];
  for (let number = 0; number < keys; number += 1) {
    const { status, body } = await api(`/api/v1/kv/key-${number}`, "PUT", { number });
    assert.ok(status < 300);
    revisions.push(Number(body["mod_revision"]));
  }
  const submitted = await api("/api/v1/tasks", "POST", { type: "count", payload: { to: 3 } });
  assert.ok(submitted.status < 300, JSON.stringify(submitted.body));
  return { ...(await claimOne(api)), revision: revisions[0] ?? 0 };
}

async function claimOne(api: ApiClient): Promise<Claimed> {
  const { status, body } = await api("/api/v1/tasks/claim", "POST", { worker_id: "worker-1", wait_seconds: 4 });
  assert.ok(status < 300, JSON.stringify(body));
  const [task] = body["tasks"] as [{ id: string; claim: { fencing_token: number } }];
  return { id: task.id, token: task.claim.fencing_token };
}

/**
 * Asserts that the keys exist, that a claim without a heartbeat before the backup is void, and that the task goes to the
 * next worker. A watch that resumes from an old revision must learn that the revision is gone.
 */
async function assertRestored(api: ApiClient, claimed: ClientState): Promise<void> {
  const watched = await api(`/api/v1/kv-watch?prefix=key&from_revision=${claimed.revision}`);
  assert.equal(watched.body["code"], "revision-compacted", JSON.stringify(watched.body));
  const compared = await api(`/api/v1/kv/key-0?compare_revision=${claimed.revision}`, "PUT", { stale: true });
  assert.ok([409, 412].includes(compared.status), JSON.stringify(compared.body));
  for (const number of [0, 17, keys - 1]) {
    const { status, body } = await api(`/api/v1/kv/key-${number}`);
    assert.equal(status, 200);
    assert.deepEqual(body["value"], { number });
  }
  assert.equal((await api("/api/v1/kv/later")).status, 404);
  const old = await api(`/api/v1/tasks/${claimed.id}/complete`, "POST", { fencing_token: claimed.token, result: 1 });
  assert.equal(old.status, 409);
  assert.equal(old.body["code"], "fencing-token-stale");
  const again = await claimOne(api);
  assert.equal(again.id, claimed.id);
  assert.ok(again.token > claimed.token, `${again.token} is not above ${claimed.token}`);
  const done = await api(`/api/v1/tasks/${again.id}/complete`, "POST", { fencing_token: again.token, result: 2 });
  assert.equal(done.status, 200, JSON.stringify(done.body));
  const { body } = await api("/api/v1/cluster/events?type=backup-restored");
  assert.equal((body["events"] as unknown[]).length, 1, JSON.stringify(body));
}

/** Creates a cluster, fills it, backs it up, changes it, and kills it as a host loss would. */
async function backUpAndLoseCluster(t: TestContext, folder: BackupFolder, count: number): Promise<ClientState> {
  const cluster = await RunningCluster.create(t, count, { ...folder.config, tasks });
  for (const { id } of cluster.cluster.members) cluster.launch(id);
  await cluster.ready();
  const claimed = await fill(createApiClient(cluster.setup("node-1").url));
  await backUpMember(folder, cluster.setup("node-2"));
  await cluster.put("node-1", "later", true);
  await Promise.all(cluster.others().map((id) => cluster.kill(id)));
  return claimed;
}

/** Starts the nodes one at a time, because only one can join at once, until all are voters. */
async function startSequentially(t: TestContext, cluster: RunningCluster): Promise<void> {
  const begin = performance.now();
  for (const id of cluster.others()) {
    cluster.launch(id);
    await cluster.ready([id]);
    t.diagnostic(`${id} is ready after ${((performance.now() - begin) / 1000).toFixed(1)} s`);
  }
  await cluster.waitForVoters("node-1", cluster.others());
}

/** Restores the first of `count` nodes from the folder and starts them all. The others start empty. */
async function restoreTo(t: TestContext, folder: BackupFolder, count: number): Promise<RunningCluster> {
  const cluster = await RunningCluster.create(t, count, { ...folder.config, tasks });
  const { file } = cluster.setup("node-1");
  const report = await expectRestore("--config", file);
  t.diagnostic(`restored ${String(report["keys"])} keys to ${count} nodes in ${String(report["took_ms"])} ms`);
  await startSequentially(t, cluster);
  return cluster;
}

test("three nodes are lost; one is restored over its own data, and the others join it empty", async (t) => {
  const folder = await createBackupFolder(t);
  const cluster = await RunningCluster.create(t, 3, { ...folder.config, tasks });
  for (const { id } of cluster.cluster.members) cluster.launch(id);
  await cluster.ready();
  const api = createApiClient(cluster.setup("node-1").url);
  const claimed = await fill(api);
  await backUpMember(folder, cluster.setup("node-2"));
  await cluster.put("node-1", "later", true);
  await cluster.kill("node-3");
  await rm(cluster.setup("node-3").dataDirectory, { recursive: true });
  const beside = await run("restore-data", "--config", cluster.setup("node-3").file);
  assert.equal(beside.code, 1);
  assert.match(beside.errors, /node-1, node-2 still run in the cluster test, .*; stop node-1, node-2 first/);
  await Promise.all(cluster.others("node-3").map((id) => cluster.kill(id)));
  const report = await expectRestore("--config", cluster.setup("node-1").file, "--force");
  assert.match(String(report["replaced"]), /recovery\/replaced-/);
  assert.deepEqual(report["start_empty"], ["node-2", "node-3"]);
  // A former member must not start next to the restored node: two of them would revive the lost cluster.
  cluster.launch("node-1");
  await cluster.ready(["node-1"]);
  cluster.launch("node-2");
  assert.match((await cluster.ended("node-2")).errors, /from before the restore on node-1: move the directory away/);
  await cluster.stop("node-1");
  for (const id of ["node-2", "node-3"]) await rm(cluster.setup(id).dataDirectory, { recursive: true, force: true });
  await startSequentially(t, cluster);
  await assertRestored(createApiClient(cluster.setup("node-3").url), claimed);
  const { body: pause } = await createApiClient(cluster.setup("node-3").url)("/api/v1/cluster/deletion-pause");
  assert.deepEqual(pause, { paused_until: report["deletion_paused_until"] });
  // The restored cluster survives the loss of the node that it was restored on.
  await cluster.kill("node-1");
  await until("the others serve", 90_000, async () => {
    const { status } = await createApiClient(cluster.setup("node-2").url)("/api/v1/kv/after", "PUT", { well: true });
    return status < 300 ? true : undefined;
  });
});

test("restores a backup of three nodes to five", async (t) => {
  const folder = await createBackupFolder(t);
  const claimed = await backUpAndLoseCluster(t, folder, 3);
  const cluster = await restoreTo(t, folder, 5);
  await assertRestored(createApiClient(cluster.setup("node-5").url), claimed);
});

test("restores a backup of three nodes to a single node", async (t) => {
  const folder = await createBackupFolder(t);
  const claimed = await backUpAndLoseCluster(t, folder, 3);
  const setup = await createNodeSetup({ cluster: { name: "test" }, ...folder.config, tasks });
  t.after(() => setup.remove());
  const report = await expectRestore("--config", setup.file);
  assert.equal(report["engine"], "embedded");
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
  });
  await assertRestored(createApiClient(setup.url), claimed);
});

test("restores a backup of a single node to three", async (t) => {
  const folder = await createBackupFolder(t);
  const setup = await createNodeSetup({ cluster: { name: "test" }, ...folder.config, tasks });
  t.after(() => setup.remove());
  const node = await spawnNode(setup);
  const api = createApiClient(setup.url);
  const claimed = await fill(api);
  await backUpSingleNode(folder, `${setup.directory}/data`);
  await api("/api/v1/kv/later", "PUT", true);
  node.process.kill("SIGKILL");
  await node.ended;
  const cluster = await restoreTo(t, folder, 3);
  await assertRestored(createApiClient(cluster.setup("node-2").url), claimed);
});

test("restores etcd's WAL to its separate directory, and keeps the old WAL", async (t) => {
  const folder = await createBackupFolder(t);
  const log = folderFor(t);
  const setup = await createNodeSetup({
    cluster: { name: "test" },
    ...folder.config,
    p2p: { enabled: false },
    consensus: { engine: "etcd" },
    storage: { wal_dir: log },
  });
  t.after(() => setup.remove());
  await backUpMap(folder, new Map([["kv/key", "1"]]));
  await expectRestore("--config", setup.file);
  assert.ok((await readdir(join(log, "etcd"))).some((name) => name.endsWith(".wal")));
  await backUpMap(folder, new Map([["kv/key", "2"]]), { revision: 101 });
  await expectRestore("--config", setup.file, "--force");
  assert.deepEqual((await readdir(log)).map((name) => name.replace(/replaced-.*/, "replaced")).sort(), [
    "etcd",
    "etcd-replaced",
  ]);
  const [client = 0, peer = 0] = await freePorts(2);
  const consensus = { engine: "etcd", client_port: client, peer_port: peer };
  await setup.write({ consensus });
  await expectRestore("--config", setup.file, "--force");
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGTERM");
    await node.ended;
  });
  assert.equal((await createApiClient(setup.url)("/api/v1/kv/key")).body["value"], 2);
});
