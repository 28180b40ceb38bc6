/** Tests metering and the output limit against a real Ollama and llama.cpp, through the bundled node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startLlamaServer } from "../support/ollama/llama-server.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { until } from "../support/until.ts";
import { Gateway, stateTimeout } from "./gateway.ts";

const adminToken = "admin-token-2b8d5fe0c1a74396";
const key = "key-of-user-6f0a91c3d7e8";
const security = {
  auth: { enabled: true },
  admin_token: adminToken,
  api_keys: [{ name: "user", key, permissions: ["data:inference"], quotas: { tokens_per_day: 1_000_000 } }],
};
const limit = 8;
const messages = [{ role: "user", content: "the node is up" }];
/** A grammar that keeps the model from stopping early. */
const schema = { type: "string", pattern: "^(ab){200}$" };
const responseFormat = { type: "json_schema", json_schema: { name: "long", schema } };

/** Sends a request with the key, and returns what the key was charged for it. */
async function meter(gateway: Gateway, path: string, body: object, signal?: AbortSignal) {
  const read = async () => {
    type Usage = Record<"requests" | "input_tokens" | "output_tokens", number>;
    const { keys } = await gateway.expectOk<{ keys: [{ today: Usage }] }>("/api/v1/inference/usage");
    return keys[0].today;
  };
  const before = await read();
  const text = await gateway
    .send(path, { model: "tiny", ...body }, { key, ...(signal && { signal }) })
    .then((response) => response.text())
    .catch(String);
  const after = await until(`${path} is charged: ${text}`, stateTimeout, async () => {
    const usage = await read();
    return usage.requests > before.requests ? usage : undefined;
  });
  return { text, input: after.input_tokens - before.input_tokens, output: after.output_tokens - before.output_tokens };
}

/** Returns the last count that a response has under one of these names. */
function reported(text: string, names: string): number {
  return Number([...text.matchAll(new RegExp(`"(?:${names})":(\\d+)`, "g"))].at(-1)?.[1]);
}

