/** A gateway in front of llama.cpp's server, which requires a key, and an Ollama. Both are real, and so are the clients. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";
import { startLlamaServer } from "../support/ollama/llama-server.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { writeMemberConfig } from "./cluster-gateway.ts";
import { type DecisionRecord, errorText, Gateway, GatewayClient, stateTimeout } from "./gateway.ts";

const apiKey = "backend-key-Zr7Qm2";
const listed = "Acme/Tiny-1M-Instruct";
const messages = [{ role: "user" as const, content: "the node is up" }];
const brief = { messages, max_tokens: 4, temperature: 0 };
const breaker = { open_for: "200ms" };

/** Starts a server that the test can restart on the same port. */
async function startRestartable(t: TestContext, model: string) {
  let server = await startLlamaServer({ model, apiKey });
  t.after(() => server.kill());
  const restart = async (key: string): Promise<void> => {
    await server.kill();
    server = await startLlamaServer({ model, apiKey: key, port: server.port });
  };
  return { url: server.url, kill: () => server.kill(), restart };
}

function getBackend({ response }: { response: Response }): string | null {
  return response.headers.get("x-quorumkit-backend");
}

test("llama.cpp's server beside an Ollama", async (t) => {
  const [llama, ollama] = await Promise.all([startRestartable(t, listed), startOllama()]);
  t.after(() => ollama.stop());
  await provideTinyModel(ollama.url, "tiny");
  const llamaEntry = { name: "llama", url: `${llama.url}/v1`, api: "openai", api_key: apiKey };
  const ollamaEntry = { name: "ollama", url: ollama.url, tier: 2 };
  const aliases = [{ name: "chat", models: [listed, "tiny"] }];
  const gateway = await Gateway.start(t, {
    mocks: {},
    servers: { llama: llama.url, ollama: ollama.url },
    inference: { backends: [llamaEntry, ollamaEntry], aliases, breaker },
  });
  const openai = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused", maxRetries: 0 });
  const anthropic = new Anthropic({ baseURL: gateway.url, apiKey: "unused", maxRetries: 0 });
  const chat = async (model: string) =>
    getBackend(await openai.chat.completions.create({ model, ...brief }).withResponse());
  const waitForLlama = (reason: RegExp | null) =>
    gateway.waitForBackend(`has the reason ${reason}`, "node-1/llama", (backend) =>
      reason === null ? backend.healthy && backend.breaker === "closed" : reason.test(backend.reason ?? ""),
    );

  await t.test("each list has the models of its API", async () => {
    const { data } = await openai.models.list();
    assert.deepEqual(data.map(({ id }) => id).sort(), [listed, "chat", "tiny:latest"]);
    const { models } = await gateway.expectOk<{ models: { name: string }[] }>("/api/tags");
    assert.deepEqual(models.map(({ name }) => name).sort(), ["chat:latest", "tiny:latest"]);
  });

  await t.test("OpenAI's client chats, streams and embeds", async () => {
    const whole = await openai.chat.completions.create({ model: listed, ...brief });
    assert.deepEqual([whole.model, whole.usage?.completion_tokens], [listed, 4]);
    let text = "";
    for await (const chunk of await openai.chat.completions.create({ model: "chat", ...brief, stream: true })) {
      text += chunk.choices[0]?.delta.content ?? "";
    }
    assert.equal(text, whole.choices[0]?.message.content);
    const input = { model: listed, input: ["a", "the node"] };
    const direct = await new OpenAI({ baseURL: `${llama.url}/v1`, apiKey }).embeddings.create(input);
    assert.deepEqual((await openai.embeddings.create({ ...input, model: "chat" })).data, direct.data);
    let last: OpenAI.Responses.ResponseStreamEvent | undefined;
    for await (last of await openai.responses.create({
      model: "chat",
      input: "a",
      max_output_tokens: 4,
      stream: true,
    }));
    assert.equal(last?.type, "response.completed");
  });

  await t.test("the server applies max_completion_tokens itself", async () => {
    const { usage } = await openai.chat.completions.create({
      model: listed,
      messages,
      max_completion_tokens: 3,
      temperature: 0,
    });
    assert.equal(usage?.completion_tokens, 3);
  });

  await t.test("Anthropic's client chats and streams", async () => {
    const request = { model: "chat", ...brief };
    const whole = await anthropic.messages.create(request);
    assert.deepEqual([whole.model, whole.usage.output_tokens], [listed, 4]);
    const streamed = await anthropic.messages.stream(request).finalMessage();
    assert.deepEqual(streamed.content, whole.content);
  });

  await t.test("a route that the server lacks is a 400, and does not count against it", async () => {
    for (const path of ["/api/chat", "/api/embed", "/api/show"]) {
      const response = await gateway.send(path, { model: listed, messages, input: "a" });
      assert.equal(response.status, 400, path);
      assert.match(await errorText(path, response), /use the routes under \/v1/);
    }
    await assert.rejects(openai.images.generate({ model: listed, prompt: "a" }), {
      status: 400,
      code: "route_not_supported",
    });
    assert.equal(await chat("chat"), "node-1/llama");
  });

  await t.test("on Ollama's routes, an alias means its model on the Ollama, and cannot be changed", async () => {
    const { model } = await gateway.expectOk<{ model: string }>("/api/chat", {
      model: "chat",
      messages,
      stream: false,
    });
    assert.equal(model, "tiny");
    assert.deepEqual(
      await gateway.expectOk("/api/show", { model: "chat" }),
      await gateway.expectOk("/api/show", { model: "tiny" }),
    );
    for (const [path, body, method = "POST"] of [
      ["/api/pull", { model: "chat" }],
      ["/api/create", { model: "chat", from: "tiny" }],
      ["/api/copy", { source: "tiny", destination: "Chat:latest" }],
      ["/api/delete", { model: "chat" }, "DELETE"],
    ] as const) {
      const response = await gateway.send(path, body, { method });
      assert.equal(response.status, 400, path);
      assert.match(await errorText(path, response), /is an alias/);
    }
  });

  await t.test("an alias fails over and back, except for embeddings", async () => {
    await llama.kill();
    assert.equal(await chat("chat"), "node-1/ollama");
    await assert.rejects(openai.embeddings.create({ model: "chat", input: "a" }), { status: 503 });
    await llama.restart(apiKey);
    await waitForLlama(null);
    assert.equal(await chat("chat"), "node-1/llama");
  });

  await t.test("a revoked key is a 502 with a reason, and a new key applies without a restart", async () => {
    await llama.restart("rotated-key");
    await waitForLlama(null);
    await assert.rejects(chat(listed), (error: { status: number }) => error.status === 502 || error.status === 503);
    await waitForLlama(/^it rejects its api_key \(status 401\)$/);
    assert.equal(await chat("chat"), "node-1/ollama");
    await gateway.reconfigure({ backends: [{ ...llamaEntry, api_key: "rotated-key" }, ollamaEntry] });
    await waitForLlama(null);
    assert.equal(await chat("chat"), "node-1/llama");
    await llama.restart(apiKey);
  });

  await t.test("without api: openai, the reason says so", async () => {
    await gateway.reconfigure({ backends: [{ name: "llama", url: llama.url, api_key: apiKey }, ollamaEntry] });
    await waitForLlama(/set api: openai$/);
  });

  await t.test("one name on both servers fails over to the second tier and back", async () => {
    await provideTinyModel(ollama.url, listed);
    await gateway.reconfigure({ backends: [llamaEntry, ollamaEntry] });
    await waitForLlama(null);
    await gateway.waitForBackend("has both models", "node-1/ollama", ({ models }) => models.length === 2);
    assert.equal(await chat(listed), "node-1/llama");
    const embedded = await openai.embeddings.create({ model: listed, input: "a" }).withResponse();
    assert.equal(getBackend(embedded), "node-1/ollama");
    await llama.kill();
    assert.equal(await chat(listed), "node-1/ollama");
    await llama.restart(apiKey);
    await waitForLlama(null);
    assert.equal(await chat(listed), "node-1/llama");
    const { decision } = await gateway.expectOk<{ decision: DecisionRecord }>("/api/v1/inference/explain?model=chat");
    assert.deepEqual(
      decision.candidates.map(({ excluded }) => excluded),
      [null, "lower tier"],
    );
  });

  await t.test("a filter keeps a model off the Ollama, and protects one that is there", async () => {
    await gateway.reconfigure({ backends: [llamaEntry, { ...ollamaEntry, exclude_models: ["acme/*", "big*"] }] });
    await gateway.waitForBackend("hides a model", "node-1/ollama", ({ models }) => models.length === 1);
    for (const [path, body, method = "POST"] of [
      ["/api/copy", { source: "tiny", destination: "big" }],
      ["/api/create", { model: "big", from: "tiny", stream: false }],
      ["/api/delete", { model: listed }, "DELETE"],
    ] as const) {
      const response = await gateway.send(path, body, { method });
      assert.match(await errorText(path, response), /^no model server may hold|^only OpenAI-compatible servers/);
    }
    const { models } = await new GatewayClient(ollama.url).expectOk<{ models: { name: string }[] }>("/api/tags");
    assert.deepEqual(models.map(({ name }) => name).sort(), [`${listed}:latest`, "tiny:latest"]);
  });

  await t.test("the key is in neither the API's responses nor the log", async () => {
    const shown = await Promise.all(
      ["config", "inference/backends"].map((path) => gateway.expectOk(`/api/v1/${path}`)),
    );
    assert.match(JSON.stringify(shown), /"api_key":"\(hidden\)"/);
    assert.doesNotMatch(
      JSON.stringify([shown, gateway.node.records, gateway.node.errors()]),
      /backend-key|rotated-key/,
    );
  });
});

