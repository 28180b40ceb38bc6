/** Tests authentication, CORS and the auxiliary calls of Anthropic's clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import Anthropic from "@anthropic-ai/sdk";
import { backend, json, startGateway, startStubBackend } from "../testing/gateway.ts";

const key = "sk-claude-0123456789abcdef";
const security = {
  auth: { enabled: true },
  api_keys: [{ name: "Claude", key, permissions: ["data:inference", "data:read"] }],
};
const body = { model: "tiny", messages: [{ role: "user" as const, content: "hi" }] };

function createClient(baseURL: string, credential: { apiKey: string } | { authToken: string }): Anthropic {
  return new Anthropic({ baseURL, apiKey: null, authToken: null, maxRetries: 0, ...credential });
}

test("accepts the key in either header, and does not pass it to the backend", async (t) => {
  const stub = await startStubBackend(t, json({ type: "message", input_tokens: 3 }));
  const { url } = await startGateway(t, { backends: [backend({ url: stub.url })], config: { security } });
  for (const credential of [{ apiKey: key }, { authToken: key }]) {
    const { beta, models } = createClient(url, credential);
    assert.equal((await beta.messages.create({ ...body, max_tokens: 1 })).type, "message");
    assert.equal((await beta.messages.countTokens(body)).input_tokens, 3);
    const { data, has_more: hasMore } = await models.list();
    assert.deepEqual([data.map((model) => model.display_name), hasMore], [["tiny:latest"], false]);
    assert.equal((await models.retrieve("tiny")).created_at, "2026-03-01T10:00:00.000Z");
  }
  assert.ok(!JSON.stringify(stub.seen).includes(key));
  const unauthorized = createClient(url, { apiKey: "sk-wrong" });
  for (const call of [() => unauthorized.beta.messages.countTokens(body), () => unauthorized.models.list()]) {
    await assert.rejects(call, { status: 401, type: "authentication_error" });
  }
});

test("an allowed page passes the preflight and can read an error", async (t) => {
  const origin = "https://chat.example";
  const { url } = await startGateway(t, {
    backends: [],
    config: { security, inference: { allowed_origins: [origin] } },
  });
  const requested = "x-api-key,anthropic-version,anthropic-beta,anthropic-dangerous-direct-browser-access";
  for (const path of ["/v1/messages?beta=true", "/v1/messages/count_tokens?beta=true", "/v1/models"]) {
    const preflight = (from: string) =>
      fetch(url + path, { method: "OPTIONS", headers: { origin: from, "access-control-request-headers": requested } });
    const { status, headers } = await preflight(origin);
    const allowed = ["origin", "headers"].map((name) => headers.get(`access-control-allow-${name}`));
    assert.deepEqual([status, ...allowed], [204, origin, requested]);
    assert.equal((await preflight("https://elsewhere.example")).status, 403);
  }
  const rejected = await fetch(`${url}/v1/messages`, { method: "POST", headers: { origin }, body: "{}" });
  assert.deepEqual([rejected.status, rejected.headers.get("access-control-allow-origin")], [401, origin]);
});

test("a backend that lacks count_tokens is skipped without a penalty or a retry", async (t) => {
  const ollama = await startStubBackend(t, (_request, response) => response.writeHead(404).end("404 page not found"));
  const other = await startStubBackend(t, json({ input_tokens: 3 }));
  const backends = [backend({ url: ollama.url }), backend({ url: other.url, name: "other" })];
  const { url, scheduler, fleet } = await startGateway(t, { backends });
  scheduler.budget = 0;
  const { messages } = createClient(url, { apiKey: key });
  assert.equal((await messages.countTokens(body)).input_tokens, 3);
  assert.deepEqual(scheduler.outcomes[0], { backend: "node-1/local", outcome: { kind: "neutral" } });
  fleet.backends.pop();
  await assert.rejects(messages.countTokens(body), { status: 400, message: /no model server .* supports this route/ });
});
