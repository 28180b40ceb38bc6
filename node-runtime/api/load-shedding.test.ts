import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import { PeerSigner } from "../cluster/peer-auth/signer.ts";
import { EventLoopMonitor } from "../common/event-loop.ts";
import { reservedConnections } from "../http/connection-limiter.ts";
import { call, startTestNode } from "../node/testing/in-process-node.ts";

const adminToken = "the-admin-token-of-this-test";
const joinToken = "the-join-token-of-this-test-0123456789";
const clientKey = "the-api-key-of-an-ordinary-client";
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const admin = bearer(adminToken);
const config = { cluster: { name: "test", join_token: joinToken }, security: { admin_token: adminToken } };

/** What operators, the provider, `doctor` and `recover` read without needing the admin permission. */
const statusPaths = [
  "/api/health/db",
  "/api/health/resources",
  "/api/health/state_checksum",
  "/api/maintenance",
  "/api/status",
  "/api/v1/cluster/events",
  "/api/v1/cluster/health",
  "/api/v1/cluster/integrity",
  "/api/v1/cluster/leader",
  "/api/v1/cluster/members",
  "/api/v1/config",
  "/api/v1/consensus/state",
  "/api/v1/maintenance",
  "/api/v1/metrics/fault-tolerance",
  "/api/v1/nodes",
  "/api/v1/replication/status",
];

/** Starts a node whose event loop samples the test supplies. */
async function startSampledNode(t: TestContext) {
  const onSample = t.mock.method(EventLoopMonitor.prototype, "onSample", () => undefined).mock;
  const { url } = await startTestNode(t);
  const read = async (): Promise<number> => (await call(url, "/api/v1/kv")).status;
  const sampleAfter = async (requests: number, delay: number): Promise<void> => {
    await Promise.all(Array.from({ length: requests }, read));
    for (const each of onSample.calls) each.arguments[0]?.(delay);
  };
  return { url, read, sampleAfter };
}

test("a lagging event loop sheds nothing unless requests queue on it", async (t) => {
  const { url, read, sampleAfter } = await startSampledNode(t);
  for (const requests of [0, 0, 20]) await sampleAfter(requests, 5_000);
  assert.equal(await read(), 200, "after a slow startup");
  for (const requests of [1, 7, 7]) await sampleAfter(requests, 5_000);
  assert.equal(await read(), 200, "with few clients");
  await sampleAfter(0, 0);
  const watches = await Promise.all(Array.from({ length: 20 }, () => fetch(`${url}/api/v1/kv-watch`)));
  for (const requests of [0, 0]) await sampleAfter(requests, 5_000);
  assert.equal(await read(), 200, "with idle watches");
  for (const { body } of watches) await body?.cancel();
});

test("requests that queue on a lagging event loop are shed until it recovers", async (t) => {
  const { url, read, sampleAfter } = await startSampledNode(t);
  for (const delay of [1_000, 1_000, 1_001]) await sampleAfter(8, delay);
  assert.equal(await read(), 200);
  await sampleAfter(8, 1_001);
  const { status, headers, body } = await call(url, "/api/v1/kv");
  assert.deepEqual([status, headers.get("retry-after"), body["code"]], [503, "2", "overloaded"]);
  assert.equal((await call(url, "/api/v1/health")).status, 200);
  await sampleAfter(8, 10);
  assert.equal(await read(), 200);
});

for (const enabled of [false, true]) {
  test(`an overloaded node serves admins and other nodes, and no client (auth.enabled: ${enabled})`, async (t) => {
    const clients = { rbac: { enabled }, api_keys: [{ name: "app", key: clientKey, permissions: ["data:read"] }] };
    const security = { ...config.security, auth: { enabled }, ...(enabled && clients) };
    const { url } = await startTestNode(t, { ...config, security }, { pressure: () => 5_000 });
    const send = async (path: string, headers: Record<string, string>, method = "GET") =>
      (await call(url, path, { method, headers })).status;
    for (const path of statusPaths) {
      const statuses = [await send(path, admin), await send(path, bearer(clientKey)), await send(path, {})];
      assert.deepEqual(statuses, [200, 503, enabled ? 401 : 503], path);
    }
    for (const path of ["/api/v1/maintenance/enable", "/api/v1/maintenance/disable"]) {
      assert.deepEqual([await send(path, admin, "POST"), await send(path, {}, "POST")], [200, 401], path);
    }
    assert.equal(await send("/admin/cluster/status", admin), 200);
    assert.equal(await send("/api/v1/kv", admin), 503, "an application may use the admin token too");

    const sendSigned = async (path: string, token: string): Promise<number> => {
      const signer = new PeerSigner({ nodeId: "node-2", cluster: "test", token });
      const { signature } = await signer.signRequest({ method: "GET", path, bodyDigest: computeDigest("") });
      return send(path, bearer(signature));
    };
    assert.equal(await sendSigned("/api/v1/cluster/members", joinToken), 200);
    assert.equal(await sendSigned("/api/v1/cluster/members", `${joinToken}-wrong`), 401);
  });
}

test("clients that hold every connection cannot lock out an admin", async (t) => {
  const { url, apiPort = 0 } = await startTestNode(t, { ...config, network: { max_concurrent_connections: 10 } });
  const request = async (path: string, headers = {}) => {
    const sent = get(url + path, { headers, agent: new Agent({ keepAlive: true }) });
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    return { statusCode: response.resume().statusCode, socket: response.socket };
  };
  const clients: Socket[] = [];
  for (let count = 0; count < 10; count += 1) {
    clients.push((await request(count < 7 ? "/api/v1/kv-watch" : "/api/v1/kv")).socket);
  }
  const idle: Socket[] = [];
  for (let count = 0; count < reservedConnections + 20; count += 1) {
    const socket = connect(apiPort, "127.0.0.1").on("error", () => undefined);
    idle.push(socket.resume());
    await once(socket, "connect");
  }
  assert.equal((await request("/admin/cluster/status", admin)).statusCode, 200);
  assert.equal((await request("/api/v1/maintenance", admin)).statusCode, 200);
  assert.equal((await request("/api/v1/maintenance")).statusCode, 503);
  assert.equal((await request("/api/v1/health")).statusCode, 200);
  assert.equal(clients.filter(({ destroyed }) => destroyed).length, 0);
  for (const socket of [...clients, ...idle]) socket.destroy();
});
