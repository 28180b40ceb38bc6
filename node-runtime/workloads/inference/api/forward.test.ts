import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { test } from "node:test";
import {
  backend,
  getErrorMessage,
  json,
  lines,
  listing,
  post,
  startGateway,
  startStubBackend,
  type Gateway,
} from "../testing/gateway.ts";

const joinToken = "the-join-token-of-this-test-0123456789";
const chat = { model: "tiny", messages: [{ role: "user", content: "hi" }] };
const done = { model: "tiny", message: { role: "assistant", content: "hi" }, done: true };

/** Starts the gateway of node-2, whose only backend listens on a loopback address of node-1. */
async function gatewayTo(t: Parameters<typeof startGateway>[0], owner: Gateway): Promise<Gateway> {
  const remote = backend({ url: "http://127.0.0.1:1", via: "node", nodeUrl: owner.url, local: false });
  return startGateway(t, { nodeId: "node-2", joinToken, backends: [remote] });
}

test("forwards a request to another node's backend through that node, byte for byte", async (t) => {
  const server = await startStubBackend(t, lines(done, done));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const gateway = await gatewayTo(t, owner);
  const body = '{"model" : "tiny", "messages":[{"role":"user","content":"hé"}]}';
  const response = await post(gateway, "/api/chat", body);
  assert.equal(response.status, 200);
  assert.equal(response.text, `${JSON.stringify(done)}\n`.repeat(2));
  assert.equal(response.headers.get("x-quorumkit-backend"), "node-1/local");
  assert.equal(server.seen[0]?.body, body);
  assert.equal(server.seen[0].headers["x-quorumkit-request-id"], response.headers.get("x-request-id"));
  assert.equal(server.seen[0].headers.authorization, undefined);
  assert.deepEqual(gateway.loads, [["node-1/local", 1]]);
  assert.deepEqual(
    owner.left.map(({ kind }) => kind),
    ["succeeded"],
  );
  assert.ok(!owner.records.some(({ audit }) => audit === true), "not written down one by one");
});

test("the owning node reports a full, unreachable or failed backend, and no details reach the client", async (t) => {
  const server = await startStubBackend(t, json({ error: "secret" }, 500));
  const owner = await startGateway(t, { joinToken, slots: 0, backends: [backend({ url: server.url })] });
  const gateway = await gatewayTo(t, owner);
  const full = await post(gateway, "/api/chat", chat);
  assert.equal(full.status, 503);
  assert.match(getErrorMessage(full), /are at capacity/);
  const open = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const second = await gatewayTo(t, open);
  const failed = await post(second, "/api/chat", chat);
  assert.equal(failed.status, 502);
  await server.stop();
  const gone = await post(second, "/api/chat", chat);
  assert.equal(gone.status, 503);
  for (const response of [failed, gone]) assert.doesNotMatch(response.text, /secret|127\.0\.0\.1/);
  assert.deepEqual(
    second.scheduler.outcomes.map(({ outcome }) => outcome.kind),
    ["inconclusive", "unreachable"],
  );
  assert.deepEqual(
    open.left.map(({ kind }) => kind),
    ["neutral", "unreachable"],
  );
});

test("an interrupted forwarded stream ends with an error record, and a client disconnect cancels the work", async (t) => {
  const server = await startStubBackend(t, (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    response.write(`${JSON.stringify(done)}\n`, () => response.destroy());
  });
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const gateway = await gatewayTo(t, owner);
  const cut = await post(gateway, "/api/chat", chat);
  assert.match(cut.text, /\n{"error":"the model server's response was interrupted; try again"}\n$/);
  server.handler = (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" }).write(`${JSON.stringify(done)}\n`);
  };
  const left = new AbortController();
  const response = await fetch(`${gateway.url}/api/chat`, {
    method: "POST",
    body: JSON.stringify(chat),
    signal: left.signal,
  });
  assert.equal(response.status, 200);
  left.abort();
  await server.seen.at(-1)?.left;
});

