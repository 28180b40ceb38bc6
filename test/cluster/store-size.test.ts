/** The store of a node stays within its limits, on both engines. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { locateEtcd } from "../../node-runtime/etcd/binary.ts";
import { freeze } from "../support/freeze.ts";
import { requestJson } from "../support/json-request.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";

const large = "x".repeat(250_000);
const limit = { storage: { max_size: "100MB" } };

async function request(url: string, method = "GET", body?: unknown) {
  const response = await requestJson(url, { method, ...(body === undefined ? {} : { body }) });
  return { status: response.status, body: response.body as Record<string, unknown> };
}

async function startSingleNode(t: TestContext) {
  const location = await createNodeSetup(limit);
  let node = await spawnNode(location);
  const stop = async (): Promise<void> => {
    node.process.kill("SIGKILL");
    await node.ended;
  };
  t.after(async () => {
    await stop();
    await location.remove();
  });
  const restart = async () => {
    await stop();
    node = await spawnNode(location);
    return node;
  };
  return { place: location, restart };
}

/** Writes three times the limit, as fast as possible. */
async function rewrite(url: string): Promise<void> {
  const writers = Array.from({ length: 8 }, async () => {
    for (let count = 0; count < 150; count += 1) {
      const { status, body } = await request(`${url}/api/v1/kv/one`, "PUT", large);
      assert.equal(status, 200, JSON.stringify(body));
    }
  });
  await Promise.all(writers);
  const { body } = await request(`${url}/api/health/db`);
  assert.equal(body["status"], "healthy");
  assert.ok(Number(body["size_bytes"]) + Number(body["wal_bytes"]) < 100_000_000, JSON.stringify(body));
}

test("stays within the limit while one key is rewritten: single node", async (t) => {
  await rewrite((await startSingleNode(t)).place.url);
});

test("stays within the limit while one key is rewritten: etcd", async (t) => {
  const nodes = await RunningCluster.start(t, 1, { ...limit, fault_tolerance: { self_healing: { enabled: false } } });
  await rewrite(nodes.setup("node-1").url);
});

test("commits at most consensus.max_batch_size writes together", async (t) => {
  const nodes = await RunningCluster.start(t, 1, { consensus: { max_batch_size: 2 } });
  const written = await Promise.all(Array.from({ length: 200 }, (_, key) => nodes.put("node-1", String(key), 1)));
  const batches = Map.groupBy(written, (entry) => entry["mod_revision"]);
  assert.deepEqual(
    [...batches.values()].filter(({ length }) => length > 2),
    [],
  );
});

/** Starts a member that has one large key, and stops the process of its etcd until `resume` is called. */
async function startWithFrozenEtcd(t: TestContext, consensus: object) {
  const binary = join(folderFor(t), "etcd");
  await writeFile(binary, `#!/bin/sh\necho $$ > "$0.pid"\nexec "${(await locateEtcd()).path}" "$@"\n`, { mode: 0o755 });
  const config = { consensus: { binary, ...consensus }, fault_tolerance: { self_healing: { enabled: false } } };
  const nodes = await RunningCluster.start(t, 1, config);
  await nodes.put("node-1", "large", large);
  await nodes.expectOk("node-1", "/api/v1/kv/large");
  const pid = Number(await readFile(`${binary}.pid`, "utf8"));
  await freeze(pid);
  return { url: `${nodes.setup("node-1").url}/api/v1/kv/large`, resume: () => process.kill(pid, "SIGCONT") };
}

test("a stale read needs etcd only if the state exceeds consensus.cache_size", async (t) => {
  for (const [size, expected] of [
    ["1Mi", 200],
    ["100Ki", 503],
  ] as const) {
    const consensus = { cache_size: size };
    const { url, resume } = await startWithFrozenEtcd(t, consensus);
    assert.equal((await request(`${url}?consistency=stale`).finally(resume)).status, expected, size);
  }
});

test("with a longer consensus.request_timeout, a write outlasts a pause of etcd", async (t) => {
  const { url, resume } = await startWithFrozenEtcd(t, { request_timeout: "1m" });
  // The default is 5 seconds.
  const [{ status, body }] = await Promise.all([request(url, "PUT", 1), delay(7_000).then(resume)]);
  assert.equal(status, 200, JSON.stringify(body));
});

test("a full single node starts, lets workers finish its tasks, and accepts more once there is space", async (t) => {
  const { place: location, restart } = await startSingleNode(t);
  const { url } = location;
  const submit = () => request(`${url}/api/tasks`, "POST", { type: "work", payload: {} });
  for (let count = 0; count < 10; count += 1) assert.equal((await submit()).status, 201);
  let keys = 0;
  while (keys < 500 && (await request(`${url}/api/v1/kv/${keys}`, "PUT", large)).status === 200) keys += 1;
  assert.ok(keys > 380 && keys <= 400, `${keys} keys were taken`);

  const node = await restart();
  assert.match(String((await node.logged("the store is not accepting writes"))["reason"]), /storage\.max_size/);
  assert.match(String((await request(`${url}/api/v1/ready`)).body["reasons"]), /storage\.max_size/);
  assert.match(await (await fetch(`${location.metricsUrl}/metrics`)).text(), /^coordinator_store_used_ratio\S* 1/m);
  // Concurrently, so that they share transactions.
  const workers = Array.from({ length: 10 }, async (_, index) => {
    const [rejected, claimed] = await Promise.all([
      submit(),
      request(`${url}/api/tasks/claim`, "POST", { worker_id: `worker-${index}` }),
    ]);
    assert.deepEqual([rejected.status, rejected.body["outcome"], claimed.status], [503, "not-applied", 200]);
    const [task] = claimed.body["tasks"] as [{ id: string; claim: { fencing_token: number } }];
    const result = { fencing_token: task.claim.fencing_token, result: 1 };
    const [, done] = await Promise.all([submit(), request(`${url}/api/tasks/${task.id}/complete`, "POST", result)]);
    assert.equal(done.status, 200, JSON.stringify(done.body));
  });
  await Promise.all(workers);

  await location.write({ storage: { max_size: "110MB" } });
  node.process.kill("SIGHUP");
  await node.logged("the store is accepting writes again");
  assert.equal((await submit()).status, 201);

  for (let key = 0; key < keys; key += 1)
    assert.equal((await request(`${url}/api/v1/kv/${key}`, "DELETE")).status, 200);
  await until("the file has shrunk", 90_000, async () => {
    return Number((await request(`${url}/api/health/db`)).body["size_bytes"]) < 75_000_000 || undefined;
  });
});