test("nodes without the key reach the server through its node, which learns of a revoked key", async (t) => {
  const llama = await startRestartable(t, "/models/Tiny.gguf");
  const nodes = await RunningCluster.create(t, 3);
  const [owner = "", other = ""] = nodes.others();
  for (const id of nodes.others()) {
    const backends = id === owner ? [{ name: "llama", url: llama.url, api: "openai", api_key: apiKey }] : [];
    await writeMemberConfig(nodes, id, { inference: { backends, breaker } });
    nodes.launch(id);
  }
  await nodes.ready();
  const client = new GatewayClient(nodes.setup(other).url);
  const send = () => client.send("/v1/chat/completions", { model: "/models/Tiny.gguf", ...brief });
  const waitForStatus = (status: number) =>
    until(`a request gets ${status}`, stateTimeout, async () => {
      const response = await send();
      await response.text();
      assert.notEqual(response.status, 401);
      return response.status === status ? response : undefined;
    });
  assert.equal(getBackend({ response: await waitForStatus(200) }), `${owner}/llama`);
  await llama.restart("rotated-key");
  await waitForStatus(502);
  await client.waitForBackend(
    "rejects the key",
    `${owner}/llama`,
    ({ reason }) => reason === "it rejects its api_key (status 401)",
  );
  await llama.restart(apiKey);
  await waitForStatus(200);
});