test("admits only cluster nodes, and only to model server paths", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const config = { security: { admin_token: "the-admin-token-of-this-test" } };
  const owner = await startGateway(t, { joinToken, config, backends: [backend({ url: server.url })] });
  const path = "/api/v1/inference/backends/local/forward/api/chat";
  assert.equal((await post(owner, path, chat)).status, 401);
  const remote = backend({ url: "http://127.0.0.1:1", via: "node", nodeUrl: owner.url, local: false });
  const unauthorized = await startGateway(t, { nodeId: "node-2", joinToken: `${joinToken}-other`, backends: [remote] });
  assert.equal((await post(unauthorized, "/api/chat", chat)).status, 503);
  const admin = { authorization: "Bearer the-admin-token-of-this-test" };
  assert.equal((await post(owner, path, chat, admin)).status, 200);
  assert.equal((await post(owner, path.replace("api/chat", "api/secret"), chat, admin)).status, 404);
  assert.equal((await post(owner, path.replace("/local/", "/none/"), chat, admin)).status, 404);
  assert.equal(server.seen.length, 1);
});

test("model changes on other nodes go through those nodes, so that they refresh their backends", async (t) => {
  const server = await startStubBackend(t, listing(["tiny"], lines({ status: "success" })));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const remote = backend({ url: server.url, via: "direct", nodeUrl: owner.url, local: false });
  const gateway = await startGateway(t, { nodeId: "node-2", joinToken, backends: [remote] });
  assert.equal((await post(gateway, "/api/pull", { model: "tiny" })).status, 200);
  assert.equal((await post(gateway, "/api/copy", { source: "tiny", destination: "tiny" })).status, 200);
  assert.deepEqual(owner.fleet.refreshed, ["local", "local"]);
  assert.equal((await post(gateway, "/api/chat", { ...chat, stream: false })).status, 200);
  assert.deepEqual(owner.left, [], "requests for models go straight to it");
});

test("streams only blobs through the owning node, without the body limit", async (t) => {
  const server = await startStubBackend(t, (seen, response) =>
    response.writeHead(seen.method === "HEAD" ? 404 : 201).end(),
  );
  const config = { inference: { limits: { max_body: "1Ki", max_prompt: "1Ki" } } };
  const owner = await startGateway(t, { joinToken, config, backends: [backend({ url: server.url })] });
  const uploaded = await post(await gatewayTo(t, owner), `/api/blobs/sha256:${"0".repeat(64)}`, "x".repeat(900_000));
  assert.equal(uploaded.status, 201);
  assert.equal(server.seen.at(-1)?.body.length, 900_000);
  assert.equal((await post(owner, "/api/v1/inference/backends/local/upload/api/pull", { model: "tiny" })).status, 404);
});

test("forwards a large image unchanged and does not count it as text", async (t) => {
  const server = await startStubBackend(t, (_seen, response) => response.end("data: [DONE]\n\n"));
  const gateway = await gatewayTo(t, await startGateway(t, { joinToken, backends: [backend({ url: server.url })] }));
  const content = [{ type: "image_url", image_url: { url: `data:image/png;base64,${"QUJ".repeat(1_000_000)}` } }];
  const body = { model: "tiny", messages: [{ role: "user", content }], stream: true };
  assert.equal((await post(gateway, "/v1/chat/completions", body)).status, 200);
  assert.ok(server.seen[0]?.body === JSON.stringify({ ...body, stream_options: { include_usage: true } }));
});

test("accepts a forwarded body that is still arriving when timeouts are checked", async (t) => {
  const server = await startStubBackend(t, json(done));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const slowLink = createServer((client) => {
    const node = connect(Number(new URL(owner.url).port), "127.0.0.1");
    node.pipe(client);
    t.after(() => {
      for (const socket of [client, node]) socket.destroy();
    });
    client.on("data", (chunk: Buffer) => {
      client.pause();
      node.write(chunk.subarray(0, -1));
      // Longer than the interval of the timeout checks.
      setTimeout(() => {
        node.write(chunk.subarray(-1));
        client.resume();
      }, 400);
    });
  });
  await once(slowLink.listen(0, "127.0.0.1"), "listening");
  t.after(() => slowLink.close());
  const gateway = await gatewayTo(t, { ...owner, url: `http://127.0.0.1:${(slowLink.address() as AddressInfo).port}` });
  assert.equal((await post(gateway, "/api/chat", chat)).status, 200);
  assert.equal(server.seen[0]?.body, JSON.stringify(chat));
});
