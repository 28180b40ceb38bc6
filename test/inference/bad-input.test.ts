/** Invalid requests are rejected with the right status, in the format of the called API, and never reach a model server. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { errorText, Gateway } from "./gateway.ts";

const messages = [{ role: "user", content: "hello" }];

async function start(t: TestContext): Promise<Gateway> {
  return Gateway.start(t, {
    mocks: { a: { models: [{ name: "tiny:latest" }, { name: "llama3.2:1b" }] } },
    inference: { limits: { max_body: "16Ki", max_prompt: "1Ki", max_output_tokens: 64 } },
  });
}

/** Returns the number of inference requests that reached the model servers. */
function countGenerations(gateway: Gateway): number {
  return gateway.mock("a").recorder.counts.generating;
}

test("returns 404 for an unknown model, with similar names and their backends, in both APIs", async (t) => {
  const gateway = await start(t);
  const requests: [path: string, body: object][] = [
    ["/api/generate", { model: "tinny", prompt: "hello" }],
    ["/api/chat", { model: "tinny", messages }],
    ["/api/embed", { model: "tinny", input: "hello" }],
    ["/v1/chat/completions", { model: "tinny", messages }],
    ["/v1/completions", { model: "tinny", prompt: "hello" }],
    ["/v1/embeddings", { model: "tinny", input: "hello" }],
  ];
  for (const [path, body] of requests) {
    const response = await gateway.send(path, body);
    assert.equal(response.status, 404, path);
    const message = await errorText(path, response);
    assert.match(message, /tinny/, path);
    assert.match(message, /tiny:latest/, path);
    assert.match(message, /node-1/, path);
  }
  assert.equal(countGenerations(gateway), 0);
  assert.equal(await gateway.metric("ollama_inference_refused_total", { reason: "unknown-model" }), requests.length);
  assert.equal((await gateway.generate("llama3.2:1b")).status, 200);
});

test("returns 400 and names the field for invalid JSON, wrong types or missing fields", async (t) => {
  const gateway = await start(t);
  const requests: [path: string, body: unknown, names: RegExp][] = [
    ["/api/generate", '{"model": "tiny", ', /JSON/],
    ["/v1/chat/completions", "hello", /JSON/],
    ["/api/generate", "[1]", /./],
    ["/api/generate", { prompt: "hello" }, /model/],
    ["/api/chat", { model: 5, messages }, /model/],
    ["/v1/chat/completions", { model: null, messages }, /model/],
    ["/api/chat", { model: "tiny", messages: "hello" }, /messages/],
    ["/v1/chat/completions", { model: "tiny", messages: "hello" }, /messages/],
    ["/api/generate", { model: "tiny", prompt: ["hello"] }, /prompt/],
    ["/api/generate", { model: "tiny", prompt: "hello", stream: "yes" }, /stream/],
    ["/v1/chat/completions", { model: "tiny", messages, stream: 1 }, /stream/],
    ["/api/chat", { model: "tiny", messages, options: "fast" }, /options/],
    ["/v1/chat/completions", { model: "tiny", messages, max_tokens: "many" }, /max_tokens/],
  ];
  for (const [path, body, names] of requests) {
    const response = await gateway.send(path, body);
    const output = JSON.stringify(body);
    assert.equal(response.status, 400, `${path} ${output}`);
    assert.match(await errorText(path, response), names, `${path} ${output}`);
  }
  assert.equal(countGenerations(gateway), 0);
});

test("rejects an oversized body, prompt or output token count", async (t) => {
  const gateway = await start(t);
  const large = "x".repeat(32 * 1024);
  const long = "word ".repeat(400);
  for (const text of [large, long]) {
    for (const [path, body] of [
      ["/api/generate", { model: "tiny", prompt: text }],
      ["/v1/chat/completions", { model: "tiny", messages: [{ role: "user", content: text }] }],
    ] as const) {
      const response = await gateway.send(path, body);
      assert.equal(response.status, 413, path);
      const message = await errorText(path, response);
      assert.ok(!message.includes(text.slice(0, 100)), "the prompt is not said again");
    }
  }
  for (const [path, body] of [
    ["/api/generate", { model: "tiny", prompt: "hello", options: { num_predict: 1_000 } }],
    ["/v1/chat/completions", { model: "tiny", messages, max_tokens: 1_000 }],
  ] as const) {
    const response = await gateway.send(path, body);
    assert.equal(response.status, 400, path);
    assert.match(await errorText(path, response), /num_predict|max_tokens/);
  }
  assert.equal(countGenerations(gateway), 0);
});
