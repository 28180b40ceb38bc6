import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { NoQuorumError } from "../../store/errors.ts";
import { backend, fakeCopy, getErrorMessage, lines, post, startGateway, startStubBackend } from "./testing/gateway.ts";

const noon = Date.parse("2026-03-10T12:00:00Z");
const key = "sk-limited-0123456789abcdef";
const headers = { authorization: `Bearer ${key}` };
const chat = { model: "tiny", messages: [{ role: "user", content: "hi" }] };
const done = { model: "tiny", done: true, prompt_eval_count: 30, eval_count: 40 };

function security(apiKey: Record<string, unknown>): Record<string, unknown> {
  const api_keys = [{ key, name: "Limited", permissions: ["admin"], ...apiKey }];
  return { security: { auth: { enabled: true }, api_keys } };
}

test("a key can list and use only its allowed models", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const models = ["tiny:latest", "llama3.2:1b", "llama3.2:3b", "secret:latest"].map((name) => fakeCopy(name));
  const config = security({ inference: { models: ["llama3.2:*", "tiny"] } });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url, models })], config });
  const tags = (await (await fetch(`${gateway.url}/api/tags`, { headers })).json()) as { models: { name: string }[] };
  assert.deepEqual(tags.models.map(({ name }) => name).sort(), ["llama3.2:1b", "llama3.2:3b", "tiny:latest"]);
  assert.equal((await post(gateway, "/api/chat", chat, headers)).status, 200);
  for (const model of ["secret", "SECRET:latest", "tiny:7b"]) {
    const response = await post(gateway, "/api/chat", { ...chat, model }, headers);
    assert.equal(response.status, 403);
    assert.match(getErrorMessage(response), /the API key is not allowed to use the model/);
  }
  const unknown = await post(gateway, "/api/show", { model: "llama3.2:7b" }, headers);
  assert.equal(unknown.status, 404);
  assert.doesNotMatch(unknown.text, /secret/);
  assert.equal((await fetch(`${gateway.url}/v1/models/secret`, { headers })).status, 404);
  assert.equal((await post(gateway, "/api/copy", { source: "tiny", destination: "secret" }, headers)).status, 403);
  assert.equal((await post(gateway, "/api/create", { model: "tiny", from: "secret" }, headers)).status, 403);
});

test("X-Priority can lower the key's priority but not raise it", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const backends = [backend({ url: server.url })];
  const gateway = await startGateway(t, { backends, config: security({}) });
  for (const wanted of ["high", "low", "Normal", undefined]) {
    await post(gateway, "/api/chat", chat, { ...headers, ...(wanted === undefined ? {} : { "x-priority": wanted }) });
  }
  const received = gateway.scheduler.received.map(({ priority }) => priority);
  assert.deepEqual(received, ["normal", "low", "normal", "normal"]);
  assert.equal((await post(gateway, "/api/chat", chat, { ...headers, "x-priority": "urgent" })).status, 400);
  const high = await startGateway(t, { backends, config: security({ inference: { priority: "high" } }) });
  await post(high, "/api/chat", chat, headers);
  assert.equal(high.scheduler.received[0]?.priority, "high");
});

test("charges tokens to the daily quota after the response, and returns 429 once it is exhausted", async (t) => {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const server = await startStubBackend(t, lines(done));
  const config = security({ quotas: { tokens_per_day: 100 } });
  const backends = [backend({ url: server.url })];
  const gateway = await startGateway(t, { backends, config, store, now: () => noon });
  const other = await startGateway(t, { backends, config, store, now: () => noon });
  const quota = { key: "Limited", kind: "tokens", limit: 100 } as const;
  assert.equal((await post(gateway, "/api/chat", chat, headers)).status, 200);
  await gateway.quotas.settled(quota);
  assert.equal(
    (await post(other, "/api/chat", chat, headers)).status,
    200,
    "the request that uses the last tokens succeeds",
  );
  await other.quotas.settled(quota);
  for (const each of [gateway, other]) {
    const rejected = await post(each, "/api/chat", chat, headers);
    // A node may still hold tokens that it leased earlier.
    if (rejected.status === 200) await each.quotas.settled(quota);
  }
  const rejected = await post(gateway, "/api/chat", chat, headers);
  assert.equal(rejected.status, 429);
  assert.equal(rejected.headers.get("retry-after"), "43200");
  assert.match(getErrorMessage(rejected), /quota of 100 tokens per day/);
  const openAi = await post(gateway, "/v1/chat/completions", chat, headers);
  assert.match(openAi.text, /"code":"insufficient_quota"/);
});

test("keeps serving while the store is down, and charges the tokens later", async (t) => {
  const real = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => real.close());
  let down = true;
  const store = {
    txn: (request: Parameters<typeof real.txn>[0]) =>
      down ? Promise.reject(new NoQuorumError("no quorum")) : real.txn(request),
  };
  const server = await startStubBackend(t, lines(done));
  const config = security({ quotas: { tokens_per_day: 100 } });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config, store, now: () => noon });
  for (let round = 0; round < 2; round += 1) {
    assert.equal((await post(gateway, "/api/chat", chat, headers)).status, 200);
    await gateway.quotas.settled({ key: "Limited", kind: "tokens", limit: 100 });
  }
  down = false;
  assert.equal((await post(gateway, "/api/chat", chat, headers)).status, 429);
});
