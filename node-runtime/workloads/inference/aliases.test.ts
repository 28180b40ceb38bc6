/** Tests how names reach backends and model lists: aliases, and the spelling of OpenAI-compatible servers. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { backend, fakeCopy, getErrorMessage, json, post, startGateway, startStubBackend } from "./testing/gateway.ts";

const messages = [{ role: "user", content: "a" }];
const keys = { all: "a-key-for-all-models", small: "a-key-for-one-model", alias: "a-key-for-the-alias" };
const as = (name: keyof typeof keys) => ({ authorization: `Bearer ${keys[name]}` });

async function prepare(t: TestContext) {
  const [vllm, ollama] = await Promise.all([startStubBackend(t, json({})), startStubBackend(t, json({}))]);
  const served = ["Org/Big-8B", "Twin", "twin"].map((name) => fakeCopy(name, { digest: "" }));
  const lists = { all: [], small: ["tiny"], alias: ["chat"] };
  const gateway = await startGateway(t, {
    backends: [
      backend({ name: "vllm", url: vllm.url, api: "openai", models: served }),
      backend({ url: ollama.url, models: [fakeCopy("tiny:latest"), fakeCopy("shadowed:latest")] }),
    ],
    config: {
      inference: {
        aliases: [
          { name: "chat", models: ["absent", "Org/Big-8B", "tiny"] },
          { name: "shadowed", models: ["Org/Big-8B"] },
          { name: "dangling", models: ["absent"] },
        ],
      },
      security: {
        auth: { enabled: true },
        api_keys: Object.entries(keys).map(([name, key]) => {
          return { name, key, permissions: ["admin"], inference: { models: lists[name as keyof typeof keys] } };
        }),
      },
    },
  });
  /** Returns the status, and the model names that reached the backends. */
  const send = async (path: string, body: object, key: keyof typeof keys = "all") => {
    const { status } = await post(gateway, path, body, as(key));
    const seen = [...vllm.seen.splice(0), ...ollama.seen.splice(0)];
    return [status, ...seen.map((request) => (JSON.parse(request.body) as { model: string }).model)];
  };
  return { gateway, vllm, send };
}

test("an OpenAI-compatible backend gets the spelling that it lists", async (t) => {
  const { send } = await prepare(t);
  for (const [model, expected] of [
    ["org/big-8b:latest", "Org/Big-8B"],
    ["Twin", "Twin"],
    ["twin", "twin"],
  ]) {
    assert.deepEqual(await send("/v1/chat/completions", { model, messages }), [200, expected]);
  }
});

test("an alias uses the first model that has the route, and fails over to the next", async (t) => {
  const { vllm, send } = await prepare(t);
  const chat = { model: "CHAT:latest", messages, stream: false };
  assert.deepEqual(await send("/v1/chat/completions", chat), [200, "Org/Big-8B"]);
  assert.deepEqual(await send("/api/chat", chat), [200, "tiny"]);
  vllm.handler = json({ detail: "Not Found" }, 404);
  assert.deepEqual(await send("/v1/messages", { ...chat, max_tokens: 1 }), [200, "Org/Big-8B", "tiny"]);
  await vllm.stop();
  assert.deepEqual(await send("/v1/chat/completions", chat), [200, "tiny"]);
  assert.deepEqual(await send("/api/chat", { ...chat, model: "dangling" }), [404]);
});

test("embeddings use only the first model of an alias", async (t) => {
  const { send } = await prepare(t);
  assert.deepEqual(await send("/v1/embeddings", { model: "chat", input: "a" }), [404]);
  assert.deepEqual(await send("/v1/embeddings", { model: "chat", input: "a" }, "small"), [403]);
  assert.deepEqual(await send("/v1/embeddings", { model: "shadowed", input: "a" }), [200, "Org/Big-8B"]);
});

test("the model list of a key applies to the models behind an alias", async (t) => {
  const { gateway, send } = await prepare(t);
  assert.deepEqual(await send("/v1/chat/completions", { model: "chat", messages }, "small"), [200, "tiny"]);
  const denied = await post(gateway, "/api/chat", { model: "chat", messages }, as("alias"));
  assert.equal(denied.status, 403);
  assert.match(getErrorMessage(denied), /the model 'chat';/);
});

test("the lists have the models and aliases that work with their API and key", async (t) => {
  const { gateway } = await prepare(t);
  const list = async (path: string, key: keyof typeof keys) => {
    const text = await (await fetch(gateway.url + path, { headers: as(key) })).text();
    return [...text.matchAll(/"(?:id|name)":"([^"]+)"/g)].map(([, name = ""]) => name).sort();
  };
  const isTwin = (name: string) => name.toLowerCase() === "twin";
  assert.deepEqual(await list("/api/tags", "all"), ["chat:latest", "tiny:latest"]);
  assert.deepEqual(
    (await list("/v1/models", "all")).filter((name) => !isTwin(name)),
    ["Org/Big-8B", "chat", "shadowed", "tiny:latest"],
  );
  assert.deepEqual(await list("/v1/models", "small"), ["chat", "tiny:latest"]);
  assert.deepEqual(await list("/v1/models", "alias"), []);
});