test("Ollama", async (t) => {
  const ollama = await startOllama();
  t.after(() => ollama.stop());
  await provideTinyModel(ollama.url, "tiny", { parameters: { num_predict: 300, temperature: 0 } });
  const gateway = await Gateway.start(t, {
    mocks: {},
    servers: { a: ollama.url },
    key: adminToken,
    more: { security },
  });
  const requests = {
    "/api/generate": { prompt: "a", format: schema },
    "/api/chat": { messages, format: schema },
    "/v1/chat/completions": { messages, response_format: responseFormat, stream_options: { include_usage: true } },
    "/v1/completions": { prompt: "the node is up", temperature: 0, stream_options: { include_usage: true } },
    "/v1/responses": { input: "a", text: { format: { type: "json_schema", name: "long", schema } } },
    "/v1/messages": { messages, max_tokens: 5 },
  };

  await t.test("charges exactly the reported tokens on every route, streamed or not", async () => {
    for (const [path, body] of Object.entries(requests)) {
      for (const stream of [false, true]) {
        const { text, input, output } = await meter(gateway, path, { ...body, stream });
        assert.equal(input, reported(text, "prompt_eval_count|prompt_tokens|input_tokens"), path);
        assert.equal(output, reported(text, "eval_count|completion_tokens|output_tokens"), path);
        assert.ok(output > (path === "/v1/messages" ? 0 : limit), `${path}: ${output}`);
      }
    }
  });

  await t.test("charges responses for which Ollama reports no counts", async () => {
    const repeats = { type: "string", pattern: "^a{200}$" };
    const repeated = await meter(gateway, "/api/generate", { prompt: "a", format: repeats, stream: false });
    assert.match(repeated.text, /"done":false/);
    assert.ok(repeated.output >= 8, JSON.stringify(repeated));
    const format = { ...responseFormat, json_schema: { name: "repeats", schema: repeats } };
    const zeros = await meter(gateway, "/v1/chat/completions", { messages, response_format: format });
    assert.match(zeros.text, /"completion_tokens":0/);
    assert.ok(zeros.output >= 8, JSON.stringify(zeros));
    assert.equal((await meter(gateway, "/api/embeddings", { prompt: "a".repeat(40) })).input, 10);
    assert.equal((await meter(gateway, "/api/generate", {})).input, 1);
    const rendered = await meter(gateway, "/api/chat", { messages, _debug_render_only: true });
    assert.match(rendered.text, /"rendered_template":"user: the node is up/);
  });

  await t.test("applies max_completion_tokens without a configured limit", async () => {
    const path = "/v1/chat/completions";
    const outputs: number[] = [];
    for (const more of [{}, { stream: true }, { max_tokens: 5 }, { max_tokens: 2 }]) {
      outputs.push((await meter(gateway, path, { ...requests[path], max_completion_tokens: 3, ...more })).output);
    }
    assert.deepEqual(outputs, [3, 3, 3, 2]);
  });

  await t.test("limits the output of a request that names no limit, or 0", async () => {
    await gateway.reconfigure({ limits: { max_output_tokens: limit } });
    for (const [path, body] of Object.entries(requests)) {
      for (const value of [undefined, 0, 0.5]) {
        const limits = { options: { num_predict: value }, max_tokens: value, max_output_tokens: value };
        assert.equal((await meter(gateway, path, { ...body, ...limits })).output, limit, `${path} ${value}`);
      }
    }
    const path = "/v1/chat/completions";
    assert.equal((await meter(gateway, path, { ...requests[path], max_completion_tokens: 3 })).output, 3);
  });
});

test("llama.cpp's server", async (t) => {
  const llama = await startLlamaServer({ model: "tiny", apiKey: "backend-key" });
  t.after(() => llama.kill());
  const backends = [{ name: "a", url: llama.url, api: "openai", api_key: "backend-key" }];
  const gateway = await Gateway.start(t, {
    mocks: {},
    servers: { a: llama.url },
    key: adminToken,
    more: { security },
    inference: { backends, limits: { max_output_tokens: limit } },
  });
  const requests = {
    "/v1/chat/completions": { messages },
    "/v1/responses": { input: messages },
    "/v1/messages": { messages },
  };

  await t.test("charges the same on every route, including cached input, and limits the output", async () => {
    const charges = [];
    for (const [path, body] of Object.entries(requests)) {
      for (const stream of [false, true]) charges.push(await meter(gateway, path, { ...body, stream }));
    }
    const expected = [reported(charges[0]?.text ?? "", "prompt_tokens"), limit];
    for (const { text, input, output } of charges) assert.deepEqual([input, output], expected, text);
  });

  await t.test("its own parameters do not evade the limit", async () => {
    for (const [path, body] of Object.entries(requests)) {
      assert.equal((await gateway.send(path, { model: "tiny", ...body, n_predict: -1 })).status, 400, path);
      assert.equal((await meter(gateway, path, { ...body, max_tokens: 3, n_predict: limit })).output, 3, path);
    }

    const { text } = await meter(gateway, "/v1/completions", { prompt: "a", n: 2 });
    assert.equal(text.match(/"finish_reason":"length"/g)?.length, 2, text);
    assert.equal(reported(text, "completion_tokens"), limit / 2);
  });

  await t.test("charges for all prompts of a request, although the server counts only the first", async () => {
    const { text, input } = await meter(gateway, "/v1/completions", { prompt: ["a", "b".repeat(199)] });
    assert.deepEqual([reported(text, "prompt_tokens"), input], [2, 50]);
  });
});

test("charges a client that disconnects from a non-streaming request for the time that the backend worked", async (t) => {
  const mocks = { a: { faults: [{ kind: "hang" as const }] } };
  const gateway = await Gateway.start(t, { mocks, key: adminToken, more: { security } });
  const disconnect = new AbortController();
  const charged = meter(gateway, "/v1/chat/completions", { messages, max_tokens: 10 }, disconnect.signal);
  await gateway.mock("a").recorder.waitFor("the backend works", ({ hung }) => hung === 1);
  await delay(1_000);
  disconnect.abort();
  assert.equal((await charged).output, 10);
});

test("rejects queued requests once the quota is exhausted", async (t) => {
  const poor = { ...security, api_keys: [{ ...security.api_keys[0], quotas: { tokens_per_day: 12 } }] };
  const mocks = { a: { promptTokens: 5, tokens: 8, faults: [{ kind: "hang" as const }] } };
  const gateway = await Gateway.start(t, { mocks, maxConcurrent: 1, key: adminToken, more: { security: poor } });
  const responses = Array.from({ length: 10 }, () => gateway.generate("tiny", { key }));
  await gateway.waitForQueued(9);
  gateway.mock("a").release();
  const statuses = (await Promise.all(responses)).map(({ status }) => status);
  assert.deepEqual(
    statuses.sort((a, b) => a - b),
    [200, ...Array.from({ length: 9 }, () => 429)],
  );
});
