import assert from "node:assert/strict";
import { test } from "node:test";
import { call, startTestNode } from "../node/testing/in-process-node.ts";

const adminToken = "admin-0123456789abcdef0123456789abcdef";
const key = "worker-0123456789abcdef0123456789abcdef";
const limit = { requests_per_second: 1, burst_size: 3 };

test("requests on a held claim are not rate limited, unless their client keeps failing", async (t) => {
  const security = {
    auth: { enabled: true },
    admin_token: adminToken,
    api_keys: [{ name: "worker", key, permissions: ["tasks:submit", "tasks:work"], rate_limits: limit }],
    address_rate_limit: limit,
  };
  const now = Date.now();
  const { url } = await startTestNode(t, { security }, { now: () => now });
  const post = (path: string, body: object, credential = key) =>
    call(url, `/api/tasks${path}`, { method: "POST", body, headers: { "x-api-key": credential } });
  await post("", { type: "a" });
  const { body } = await post("/claim", { worker_id: "w" });
  const [{ id, claim }] = body["tasks"] as [{ id: string; claim: { fencing_token: number } }];
  const token = { fencing_token: claim.fencing_token };
  for (let count = 0; count < 20; count += 1) assert.equal((await post(`/${id}/heartbeat`, token)).status, 200);
  assert.deepEqual([(await post("", { type: "a" })).status, (await post("", { type: "a" })).status], [201, 429]);
  assert.equal((await post(`/${id}/complete`, token)).status, 200);

  for (let count = 0; count < 1_000; count += 1)
    assert.equal((await post(`/${id}/heartbeat`, token, "guess")).status, 401);
  assert.equal((await post(`/${id}/heartbeat`, token, "guess")).status, 429);
});

test("a pull above the rate limit waits, and a push is rejected", async (t) => {
  let now = Date.now();
  const { url } = await startTestNode(
    t,
    { system: "maif", security: { address_rate_limit: limit } },
    { now: () => now },
  );
  for (let count = 0; count < 3; count += 1) await call(url, "/v2/");
  const pull = call(url, "/v2/");
  assert.equal((await call(url, "/v2/a/blobs/uploads/", { method: "POST" })).status, 429);
  now += 1_000;
  assert.equal((await pull).status, 200);
});
