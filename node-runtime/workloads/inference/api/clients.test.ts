import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { Ollama } from "ollama";
import OpenAI from "openai";
import { backend, json, lines, startGateway, startStubBackend, type StubHandler } from "../testing/gateway.ts";

const generated = { model: "tiny", response: "Hello", done: true, prompt_eval_count: 1, eval_count: 1 };
const chunk = (content: string) => ({
  id: "chatcmpl-1",
  object: "chat.completion.chunk",
  created: 1,
  model: "tiny",
  choices: [{ index: 0, delta: { role: "assistant", content }, finish_reason: null }],
});
const events = (...values: unknown[]): StubHandler => {
  return (_request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const value of values) response.write(`data: ${JSON.stringify(value)}\n\n`);
    response.end("data: [DONE]\n\n");
  };
};

const ollamaHandlers: Readonly<Record<string, StubHandler>> = {
  "/api/generate": json(generated),
  "/api/chat": lines(
    { model: "tiny", message: { role: "assistant", content: "Hel" }, done: false },
    { model: "tiny", message: { role: "assistant", content: "lo" }, done: true },
  ),
  "/api/embed": json({ model: "tiny", embeddings: [[0.5, 0.25]] }),
  "/api/show": json({ modelfile: "FROM tiny", details: {} }),
  "/api/tags": json({ models: [{ name: "tiny:latest" }] }),
  "/api/pull": lines(
    { status: "pulling manifest" },
    { status: "pulling", total: 2, completed: 1 },
    { status: "success" },
  ),
};
const openAiHandlers: Readonly<Record<string, StubHandler>> = {
  "/v1/chat/completions": events(chunk("Hel"), chunk("lo")),
  "/v1/completions": json({ id: "c", object: "text_completion", choices: [{ text: "Hello", index: 0 }] }),
  "/v1/embeddings": json({ object: "list", data: [{ object: "embedding", index: 0, embedding: [0.5, 0.25] }] }),
};

function byPath(handlers: Readonly<Record<string, StubHandler>>): StubHandler {
  return (request, response) => {
    (handlers[request.url] ?? json({ error: "nothing here" }, 404))(request, response);
  };
}

test("the official ollama client works unchanged", async (t) => {
  const server = await startStubBackend(t, byPath(ollamaHandlers));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const client = new Ollama({ host: gateway.url });
  assert.deepEqual(
    (await client.list()).models.map(({ name }) => name),
    ["tiny:latest"],
  );
  assert.deepEqual((await client.ps()).models, []);
  assert.equal((await client.generate({ model: "tiny", prompt: "hi" })).response, "Hello");
  let content = "";
  const messages = [{ role: "user", content: "hi" }];
  for await (const part of await client.chat({ model: "tiny", messages, stream: true }))
    content += part.message.content;
  assert.equal(content, "Hello");
  assert.deepEqual((await client.embed({ model: "tiny", input: "hi" })).embeddings, [[0.5, 0.25]]);
  assert.equal((await client.show({ model: "tiny" })).modelfile, "FROM tiny");
  const progress: string[] = [];
  for await (const { status } of await client.pull({ model: "tiny", stream: true })) progress.push(status);
  assert.deepEqual(progress, ["pulling manifest", "pulling", "success"]);
  await assert.rejects(
    client.generate({ model: "tinny", prompt: "hi" }),
    (error: Error & { status_code?: number }) => error.status_code === 404 && /tiny:latest/.test(error.message),
  );
  server.handler = (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    response.write(`${JSON.stringify({ message: { content: "Hel" }, done: false })}\n`, () => response.destroy());
  };
  await assert.rejects(async () => {
    for await (const part of await client.chat({ model: "tiny", messages, stream: true }))
      content += part.message.content;
  }, /the model server's response was interrupted; try again/);
});

test("the official openai client works unchanged", async (t) => {
  const server = await startStubBackend(t, byPath(openAiHandlers));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const client = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused", maxRetries: 0 });
  const messages = [{ role: "user" as const, content: "hi" }];
  let content = "";
  for await (const part of await client.chat.completions.create({ model: "tiny", messages, stream: true })) {
    content += part.choices[0]?.delta.content ?? "";
  }
  assert.equal(content, "Hello");
  assert.match(await gateway.metrics.text(), /inference_output_tokens_total{model="tiny:latest"} 2/);
  // oxlint-disable-next-line typescript/no-deprecated -- Existing programs still call it.
  const completion = await client.completions.create({ model: "tiny", prompt: "hi" });
  assert.equal(completion.choices[0]?.text, "Hello");
  const embedding = await client.embeddings.create({ model: "tiny", input: "hi", encoding_format: "float" });
  assert.deepEqual(embedding.data[0]?.embedding, [0.5, 0.25]);
  const decoded = await client.embeddings.create({ model: "tiny", input: "hi" });
  assert.deepEqual(decoded.data[0]?.embedding, [0.5, 0.25], "it asks for base64 by itself");
  const models: string[] = [];
  for await (const { id } of client.models.list()) models.push(id);
  assert.deepEqual(models, ["tiny:latest"]);
  assert.equal((await client.models.retrieve("tiny:latest")).id, "tiny:latest");
  await assert.rejects(
    client.chat.completions.create({ model: "tinny", messages }),
    (error: unknown) => error instanceof OpenAI.NotFoundError && error.code === "model_not_found",
  );
  server.handler = (_request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write(`data: ${JSON.stringify(chunk("Hel"))}\n\n`, () => response.destroy());
  };
  await assert.rejects(async () => {
    for await (const part of await client.chat.completions.create({ model: "tiny", messages, stream: true })) {
      content += part.choices[0]?.delta.content ?? "";
    }
  }, /the model server's response was interrupted; try again/);
});

test("the openai client does not accept a stream without [DONE], and does not retry a request that failed twice", async (t) => {
  const server = await startStubBackend(t, (_request, response) =>
    response.end(`data: ${JSON.stringify(chunk("Hel"))}\n\n`),
  );
  const gateway = await startGateway(t, {
    backends: ["a", "b", "c"].map((name) => backend({ url: server.url, name })),
  });
  const { completions } = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused" }).chat;
  const chat = { model: "tiny", messages: [] };
  await assert.rejects(
    Readable.from(await completions.create({ ...chat, stream: true })).toArray(),
    /response was interrupted/,
  );
  assert.match(await gateway.metrics.text(), /cut_streams_total{node="node-1"} 1/);
  server.seen.length = 0;
  server.handler = (_request, response) => response.destroy();
  await assert.rejects(completions.create(chat), /502 the request failed twice/);
  assert.equal(server.seen.length, 2);
});
