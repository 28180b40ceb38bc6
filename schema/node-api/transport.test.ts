import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { test, type TestContext } from "node:test";
import { ConnectionPool, parseProblem, requestJson } from "./transport.ts";

const path = "/api/v1/ready";

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("sends the token and the body below the URL's own path, and follows no redirect", async (t) => {
  const url = await serve(t, ({ url, headers }, response) => {
    const received = [url, headers.authorization, headers["content-type"], headers["content-length"]];
    response.writeHead(308, { location: "/" }).end(JSON.stringify(received));
  });
  const { status, body } = await requestJson(`${url}/orders/`, { method: "POST", path, token: "t", body: '"é"' });
  assert.deepEqual([status, body], [308, [`/orders${path}`, "Bearer t", "application/json", "4"]]);
});

test("the timeout includes the response body", async (t) => {
  const url = await serve(t, (_request, response) => response.write("{"));
  await assert.rejects(requestJson(url, { path, timeoutMilliseconds: 200, signal: t.signal }), { name: "AbortError" });
});

test("the connect timeout includes the TLS handshake, but not the response", async (t) => {
  const server = createTcpServer((socket) => socket.resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await assert.rejects(requestJson(`https://${host}`, { path, connectMilliseconds: 50 }), /connection timed out/);
  const limits = { connectMilliseconds: 1_000, timeoutMilliseconds: 1_200 };
  await assert.rejects(requestJson(`http://${host}`, { path, ...limits }), { name: "AbortError" });
});

test("rejects a response that is too large or incomplete", async (t) => {
  const url = await serve(t, (_request, response) => response.end("12345"));
  assert.equal((await requestJson(url, { path, maxResponseBytes: 5 })).body, 12345);
  await assert.rejects(requestJson(url, { path, maxResponseBytes: 4 }), /too large/);
  const truncated = await serve(t, (_request, response) => response.write("1", () => response.destroy()));
  await assert.rejects(requestJson(truncated, { path }), { code: "ECONNRESET" });
});

test("repeats a request on a stale connection only if the caller allows it", async (t) => {
  const used = new Set<unknown>();
  const url = await serve(t, ({ socket }, response) => {
    if (used.has(socket)) socket.destroy();
    else response.end(String(used.add(socket).size));
  });
  const pool = new ConnectionPool({});
  assert.equal((await requestJson(url, { path, pool })).body, 1);
  assert.equal((await requestJson(url, { path, pool, retryIfStale: true })).body, 2);
  await assert.rejects(requestJson(url, { path, pool }), { code: "ECONNRESET" });
});

test("reads only the string members of a problem document", () => {
  assert.deepEqual(parseProblem({ code: "conflict", detail: "no", status: 409 }), { code: "conflict", detail: "no" });
  for (const body of [undefined, null, "text", [], { code: 1, detail: {} }]) assert.deepEqual(parseProblem(body), {});
});
