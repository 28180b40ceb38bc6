import assert from "node:assert/strict";
import { request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";

const token = "the-admin-token-of-this-test";
const reload = { path: "/api/v1/config/reload", method: "POST" };

test("admin routes without a credential are open only to this host", async (t) => {
  const node = await startTestNode(t);
  const debug = await call(node.url, "/api/debug/raft_log");
  assert.equal(debug.status, 200);
  const nonLocalHeaders: Record<string, string>[] = [
    { origin: "https://example.com" },
    { "x-forwarded-for": "10.0.0.1" },
    { forwarded: "for=10.0.0.1" },
    { via: "1.1 proxy" },
  ];
  for (const headers of nonLocalHeaders) {
    const { status, body } = await call(node.url, "/api/debug/raft_log", { headers });
    assert.equal(status, 403);
    assert.equal(body["code"], "admin-closed");
  }
  assert.ok(node.records.some(({ msg }) => String(msg).includes("open to every user on this host")));
});

test("admin routes are closed if the API is reachable remotely and no credential is configured", async (t) => {
  const node = await startTestNode(t, { api: { host: "0.0.0.0" } });
  const { status, body } = await call(node.url, reload.path, reload);
  assert.equal(status, 403);
  assert.equal(body["code"], "admin-closed");
  assert.equal((await call(node.url, "/api/v1/ready")).status, 200);
  assert.ok(node.records.some(({ msg }) => String(msg).includes("the admin routes are disabled")));
});

test("only the admin token or an admin key grants access to admin routes", async (t) => {
  const node = await startTestNode(t, {
    security: {
      admin_token: token,
      api_keys: [
        { key: "sk-admin-0123456789abcdef", name: "Admin", permissions: ["admin"] },
        { key: "sk-reader-0123456789abcdef", name: "Reader", permissions: ["readonly"] },
      ],
    },
  });
  const status = async (headers: Record<string, string>) =>
    (await call(node.url, "/api/debug/raft_log", { headers })).status;
  assert.equal(await status({}), 401);
  assert.equal(await status({ authorization: "Bearer wrong-token-wrong-token" }), 401);
  assert.equal(await status({ authorization: `Basic ${token}` }), 401);
  assert.equal(await status({ authorization: `Bearer ${token}` }), 200);
  assert.equal(await status({ "x-api-key": "sk-admin-0123456789abcdef" }), 200);
  assert.equal(await status({ "x-api-key": "sk-reader-0123456789abcdef" }), 403);
  // Data stays open while authentication is off.
  assert.equal((await call(node.url, "/api/v1/kv")).status, 200);
  assert.doesNotMatch(JSON.stringify(node.records), new RegExp(`${token}|sk-admin|sk-reader`));
  assert.ok(node.records.some(({ audit, outcome }) => audit === true && outcome === "forbidden"));
});

test("local clients need no credential if local_admin is set in addition to a token", async (t) => {
  const node = await startTestNode(t, { security: { admin_token: token, local_admin: true } });
  const status = async (headers: Record<string, string>) =>
    (await call(node.url, "/api/debug/raft_log", { headers })).status;
  assert.equal(await status({}), 200);
  assert.equal(await status({ authorization: `Bearer ${token}` }), 200);
  // A presented credential must be valid, and remote clients need one.
  assert.equal(await status({ authorization: "Bearer wrong-token-wrong-token" }), 401);
  assert.equal(await status({ "x-forwarded-for": "192.0.2.1" }), 401);
  assert.equal(await status({ origin: "https://example.com" }), 401);
});

test("authentication protects the data but not the probes", async (t) => {
  const key = "sk-writer-0123456789abcdef";
  const node = await startTestNode(t, {
    security: {
      auth: { enabled: true, providers: [{ type: "api_key", header: "X-Grape-Key" }] },
      rbac: {
        roles: [
          { name: "writer", permissions: ["data:*"] },
          { name: "reader", permissions: ["read"] },
        ],
      },
      api_keys: [
        { key, name: "Writer", permissions: ["writer"] },
        { key: "sk-reader-0123456789abcdef", name: "Reader", permissions: ["reader"] },
        { key: "sk-gone-0123456789abcdef", name: "Gone", permissions: ["writer"], expires_at: "2020-01-01T00:00:00Z" },
        { key: "sk-far-0123456789abcdef", name: "Far", permissions: ["writer"], ip_allowlist: ["10.0.0.0/8"] },
      ],
    },
  });
  const put = async (headers: Record<string, string>) =>
    (await call(node.url, "/api/v1/kv/a", { method: "PUT", body: 1, headers })).status;
  assert.equal(await put({}), 401);
  assert.equal(await put({ authorization: `Bearer ${key}` }), 200);
  assert.equal(await put({ "x-grape-key": key }), 200);
  assert.equal(await put({ "x-api-key": "sk-reader-0123456789abcdef" }), 403);
  assert.equal(await put({ "x-api-key": "sk-gone-0123456789abcdef" }), 401);
  assert.equal(await put({ "x-api-key": "sk-far-0123456789abcdef" }), 403);
  const read = await call(node.url, "/api/v1/kv/a", { headers: { "x-api-key": "sk-reader-0123456789abcdef" } });
  assert.equal(read.status, 200);
  for (const path of ["/api/v1/ready", "/api/v1/health", "/api/v1/startup", "/health"]) {
    assert.equal((await call(node.url, path)).status, 200, path);
  }
  assert.equal((await call(node.url, "/api/status")).status, 401);
  assert.equal((await call(node.url, "/nowhere")).status, 404);
});

test("exceeding a key's rate limit returns 429 with Retry-After", async (t) => {
  const key = "sk-slow-0123456789abcdef";
  const rate_limits = { requests_per_second: 1, burst_size: 2 };
  const node = await startTestNode(
    t,
    { security: { auth: { enabled: true }, api_keys: [{ key, name: "Slow", permissions: ["admin"], rate_limits }] } },
    { now: () => 1_000 },
  );
  const responses = [];
  for (let round = 0; round < 3; round += 1)
    responses.push(await call(node.url, "/api/v1/kv", { headers: { "x-api-key": key } }));
  assert.deepEqual(
    responses.map(({ status }) => status),
    [200, 200, 429],
  );
  assert.equal(responses[2]?.headers.get("retry-after"), "1");
  assert.equal(responses[2].body["code"], "too-many-requests");
});

test("client_networks rejects clients from other networks", async (t) => {
  const node = await startTestNode(t, { security: { client_networks: ["10.0.0.0/8"] } });
  assert.equal((await call(node.url, "/api/v1/kv")).status, 403);
  assert.equal((await call(node.url, "/api/v1/ready")).status, 200);
});

/**
 * Sends the headers unchanged, because `fetch` overrides Host.
 * @returns the status and the body
 */
function sendRequest(
  port: number,
  method: string,
  path: string,
  headers: Record<string, string>,
): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, method, path, headers, agent: false }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part: string) => (text += part));
      response.on("end", () => {
        resolve([response.statusCode ?? 0, text]);
      });
    });
    sent.on("error", reject);
    sent.end();
  });
}

