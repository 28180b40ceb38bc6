/** Tests the health checks and announcements of OpenAI-compatible backends, and of backends with a key or a filter. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { json, startStubBackend } from "../testing/gateway.ts";
import { backendsPrefix, parseAnnouncement } from "./announcer.ts";
import type { FetchJson } from "./health-checks.ts";
import { createFleet, runner, startStubOllama, testSettings, waitForFleet } from "./testing/fixtures.ts";

/** Like llama.cpp's server, it lists its models without a key. */
async function startServer(t: TestContext) {
  const accepted = { key: "right-key" };
  const stub = await startStubBackend(t, (request, response) => {
    const data = [{ id: "Org/Model-8B", created: stub.seen.length }, { id: "/models/Tiny.gguf" }];
    const isKeyValid = request.headers.authorization === `Bearer ${accepted.key}`;
    const status = !isKeyValid ? 401 : request.url === "/v1/chat/completions" ? 400 : 404;
    (request.url === "/v1/models" ? json({ data }) : json({}, status))(request, response);
  });
  return { stub, accepted };
}

async function startFleet(t: TestContext, backend: Record<string, unknown>) {
  const store = await openTestStore(t);
  const settings = testSettings({ backends: [{ name: "one", ...backend }] });
  const { fleet } = createFleet(t, store, { nodeId: "node-1", settings: () => settings });
  await fleet.start();
  await fleet.refresh("one");
  return { fleet, store, one: fleet.find("node-1/one") ?? assert.fail() };
}

test("lists the models of an OpenAI-compatible server as it spells them, with or without /v1 in the URL", async (t) => {
  const { stub } = await startServer(t);
  for (const url of [stub.url, `${stub.url}/v1`, `${stub.url}/v1/`]) {
    const { fleet, one } = await startFleet(t, { url, api: "openai", api_key: "right-key" });
    assert.deepEqual([one.healthy, fleet.models()], [true, ["/models/Tiny.gguf", "Org/Model-8B"]]);
    const { models } = one;
    await fleet.refresh("one");
    assert.equal(one.models, models, "a new creation time is not a change");
  }
});

test("reports a missing, wrong or revoked key", async (t) => {
  const { stub, accepted } = await startServer(t);
  const getReason = async (more: object) => (await startFleet(t, { url: stub.url, ...more })).one.reason;
  assert.equal(await getReason({ api: "openai" }), "it denies access (status 401); if it requires a key, set api_key");
  assert.equal(await getReason({ api: "openai", api_key: "wrong" }), "it rejects its api_key (status 401)");
  const { fleet, one } = await startFleet(t, { url: stub.url, api: "openai", api_key: "right-key" });
  accepted.key = "new-key";
  one.end({ kind: "denied", status: 401 }, one.begin(runner("org/model-8b:latest")));
  await waitForFleet(fleet, () => !one.healthy);
  assert.equal(one.reason, "it rejects its api_key (status 401)");
});

test("advises api: openai for a server that lacks Ollama's routes", async (t) => {
  const { stub } = await startServer(t);
  for (const url of [stub.url, `${stub.url}/v1`]) {
    const { one } = await startFleet(t, { url, api_key: "right-key" });
    assert.match(one.reason ?? "", /^it serves OpenAI's API, but not Ollama's; set api: openai/);
  }
});

test("hides the models that a filter excludes", async (t) => {
  const { url } = await startStubOllama(t, ["llama3:8b", "llama3:70b", "other:latest"]);
  const { fleet } = await startFleet(t, { url, include_models: ["llama3:*"], exclude_models: ["*:70b"] });
  assert.deepEqual(fleet.models(), ["llama3:8b"]);
});

test("a server with a key counts once, and only nodes without the key reach it through a node", async (t) => {
  const store = await openTestStore(t);
  const backend = { name: "hosted", url: "https://api.example/v1", api: "openai", api_key: "hidden-key", tier: 2 };
  const fetchJson: FetchJson = () => Promise.resolve({ data: [{ id: "big" }] });
  const fleets = [[backend], [backend], []].map((backends, index) => {
    const settings = testSettings({ backends });
    return createFleet(t, store, { nodeId: `node-${index + 1}`, settings: () => settings, fetchJson }).fleet;
  });
  await Promise.all(fleets.map((fleet) => fleet.start()));
  for (const fleet of fleets) {
    await waitForFleet(fleet, () => ["node-1", "node-2"].every((node) => fleet.find(`${node}/hosted`)?.healthy));
  }
  assert.deepEqual(
    fleets.map((fleet) => fleet.list().map(({ local, via, api, tier }) => [local, via, api, tier])),
    [true, true, false].map((local) => [[local, "node", "openai", 2]]),
  );
  const { entries } = await store.range({ prefix: backendsPrefix });
  assert.equal(entries.length, 2);
  for (const { value } of entries) {
    assert.doesNotMatch(value, /hidden-key/);
    assert.doesNotMatch(value, /offers_blocks/, "earlier releases must find the record invalid");
  }
});

test("an announcement of an earlier release describes an Ollama in the first tier", () => {
  const record = {
    node_id: "old",
    name: "local",
    url: "http://127.0.0.1:11434",
    via: "node",
    node_url: "http://old:8080",
    weight: 1,
    max_concurrent: 2,
    version: "0.9.6",
    healthy: true,
    reason: null,
    models: [],
    offers_blocks: true,
  };
  const { api, tier, filter } = parseAnnouncement(JSON.stringify(record))?.backend ?? assert.fail();
  assert.deepEqual([api, tier, filter], ["ollama", 1, undefined]);
});
