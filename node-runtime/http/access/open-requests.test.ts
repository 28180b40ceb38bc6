import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { call, startTestNode, temporaryDirectory, type TestNode } from "../../node/testing/in-process-node.ts";

const key = "sk-watcher-0123456789abcdef";
const headers = { "x-api-key": key };
const watcher = { key, name: "Watcher", permissions: ["data:*"] };
const other = { key: "sk-other-0123456789abcdef", name: "Other", permissions: ["data:*"] };

/** Starts a node whose `security` config can be replaced at runtime. */
async function startGuarded(t: TestContext, apiKey: Record<string, unknown> = watcher, now = Date.now) {
  const dataDirectory = await temporaryDirectory(t);
  const configFile = join(dataDirectory, "node.json");
  const first = { auth: { enabled: true }, api_keys: [apiKey, other] };
  const node = await startTestNode(t, { security: first }, { dataDirectory, configFile, now });
  const change = async (security: Record<string, unknown>): Promise<void> => {
    const config = { system: "coordinator", node: { id: "node-1" }, storage: { data_dir: dataDirectory } };
    await writeFile(configFile, JSON.stringify({ ...config, security: { ...first, ...security } }), { mode: 0o600 });
    assert.equal((await node.config.reload()).outcome, "applied");
  };
  return { node, change };
}

/**
 * Opens a watch.
 * @returns a function that resolves to everything sent, once the node ends the watch
 */
async function watch({ url }: TestNode): Promise<() => Promise<string>> {
  const response = await fetch(`${url}/api/v1/kv-watch`, { headers });
  assert.equal(response.status, 200);
  return () => response.text();
}

for (const [what, security, reason] of [
  ["a removed key", { api_keys: [other] }, /event: error\ndata: .*"code":"unauthorized"/],
  [
    "a permission that was taken away",
    { api_keys: [{ ...watcher, permissions: ["data:write"] }, other] },
    /event: error\ndata: .*"code":"forbidden".*data:read/,
  ],
  [
    "a closed network",
    { client_networks: ["10.0.0.0/8"] },
    /event: error\ndata: .*"code":"forbidden".*client_networks/,
  ],
] as const) {
  test(`ends a watch with a reason after ${what}`, async (t) => {
    const { node, change } = await startGuarded(t);
    const ended = await watch(node);
    await change(security);
    assert.match(await ended(), reason);
  });
}

test("a watch ends when its key expires", async (t) => {
  let now = Date.parse("2026-01-01T00:00:00Z");
  const { node } = await startGuarded(t, { ...watcher, expires_at: "2026-01-01T00:00:05Z" }, () => now);
  const ended = await watch(node);
  now += 5_000;
  assert.match(await ended(), /"code":"unauthorized".*the API key Watcher has expired/);
});

test("a watch that is still authorized continues, and rechecks do not use its rate limit", async (t) => {
  const limited = { ...watcher, rate_limits: { requests_per_second: 1, burst_size: 2 } };
  const { node, change } = await startGuarded(t, limited, () => 1_000);
  const ended = await watch(node);
  for (const port of [1, 2, 3]) await change({ api_keys: [limited], client_networks: [`127.0.0.0/${port + 7}`] });
  // The last change reset the rate limit, and the watch has used none of it.
  for (const status of [200, 200, 429]) {
    assert.equal((await call(node.url, "/api/v1/kv/a", { method: "PUT", body: 1, headers })).status, status);
  }
  await change({ api_keys: [other] });
  const received = await ended();
  assert.match(received, /event: put[^]*event: put[^]*event: error/);
});

test("rejects a waiting claim when its key is removed", async (t) => {
  const { node, change } = await startGuarded(t);
  const body = { worker_id: "w", wait_seconds: 20 };
  const claim = call(node.url, "/api/v1/tasks/claim", { method: "POST", body, headers });
  const activity = async () => (await call(node.url, "/api/status", { headers })).body["activity"];
  while (((await activity()) as { claims_waiting: number }).claims_waiting !== 1);
  await change({ api_keys: [other] });
  const { status, body: problem } = await claim;
  assert.deepEqual([status, problem["code"]], [401, "unauthorized"]);
});

test("HEAD on a watch responds immediately and does not use a watch slot", async (t) => {
  const node = await startTestNode(t, { tasks: { key_value: { max_watchers: 1 } } });
  for (let round = 0; round < 3; round += 1) {
    const response = await fetch(`${node.url}/api/v1/kv-watch`, { method: "HEAD" });
    assert.deepEqual(
      [response.status, response.headers.get("content-type")],
      [200, "text/event-stream; charset=utf-8"],
    );
  }
  const opened = await fetch(`${node.url}/api/v1/kv-watch`);
  assert.equal(opened.status, 200);
  await opened.body?.cancel();
});
