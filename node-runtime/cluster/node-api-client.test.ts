import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { TestCa } from "../etcd/testing/managed-etcd.ts";
import { testConfig } from "../node/testing/in-process-node.ts";
import { createTestDirectory } from "./formation/testing/forming-node.ts";
import { NodeApiClient } from "./node-api-client.ts";

test("preserves the path prefix of a node's address", async (t) => {
  const paths: unknown[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url);
    response.end("{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = NodeApiClient.forAddresses([host, `http://${host}/`, `http://${host}/orders/`]);
  for (const target of client.targets) await client.request(target, { path: "/api/v1/ready" });
  assert.deepEqual(paths, ["/api/v1/ready", "/api/v1/ready", "/orders/api/v1/ready"]);
});

test("trusts the local node's own certificate and the cluster's CA, and nothing else", async (t) => {
  const directory = await createTestDirectory(t);
  const ca = await TestCa.create(directory);
  const served = await ca.issue("served");
  const renewed = await ca.issue("renewed");
  const identity = { cert: await readFile(served.cert_file), key: await readFile(served.key_file) };
  const server = createSecureServer(identity, (_, response) => response.end("{}"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  const request = async ({ cert_file, key_file }: typeof served, p2p = {}) => {
    const api = { host: "127.0.0.1", tls_port: port, tls: { enabled: true, cert_file, key_file } };
    const client = await NodeApiClient.forNode(testConfig(directory, { api, p2p }));
    const outcome = await client.request(client.self, { path: "/api/v1/ready", timeoutMilliseconds: 60_000 });
    client.close();
    return outcome.kind === "response" ? "trusted" : outcome.detail;
  };
  assert.equal(await request(served), "trusted");
  assert.match(await request(renewed), /unable to get local issuer certificate/);
  assert.equal(await request(renewed, { tls: { ...renewed, enabled: true } }), "trusted");
});

test("tells a hung node from one that is down", async (t) => {
  const server = createServer((request) => {
    if (request.url === "/crash") request.socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = (): void => {
    server.close().closeAllConnections();
  };
  t.after(stop);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = NodeApiClient.forAddresses([url]);
  const request = async (path: string, timeoutMilliseconds = 60_000) => {
    const outcome = await client.request({ url, self: false }, { path, timeoutMilliseconds });
    return outcome.kind === "failure" && `${outcome.state}: ${outcome.detail}`;
  };
  assert.equal(await request("/", 100), "hung: connected, but no response within 0.1 s");
  assert.equal(await request("/crash"), "down: connection closed by the server");
  stop();
  assert.equal(await request("/"), "down: connection refused");
});

test("closes an idle connection before the node does, but not one that waits for a response", async (t) => {
  const server = createServer({ keepAliveTimeout: 0 }, ({ url }, response) => {
    response.setHeader("keep-alive", "timeout=2");
    setTimeout(() => response.end("{}"), url === "/slow" ? 1_200 : 0);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const closed = new Promise((resolve) => server.once("connection", (socket) => socket.once("end", resolve)));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = NodeApiClient.forAddresses([url]);
  for (const path of ["/", "/slow"]) {
    assert.equal((await client.request({ url, self: true }, { path, timeoutMilliseconds: 60_000 })).kind, "response");
  }
  await closed;
});