test("foreign-host-header: a loopback node without credentials accepts only local hostnames, on every route", async (t) => {
  const node = await startTestNode(t, {
    node: { id: "node-1", address: "node-1.internal" },
    api: { allowed_hosts: ["quorum.example.com"] },
  });
  const api = node.apiPort ?? 0;
  const pages: [number, string][] = [
    ...["/", "/api/v1/kv", "/api/v1/ready", "/api/v1/config", "/nowhere"].map((path): [number, string] => [api, path]),
    [node.metricsPort ?? 0, "/metrics"],
  ];
  for (const [port, path] of pages) {
    for (const host of ["rebound.example.net", "rebound.example.net:8080", "localhost.example.net", "10.0.0.7"]) {
      const [status, text] = await sendRequest(port, "GET", path, { host });
      assert.equal(status, 403, `${path} as ${host}`);
      assert.match(text, /api\.allowed_hosts/);
    }
    const own = [
      "127.0.0.1",
      "127.0.0.1:1",
      "localhost:8080",
      "LOCALHOST",
      "[::1]:8080",
      "a.localhost",
      "0.0.0.0:8080",
    ];
    for (const host of [...own, "node-1.internal:80", "quorum.example.com"]) {
      const [status] = await sendRequest(port, "GET", path, { host });
      assert.equal(status, path === "/nowhere" ? 404 : 200, `${path} as ${host}`);
    }
  }
});

test("serves an HTTP/1.0 request without a Host header", async (t) => {
  const { apiPort = 0, metricsPort = 0 } = await startTestNode(t);
  for (const [port, path] of [
    [apiPort, "/api/v1/ready"],
    [metricsPort, "/metrics"],
  ] as const) {
    const socket = connect(port, "127.0.0.1");
    socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
    assert.match(await text(socket), /^HTTP\/1\.1 200 /);
  }
});

test("rejects writes from foreign origins and accepts them from local origins", async (t) => {
  const { apiPort = 0 } = await startTestNode(t, { api: { allowed_hosts: ["quorum.example.com"] } });
  const remove = async (origin: string) => (await sendRequest(apiPort, "DELETE", "/api/v1/kv/a", { origin }))[0];
  for (const origin of ["https://example.net", "http://localhost.example.net", "null"]) {
    assert.equal(await remove(origin), 403, origin);
  }
  const own = [`http://127.0.0.1:${apiPort}`, "http://localhost:3000", "http://[::1]:5173", "app://desk"];
  for (const origin of [...own, "https://quorum.example.com"]) assert.equal(await remove(origin), 404, origin);
  const [read] = await sendRequest(apiPort, "GET", "/api/v1/kv", { origin: "https://example.net" });
  assert.equal(read, 200, "the browser keeps the answer from that page");
});

test("accepts any Host if authentication is required or the node is reachable remotely", async (t) => {
  const admin_token = token;
  for (const overrides of [{ security: { admin_token, auth: { enabled: true } } }, { api: { host: "0.0.0.0" } }]) {
    const { apiPort = 0 } = await startTestNode(t, overrides);
    const headers = { host: "quorum.example.com", authorization: `Bearer ${token}` };
    assert.equal((await sendRequest(apiPort, "GET", "/api/v1/kv", headers))[0], 200);
  }
});

test("a node behind a published port accepts its configured hostnames", async (t) => {
  const node = await startTestNode(t, { api: { host: "0.0.0.0", allowed_hosts: ["load-balancer"] } });
  const port = Number(new URL(node.url).port);
  const status = async (host: string) => (await sendRequest(port, "GET", "/api/v1/kv", { host }))[0];
  assert.deepEqual(
    await Promise.all(["localhost:8000", "load-balancer", "site.example.com"].map(status)),
    [200, 200, 403],
  );
});
