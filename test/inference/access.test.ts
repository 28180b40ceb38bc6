/** Tests the limits of API keys: models, daily tokens and priority. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertRetryAfter, bothApis, errorText, readFirstChunk, Gateway, type GatewayOptions } from "./gateway.ts";

const adminToken = "admin-token-2b8d5fe0c1a74396";
const apiKey = (name: string): string => `key-of-${name}-6f0a91c3d7e8`;

function withKeys(
  keys: readonly { name: string; quotas?: object; inference?: object }[],
  options: GatewayOptions,
): GatewayOptions {
  const permissions = ["data:inference", "data:read"];
  const security = {
    auth: { enabled: true },
    admin_token: adminToken,
    api_keys: keys.map((key) => ({ key: apiKey(key.name), permissions, ...key })),
  };
  return { ...options, key: adminToken, more: { security } };
}

test("requires a valid key, and rejects in the format of the called API", async (t) => {
  const gateway = await Gateway.start(t, withKeys([{ name: "reader" }], { mocks: { a: {} } }));
  for (const { path, body } of bothApis) {
    const anonymous = await fetch(`${gateway.url}${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    assert.equal(anonymous.status, 401, path);
    await errorText(path, anonymous);
    assert.equal((await gateway.send(path, body, { key: "wrong-key-000000000000" })).status, 401);
    assert.equal((await gateway.send(path, body, { key: apiKey("reader") })).status, 200);
  }
  const deleting = await gateway.send("/api/delete", { model: "tiny" }, { key: apiKey("reader"), method: "DELETE" });
  assert.equal(deleting.status, 403);
  await errorText("/api/delete", deleting);
  assert.equal(gateway.mock("a").behaviour.models.length, 1);
});

test("a key can list and use only its allowed models", async (t) => {
  const models = [{ name: "tiny:latest" }, { name: "llama3.2:1b" }];
  const gateway = await Gateway.start(
    t,
    withKeys([{ name: "narrow", inference: { models: ["llama3.2:*"] } }], { mocks: { a: { models } } }),
  );
  const key = apiKey("narrow");
  await gateway.generate();
  for (const path of ["/api/ps", ...["models", "backends", "explain"].map((list) => `/api/v1/inference/${list}`)]) {
    assert.doesNotMatch(JSON.stringify(await gateway.expectOk(path, undefined, { key })), /tiny/, path);
  }
  assert.equal((await gateway.send("/api/show", { model: "tiny" }, { key })).status, 403);
  assert.equal((await gateway.send("/api/chat", { model: "llama3.2:1b", Model: "tiny" }, { key })).status, 400);
  gateway.mock("a").recorder.counts.generating = 0;
  const { models: listed } = await gateway.expectOk<{ models: { name: string }[] }>("/api/tags", undefined, { key });
  assert.deepEqual(
    listed.map(({ name }) => name),
    ["llama3.2:1b"],
  );
  const { data } = await gateway.expectOk<{ data: { id: string }[] }>("/v1/models", undefined, { key });
  assert.deepEqual(
    data.map(({ id }) => id),
    ["llama3.2:1b"],
  );
  for (const { path, body } of bothApis) {
    const rejected = await gateway.send(path, body, { key });
    assert.equal(rejected.status, 403, path);
    await errorText(path, rejected);
    assert.equal((await gateway.send(path, { ...body, model: "llama3.2:1b" }, { key })).status, 200);
  }
  // Suggestions must not reveal models that the key may not see.
  const unknown = await gateway.send("/api/generate", { model: "llama3.2:2b", prompt: "hello" }, { key });
  assert.equal(unknown.status, 404);
  const message = await errorText("/api/generate", unknown);
  assert.match(message, /llama3\.2:1b/);
  assert.doesNotMatch(message, /tiny/);
});

test("the request that exhausts the daily token quota completes, and the next one gets 429", async (t) => {
  const keys = [{ name: "poor", quotas: { tokens_per_day: 12 } }, { name: "rich" }];
  // Each request uses 5 input and 8 output tokens.
  const gateway = await Gateway.start(t, withKeys(keys, { mocks: { a: { promptTokens: 5, tokens: 8 } } }));
  const key = apiKey("poor");
  const first = await gateway.send("/api/chat", { ...bothApis[0].body, stream: true }, { key });
  assert.equal(first.status, 200);
  assert.match(await first.text(), /"eval_count":8/);
  for (const { path, body } of bothApis) {
    const rejected = await gateway.send(path, body, { key });
    assert.equal(rejected.status, 429, path);
    assert.equal(rejected.headers.get("x-should-retry"), "false");
    assertRetryAfter(rejected);
    assert.match(await errorText(path, rejected), /token/);
  }
  assert.equal((await gateway.send("/api/chat", bothApis[0].body, { key: apiKey("rich") })).status, 200);
  assert.equal(gateway.mock("a").recorder.counts.generating, 2);
  assert.equal(await gateway.metric("ollama_inference_refused_total", { reason: "quota" }), 2);
});

test("serves queued requests by priority, then FIFO, and caps the priority at the key's", async (t) => {
  const keys = (["high", "normal", "low"] as const).map((name) => ({ name, inference: { priority: name } }));
  const gateway = await Gateway.start(
    t,
    withKeys(keys, { mocks: { a: { faults: [{ kind: "hang" }] } }, maxConcurrent: 1 }),
  );
  const mock = gateway.mock("a");
  const send = (prompt: string, key: string, priority?: string): Promise<Response> =>
    gateway.generate("tiny", { key: apiKey(key), ...(priority && { headers: { "x-priority": priority } }) }, prompt);
  const responses = [send("first", "normal")];
  await mock.recorder.waitFor("it works on one", ({ hung }) => hung === 1);
  const waiting: [prompt: string, key: string, priority?: string][] = [
    ["low 1", "low"],
    ["normal 1", "normal"],
    ["high 1", "high"],
    ["normal 2", "normal", "high"],
    ["low 2", "high", "low"],
    ["high 2", "high"],
  ];
  for (const [position, question] of waiting.entries()) {
    responses.push(send(...question));
    await gateway.waitForQueued(position + 1);
  }
  mock.release();
  for (const response of await Promise.all(responses)) assert.equal(response.status, 200);
  assert.deepEqual(
    mock.recorder.bodies().map(({ prompt }) => prompt),
    ["first", "high 1", "high 2", "normal 1", "normal 2", "low 1", "low 2"],
  );
});

test("charges streams that the client aborts, and ends long streams when the quota is exhausted", async (t) => {
  const keys = [
    { name: "leaver", quotas: { tokens_per_day: 1_000 } },
    { name: "reader", quotas: { tokens_per_day: 200 } },
  ];
  const mocks = { a: { tokens: 10_000, faults: [{ kind: "hang" as const, afterTokens: 10 }] } };
  const gateway = await Gateway.start(t, withKeys(keys, { mocks }));
  const [, { path, body }] = bothApis;
  let streams = 0;
  for (; streams <= 100; streams += 1) {
    const gone = new AbortController();
    const response = await gateway.send(
      path,
      { ...body, stream: true },
      { key: apiKey("leaver"), signal: gone.signal },
    );
    if (response.status === 429) break;
    await readFirstChunk(response);
    gone.abort();
  }
  assert.ok(streams > 50 && streams <= 100, `${streams} streams of ten tokens and a short prompt`);
  gateway.mock("a").set({ faults: [], tokensPerSecond: 100 });
  const responses = await Promise.all(
    [1, 2, 3].map(() => gateway.send(path, { ...body, stream: true }, { key: apiKey("reader") })),
  );
  for (const response of responses)
    assert.match((await response.text()).slice(-200), /exhausted its daily token quota/);
});
