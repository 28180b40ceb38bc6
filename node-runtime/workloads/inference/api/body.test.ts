import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request as requestHttp } from "node:http";
import { test } from "node:test";
import { backend, getErrorMessage, json, post, startGateway, startStubBackend } from "../testing/gateway.ts";

test("joins a chunked body, and rejects an oversized Content-Length without waiting for the body", async (t) => {
  const server = await startStubBackend(t, json({ done: true }));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const parts = ['{"model":"tiny",', '"prompt":"h', 'é"}'];
  const client = requestHttp(`${gateway.url}/api/generate`, { method: "POST" });
  for (const part of parts) client.write(part);
  client.end();
  const [response] = (await once(client, "response")) as [IncomingMessage];
  assert.equal(response.statusCode, 200);
  assert.equal(server.seen[0]?.body, parts.join(""));
  response.resume();
  const large = requestHttp(`${gateway.url}/api/generate`, {
    method: "POST",
    headers: { "content-length": String(1024 * 1024 * 1024) },
  });
  large.on("error", () => undefined);
  large.write("{");
  const [refused] = (await once(large, "response")) as [IncomingMessage];
  assert.equal(refused.statusCode, 413);
  assert.equal(refused.headers.connection, "close");
  large.destroy();
});

test("large bodies arrive intact while they share buffers, directly and through another node", async (t) => {
  const joinToken = "the-join-token-of-this-test-0123456789";
  const server = await startStubBackend(t, json({ done: true }));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const remote = backend({ url: server.url, via: "node", nodeUrl: owner.url, local: false });
  const other = await startGateway(t, { nodeId: "node-2", joinToken, backends: [remote] });
  for (const size of [1_000_000, 600_000, 270_000, 900_000]) {
    const bodies = ["A", "B", "C", "D"].map((fill) =>
      JSON.stringify({ model: "tiny", stream: false, images: [fill.repeat(size)] }),
    );
    await Promise.all(bodies.map((body, index) => post(index % 2 === 0 ? owner : other, "/api/generate", body)));
    const seen = server.seen.splice(0).map(({ body }) => body);
    assert.ok(seen.sort().join() === bodies.join(), `bodies of ${size} bytes`);
  }
});

test("deep-payload: forwards an inference request unchanged, or rejects it if it is nested too deeply", async (t) => {
  const server = await startStubBackend(t, json({ done: true }));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const odd = '{"model":"tiny", "context":[{"toString":1}], "options":{"seed":9007199254740993,"__proto__":1e400}}';
  assert.equal((await post(gateway, "/api/generate", odd)).status, 200);
  const content = "[".repeat(20_000) + "]".repeat(20_000);
  const deep = `{"model":"tiny","messages":[{"role":"user","content":${content}}]}`;
  assert.equal((await post(gateway, "/v1/chat/completions", deep)).status, 400);
  assert.match(getErrorMessage(await post(gateway, "/api/chat", deep)), /nested 20003 levels deep; the limit is 1000/);
  assert.deepEqual(
    server.seen.map(({ body }) => body),
    [odd],
  );
});
