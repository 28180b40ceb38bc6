import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import { zstdCompressSync } from "node:zlib";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI, { toFile } from "openai";
import { getUntimedRoutes } from "@quorumkit/schema/internal/routes.ts";
import type { FinishedRequest } from "../metrics.ts";
import { backend, json, post, startGateway, startStubBackend, type StubHandler } from "../testing/gateway.ts";
import { modelRoutes } from "./model-routes.ts";

const messages = [{ role: "user" as const, content: "hi" }];

async function start(t: TestContext, handler: StubHandler, config: Record<string, unknown> = {}) {
  const server = await startStubBackend(t, handler);
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  const openai = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused", maxRetries: 0 });
  const anthropic = new Anthropic({ baseURL: gateway.url, apiKey: "unused", maxRetries: 0 });
  return { server, gateway, openai, anthropic };
}

function events(...values: Record<string, unknown>[]): StubHandler {
  return (_request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.end(values.map((value) => `event: ${String(value["type"])}\ndata: ${JSON.stringify(value)}\n\n`).join(""));
  };
}

test("every model route is forwarded between nodes byte for byte, metered, and excluded from the latency SLO", async (t) => {
  const joinToken = "the-join-token-of-this-test-0123456789";
  const server = await startStubBackend(t, json({ new_field: 1 }));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const remote = backend({ url: "http://127.0.0.1:1", via: "node", nodeUrl: owner.url, local: false });
  const gateway = await startGateway(t, { nodeId: "node-2", joinToken, backends: [remote] });
  const finished: FinishedRequest[] = [];
  gateway.stats.recordRequest = (request) => finished.push(request);
  const body = '{"model": "tiny", "stream": false, "unknown": {"seed": 9007199254740993}}';
  for (const { path } of modelRoutes) {
    const { status, text } = await post(gateway, path, body);
    assert.deepEqual([status, text], [200, '{"new_field":1}'], path);
    assert.deepEqual([server.seen.at(-1)?.url, server.seen.at(-1)?.body], [path, body]);
    assert.match(path, new RegExp(`^(?:${getUntimedRoutes("ollamamax")})$`));
  }
  assert.equal(finished.filter(({ inputTokens }) => inputTokens > 0).length, modelRoutes.length);
});

test("the clients throw if a stream of events is cut short or fails, and never see the backend's text", async (t) => {
  const { server, openai, anthropic } = await start(t, json({}));
  const failure = { type: "error", message: "/secret/path" };
  const isInterruption = ({ message }: Error) => message.includes("interrupted") && !message.includes("secret");
  for (const ending of [[], [failure]]) {
    server.handler = events({ type: "response.output_text.delta", delta: "a" }, ...ending);
    const response = await openai.responses.create({ model: "tiny", input: "hi", stream: true });
    await assert.rejects(Readable.from(response).toArray(), isInterruption);
    server.handler = events({ type: "message_start", message: { content: [] } }, ...ending);
    const message = await anthropic.messages.create({ model: "tiny", max_tokens: 1, messages, stream: true });
    await assert.rejects(Readable.from(message).toArray(), isInterruption);
  }
  server.handler = events({ type: "response.created" }, { type: "response.incomplete" });
  const limited = await openai.responses.create({ model: "tiny", input: "hi", stream: true });
  assert.equal((await Readable.from(limited).toArray()).length, 2);
});

test("rejections on the Messages API have Anthropic's format", async (t) => {
  const { anthropic } = await start(t, json({}), { inference: { limits: { max_prompt: "1Ki" } } });
  const ask = (model: string, content: Anthropic.MessageParam["content"]) =>
    anthropic.messages.create({ model, max_tokens: 1, messages: [{ role: "user", content }] });
  await assert.rejects(ask("other", "hi"), { status: 404, type: "not_found_error" });
  const data = "A".repeat(2_000);
  await assert.rejects(ask("tiny", data), { status: 413, type: "request_too_large" });
  await ask("tiny", [{ type: "image", source: { type: "base64", media_type: "image/png", data } }]);
});

test("a backend gets an uploaded file unchanged, with exactly the model that was checked", async (t) => {
  const { server, gateway, openai } = await start(t, json({ text: "hello" }));
  const file = await toFile(Buffer.from("RIFF\r\n--data"), "a.wav");
  assert.equal((await openai.audio.transcriptions.create({ model: "tiny", file, language: "en" })).text, "hello");
  const headers = { "content-type": server.seen[0]?.headers["content-type"] ?? "" };
  const parts = await Promise.all(
    // oxlint-disable-next-line typescript/no-deprecated -- The body is small.
    [...(await new Response(server.seen[0]?.body, { headers }).formData())].map(async ([name, value]) => [
      name,
      typeof value === "string" ? value : await value.text(),
    ]),
  );
  assert.deepEqual(parts, [
    ["model", "tiny"],
    ["file", "RIFF\r\n--data"],
    ["language", "en"],
  ]);

  const twice = new FormData();
  for (const model of ["other", "tiny"]) twice.append("model", model);
  assert.equal((await fetch(`${gateway.url}/v1/audio/transcriptions`, { method: "POST", body: twice })).status, 400);
  assert.equal((await post(gateway, "/v1/audio/transcriptions", "no form", headers)).status, 400);
  await assert.rejects(openai.audio.transcriptions.create({ model: "other", file }), { status: 404 });
  assert.equal(server.seen.length, 1);
});

test("accepts a zstd body up to the size limit, and rejects a background response", async (t) => {
  const { server, gateway } = await start(t, json({}), { inference: { limits: { max_body: "1Ki" } } });
  const send = async (body: Buffer) => {
    const headers = { "content-encoding": "zstd" };
    return (await fetch(`${gateway.url}/v1/responses`, { method: "POST", headers, body })).status;
  };
  const compress = (fields: object) => zstdCompressSync(JSON.stringify({ model: "tiny", ...fields }));
  assert.equal(await send(compress({ input: "hi" })), 200);
  assert.equal(await send(compress({ input: "a".repeat(2_000) })), 413);
  assert.equal(await send(Buffer.from("plain text")), 400);
  assert.equal(await send(compress({ background: true })), 400);
  assert.deepEqual(
    server.seen.map(({ body }) => body),
    ['{"model":"tiny","input":"hi"}'],
  );
});

test("charges a failure that the request may have caused, but not a rejection", async (t) => {
  const { server, gateway } = await start(t, json({}));
  const charged: [status: number, charged: boolean][] = [];
  gateway.stats.recordRequest = ({ code, inputTokens }) => charged.push([code, inputTokens > 0]);
  for (const status of [500, 400, 503]) {
    server.handler = json({ error: "error parsing tool call" }, status);
    await post(gateway, "/api/chat", { model: "tiny", messages, stream: false });
  }
  assert.deepEqual(charged, [
    [502, true],
    [400, false],
    [503, false],
  ]);
});
