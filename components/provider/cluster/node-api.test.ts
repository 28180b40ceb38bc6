import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { jwtVerify } from "jose";
import { nodeApi, type ClusterNode } from "./node-api.ts";

const token = "t".repeat(48);
const { signal } = new AbortController();

/** Runs `work` against a server that always sends the same response, and returns the requests. */
async function withServer(
  status: number,
  responseBody: unknown,
  work: (node: ClusterNode) => Promise<unknown>,
): Promise<{ method: string; url: string; signature: string; body: string }[]> {
  const requests: { method: string; url: string; signature: string; body: string }[] = [];
  const handle = async (request: IncomingMessage, response: ServerResponse) => {
    let body = "";
    for await (const chunk of request) body += String(chunk);
    const signature = (request.headers.authorization ?? "").replace("Bearer ", "");
    requests.push({ method: request.method ?? "", url: request.url ?? "", signature, body });
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(responseBody));
  };
  const server = createServer((request, response) => void handle(request, response)).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    const { port } = server.address() as AddressInfo;
    await work({ id: "orders-1", address: `http://127.0.0.1:${port}`, checksum: "" });
  } finally {
    server.close();
  }
  return requests;
}

test("signs each removal request individually and does not send the join token", async () => {
  const [request] = await withServer(200, {}, (node) => nodeApi("orders", token).remove(node, "orders-3", signal));
  assert.ok(request);
  assert.deepEqual([request.method, request.url], ["POST", "/api/v1/cluster/remove-node"]);
  assert.deepEqual(JSON.parse(request.body), { node_id: "orders-3" });
  assert.ok(!JSON.stringify(request).includes(token));
  const { payload } = await jwtVerify(request.signature, Buffer.from(token), {
    issuer: "orders-1",
    audience: "orders",
    typ: "quorumkit-request+jwt",
    algorithms: ["HS256"],
  });
  assert.equal(payload["method"], "POST");
  assert.equal(payload["path"], "/api/v1/cluster/remove-node");
  assert.equal(payload["body"], createHash("sha256").update(request.body).digest("base64url"));
  assert.ok(Math.abs(Number(payload["time"]) - Date.now()) < 5_000);
  assert.equal((payload.exp ?? 0) - (payload.iat ?? 0), 30);
  const [again] = await withServer(200, {}, (node) => nodeApi("orders", token).remove(node, "orders-3", signal));
  assert.notEqual(again?.signature, request.signature);
});

test("reports a rejection with the node's message", async () => {
  const rejection = { code: "quorum-would-be-lost", detail: "of the 2 voters that it leaves 1 would be healthy" };
  await withServer(409, rejection, (node) =>
    assert.rejects(
      nodeApi("orders", token).remove(node, "orders-3", signal),
      /^Error: orders-1 rejected the removal of orders-3: of the 2 voters that it leaves 1 would be healthy$/,
    ),
  );
});

test("reports a drain as something to wait for", async () => {
  const draining = { code: "member-draining", detail: "2 shards must move; repeat the request until it succeeds" };
  await withServer(409, draining, async (node) => {
    assert.equal(await nodeApi("orders", token).remove(node, "orders-3", signal), "2 shards must move");
  });
});

test("transfers the leadership, and reports a rejection with the node's message", async () => {
  const transfer = (node: ClusterNode) => nodeApi("orders", token).transfer(node, "orders-3", signal);
  const [request] = await withServer(200, {}, transfer);
  assert.deepEqual(
    [request?.url, request?.body],
    ["/api/v1/cluster/transfer-leadership", '{"target_node":"orders-3"}'],
  );
  await withServer(409, { detail: "it is a learner" }, (node) =>
    assert.rejects(transfer(node), /^Error: orders-1 rejected the leadership transfer to orders-3: it is a learner$/),
  );
});

test("treats an already removed member as success", async () => {
  await withServer(409, { code: "not-a-member" }, (node) => nodeApi("orders", token).remove(node, "orders-3", signal));
});

test("returns no view if the response is missing or unexpected", async () => {
  const api = nodeApi("orders", token);
  await withServer(503, { code: "not-ready", detail: "the store is not open" }, async (node) => {
    assert.equal(await api.view(node, signal), "the store is not open");
  });
  await withServer(200, { members: "no" }, async (node) => {
    assert.equal(await api.view(node, signal), "status 200");
  });
  const nowhere = { id: "orders-1", address: "http://127.0.0.1:1", checksum: "" };
  const reason = await api.view(nowhere, signal);
  assert.ok(typeof reason === "string");
  assert.match(reason, /ECONNREFUSED/);
  assert.equal(await api.ready(nowhere, signal), undefined);
});

test("retries with the previous join token if the node does not have the new one", async () => {
  const former = "f".repeat(48);
  const requests = await withServer(401, { code: "join-token-wrong", detail: "another" }, async (node) => {
    assert.equal(await nodeApi("orders", token, former).view(node, signal), "another");
  });
  assert.equal(requests.length, 2);
  for (const [index, secret] of [token, former].entries()) {
    await jwtVerify(requests[index]?.signature ?? "", Buffer.from(secret), { algorithms: ["HS256"] });
  }
});
