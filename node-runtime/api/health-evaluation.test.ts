import assert from "node:assert/strict";
import { test } from "node:test";
import { buildApp } from "./app.ts";
import { storeLimits } from "../store/validate.ts";
import { StoreClosedError, StoreCorruptError } from "../store/errors.ts";
import type { Store, StoreStatus } from "../store/store.ts";
import { assemble } from "../node/assemble.ts";
import { recordingLog, testConfig } from "../node/testing/in-process-node.ts";
import { configChecksum } from "@quorumkit/schema";

const healthy: StoreStatus = {
  engine: "etcd",
  revision: 1,
  compactRevision: 0,
  keys: 0,
  sizeBytes: 0,
  walBytes: 0,
  healthy: true,
  lastError: null,
  commitLatency: { count: 0, meanMilliseconds: 0, p50Milliseconds: 0, p99Milliseconds: 0, maximumMilliseconds: 0 },
};

/** Creates a node with a stubbed store and event loop. */
async function createStubNode(
  status: () => Promise<StoreStatus>,
  loop = { stuck: false, delay: { meanMilliseconds: 0, maximumMilliseconds: 0 } },
) {
  const config = testConfig("/nonexistent", { system: "grape" });
  const loaded = {
    config,
    credentials: { adminToken: undefined, apiKeys: [] },
    checksum: configChecksum(config),
    warnings: [],
  };
  const node = await assemble(loaded, { log: recordingLog().log });
  node.loop.stop();
  const store = new Proxy({} as Store, {
    get: (_target, name) => (name === "limits" ? storeLimits : name === "status" ? status : undefined),
  });
  const app = await buildApp({ ...node.deps, loop: { ...loop, onSample: () => undefined } });
  const get = async (path: string) => {
    const response = await app.inject(path);
    return { status: response.statusCode, body: JSON.parse(response.body) as { reasons: string[]; status?: string } };
  };
  return { node, store, get };
}

test("before the store is open, startup and readiness fail, liveness passes, and other routes are unavailable", async () => {
  const { node, get } = await createStubNode(() => Promise.resolve(healthy));
  node.deps.state.starting("store");
  assert.equal((await get("/api/v1/startup")).status, 503);
  const ready = await get("/api/v1/ready");
  assert.equal(ready.status, 503);
  assert.equal(ready.body.reasons[0], "starting: store");
  assert.equal((await get("/api/v1/health")).status, 200);
  const data = await get("/api/v1/kv/a");
  assert.equal(data.status, 503);
  assert.equal((data.body as unknown as Record<string, unknown>)["code"], "not-ready");
});

test("a store that temporarily rejects writes fails readiness but not liveness", async () => {
  const lastError = { code: "store_unavailable", message: "disk full", at: new Date() };
  const { node, store, get } = await createStubNode(() => Promise.resolve({ ...healthy, healthy: false, lastError }));
  node.deps.store.open(store);
  node.deps.state.ready();
  const ready = await get("/api/v1/ready");
  assert.equal(ready.status, 503);
  assert.equal(ready.body.reasons[0], "the store is not accepting writes: disk full");
  const alive = await get("/api/v1/health");
  assert.deepEqual([alive.status, alive.body.status], [200, "degraded"]);
});

test("stays ready to serve reads if no other node would accept writes either", async () => {
  const failure = (code: string) => ({ code, message: "no room", at: new Date() });
  for (const status of [
    { ...healthy, engine: "embedded" as const, healthy: false, lastError: failure("store_unavailable") },
    { ...healthy, healthy: false, lastError: failure("no_space") },
    { ...healthy, healthy: false, lastError: failure("corrupt_alarm") },
  ]) {
    const { node, store, get } = await createStubNode(() => Promise.resolve(status));
    node.deps.store.open(store);
    node.deps.state.ready();
    const ready = await get("/api/v1/ready");
    assert.deepEqual([ready.status, ready.body.reasons[0]], [200, "the store is not accepting writes: no room"]);
    assert.equal((await get("/api/v1/health")).status, 200);
  }
});

test("a closed store fails liveness, but corruption does not, because the node could not restart", async () => {
  for (const [error, status] of [
    [new StoreClosedError(), 503],
    [new StoreCorruptError("page 7 is damaged"), 200],
  ] as const) {
    const { node, store, get } = await createStubNode(() => Promise.reject(error));
    node.deps.store.open(store);
    node.deps.state.ready();
    assert.equal((await get("/api/v1/ready")).status, 503);
    const alive = await get("/api/v1/health");
    assert.equal(alive.status, status);
    assert.match(alive.body.reasons[0] ?? "", new RegExp(error.message));
  }
});

test("a stuck event loop fails liveness", async () => {
  const loop = { stuck: true, delay: { meanMilliseconds: 4_000, maximumMilliseconds: 9_000 } };
  const { node, store, get } = await createStubNode(() => Promise.resolve(healthy), loop);
  node.deps.store.open(store);
  node.deps.state.ready();
  const alive = await get("/api/v1/health");
  assert.equal(alive.status, 503);
  assert.match(alive.body.reasons[0] ?? "", /the event loop is stuck: the mean delay is 4000 ms/);
});

test("becomes ready again when the store recovers", async () => {
  let now = healthy;
  const { node, store, get } = await createStubNode(() => Promise.resolve(now));
  node.deps.store.open(store);
  node.deps.state.ready();
  assert.equal((await get("/api/v1/ready")).status, 200);
  now = { ...healthy, healthy: false };
  assert.equal((await get("/api/v1/ready")).status, 503);
  now = healthy;
  assert.equal((await get("/api/v1/ready")).status, 200);
});
