/** What the gateway adds to requests and streams, and how a client's errors reach the official clients. */
import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { test, type TestContext } from "node:test";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";
import { backend, fakeCopy, json, post, startGateway, startStubBackend } from "../testing/gateway.ts";
import type { Backend } from "../types.ts";

const chat = { model: "tiny", messages: [{ role: "user" as const, content: "hi" }] };
const token = { choices: [{ index: 0, delta: { content: "Hi" }, finish_reason: "stop" }] };

function toEvent(value: Record<string, unknown>): string {
  const { type } = value;
  return `${typeof type === "string" ? `event: ${type}\n` : ""}data: ${JSON.stringify(value)}\n\n`;
}

/** Starts a gateway with two backends, which share one stub. */
async function start(t: TestContext, inference: object = {}) {
  const server = await startStubBackend(t, json({}));
  const backends = ["a", "b"].map((name) => backend({ url: server.url, name, api: "openai" }));
  const gateway = await startGateway(t, { backends, config: { inference } });
  return {
    server,
    gateway,
    openai: new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused", maxRetries: 0 }),
    anthropic: new Anthropic({ baseURL: gateway.url, apiKey: "unused", maxRetries: 0 }),
    outcomes: () => gateway.scheduler.outcomes.splice(0).map(({ outcome }) => outcome.kind),
    sendEvents: (...values: Record<string, unknown>[]) => {
      server.handler = (_request, response) => response.end(values.map(toEvent).join(""));
    },
    /** Resolves with the response to the next request, which the test writes. */
    holdNext: () =>
      new Promise<ServerResponse>((resolve) => {
        server.handler = (_request, response) => {
          resolve(response);
        };
      }),
  };
}

test("a client's error in a stream keeps its code, and is neither retried nor counted", async (t) => {
  const { gateway, openai, anthropic, outcomes, sendEvents } = await start(t);
  const error = { code: "context_length_exceeded", message: "The input is too long." };
  const failed = { type: "response.failed", response: { id: "r", error } };
  const respond = () => openai.responses.create({ model: "tiny", input: "hi", stream: true });
  sendEvents({ type: "response.created" }, failed);
  assert.deepEqual(await Readable.from(await respond()).toArray(), [{ type: "response.created" }, failed]);
  sendEvents(failed);
  await assert.rejects(respond(), { status: 400, code: error.code, message: `400 ${error.message}` });
  sendEvents({ type: "response.created" }, { ...failed, response: { error: { ...error, message: "in /srv/a/b" } } });
  await assert.rejects(Readable.from(await respond()).toArray(), { code: error.code, message: "in <path>" });

  const rejection = { type: "error", error: { type: "invalid_request_error", message: error.message } };
  const ask = () => anthropic.messages.stream({ ...chat, max_tokens: 1 }).finalMessage();
  sendEvents(rejection);
  await assert.rejects(ask(), { status: 400, error: rejection });
  sendEvents({ type: "message_start", message: { content: [] } }, rejection);
  await assert.rejects(ask(), { type: "invalid_request_error", error: rejection });
  assert.deepEqual(outcomes(), Array<string>(5).fill("neutral"));
  assert.doesNotMatch(await gateway.metrics.text(), /cut_streams_total{.*} [1-9]/);

  sendEvents({ type: "response.created" }, { ...failed, response: { error: { code: "server_error", message: "x" } } });
  await assert.rejects(Readable.from(await respond()).toArray(), { code: "stream_cut" });
});

test("keeps the client's limit field, and adds only what the backend allows", async (t) => {
  const { server, gateway } = await start(t, { limits: { max_output_tokens: 9 } });
  const modern = { max_completion_tokens: 3 };
  const cases: [Partial<Backend>, path: string, given: object, sent: object][] = [
    [{}, "chat/completions", modern, modern],
    [{}, "chat/completions", { max_completion_tokens: 0 }, { max_completion_tokens: 9 }],
    [{}, "chat/completions", {}, { max_tokens: 9 }],
    [{}, "completions", modern, { ...modern, max_tokens: 3 }],
    [{ api: "ollama" }, "chat/completions", modern, { ...modern, max_tokens: 3 }],
    [{ outputLimitField: "max_tokens" }, "chat/completions", modern, { ...modern, max_tokens: 3 }],
    [{ outputLimitField: "max_completion_tokens" }, "chat/completions", {}, { max_completion_tokens: 9 }],
    [{ outputLimitField: "max_completion_tokens" }, "chat/completions", { max_tokens: 3 }, { max_tokens: 3 }],
    [{ outputLimitField: "none" }, "responses", {}, {}],
    [{ outputLimitField: "none", streamUsage: false }, "chat/completions", { stream: true }, { stream: true }],
    [
      { outputLimitField: "none" },
      "completions",
      { stream: true },
      { stream: true, stream_options: { include_usage: true } },
    ],
  ];
  for (const [options, path, given, sent] of cases) {
    gateway.fleet.backends = [backend({ url: server.url, api: "openai", models: [fakeCopy("tiny")], ...options })];
    await post(gateway, `/v1/${path}`, { model: "tiny", ...given });
    assert.deepEqual(JSON.parse(server.seen.at(-1)?.body ?? ""), { model: "tiny", ...sent }, JSON.stringify(options));
  }
  assert.equal((await post(gateway, "/v1/chat/completions", { ...chat, max_tokens: 10 })).status, 400);
});

test("passes on the headers of the APIs, also through another node, but no credentials", async (t) => {
  const joinToken = "the-join-token-of-this-test-0123456789";
  const server = await startStubBackend(t, json({}));
  const owner = await startGateway(t, { joinToken, backends: [backend({ url: server.url })] });
  const remote = backend({ url: server.url, via: "node", nodeUrl: owner.url, local: false });
  const other = await startGateway(t, { nodeId: "node-2", joinToken, backends: [remote] });
  for (const { url } of [owner, other]) {
    const anthropic = new Anthropic({
      baseURL: url,
      apiKey: "unused",
      defaultHeaders: { "anthropic-version": "2023-06-01" },
    });
    await anthropic.beta.messages.create({ ...chat, max_tokens: 1, betas: ["one", "two"] });
    const { headers } = server.seen.pop() ?? assert.fail();
    const passed = ["anthropic-beta", "anthropic-version", "x-api-key", "authorization"].map((name) => headers[name]);
    assert.deepEqual(passed, ["one,two", "2023-06-01", undefined, undefined]);
  }
});

test("lists the smallest context size among a model's servers, also for its alias", async (t) => {
  const { gateway, openai } = await start(t, { aliases: [{ name: "chat", models: ["tiny"] }] });
  for (const [index, holder] of gateway.fleet.backends.entries())
    holder.models = [fakeCopy("tiny", { extra: { max_model_len: 8_192 >> index } })];
  const { data } = await openai.models.list();
  assert.deepEqual(
    data.map((model) => Reflect.get(model, "max_model_len") as unknown),
    [4_096, 4_096],
  );
});

test("heartbeats start a silent stream, which can still be retried or fail with its reason", async (t) => {
  const { server, openai, anthropic, outcomes, holdNext } = await start(t, { stream_heartbeat: "1ms" });
  // The clients resolve once they have the headers, which here only a heartbeat can send.
  let held = holdNext();
  const retried = await openai.chat.completions.create({ ...chat, stream: true });
  server.handler = (_request, response) => response.end(`\ufeff${toEvent(token)}`);
  (await held).writeHead(503).end();
  assert.deepEqual(await Readable.from(retried).toArray(), [token]);
  assert.deepEqual(outcomes(), ["overloaded", "succeeded"]);

  held = holdNext();
  const rejected = await anthropic.messages.create({ ...chat, max_tokens: 1, stream: true });
  const rejection = { type: "error", error: { type: "request_too_large", message: "too long" } };
  (await held).writeHead(413).end(JSON.stringify(rejection));
  await assert.rejects(Readable.from(rejected).toArray(), { error: rejection });

  held = holdNext();
  const failed = await openai.responses.create({ model: "tiny", input: "hi", stream: true });
  (await held).writeHead(500).end('{"error":"secret"}');
  await assert.rejects(Readable.from(failed).toArray(), { code: "backend_failed" });
  assert.deepEqual(outcomes(), ["neutral", "inconclusive"]);
});

test("a heartbeat never splits an event", async (t) => {
  const { openai, holdNext } = await start(t, { stream_heartbeat: "1ms" });
  const held = holdNext();
  const pending = openai.chat.completions.create({ ...chat, stream: true }).asResponse();
  const first = toEvent({ choices: [] });
  const last = toEvent(token);
  const response = await held;
  response.write(first + last.slice(0, 9));
  let text = "";
  for await (const chunk of (await pending).body ?? []) {
    text += Buffer.from(chunk as Uint8Array).toString();
    if (text.includes(`${first}: keep-alive\n\n`) && !response.writableEnded) response.end(last.slice(9));
  }
  assert.equal(text.replaceAll(": keep-alive\n\n", ""), first + last);
});

test("a failure keeps its status before the first heartbeat, and where heartbeats are impossible or off", async (t) => {
  for (const [heartbeat, path] of [
    ["15s", "/v1/chat/completions"],
    ["0s", "/v1/chat/completions"],
    ["1ms", "/api/chat"],
  ] as const) {
    const { server, gateway } = await start(t, { stream_heartbeat: heartbeat, first_token_timeout: "1s" });
    server.handler = (_request, response) => response.write(path === "/api/chat" ? "\n" : ": ping\n\n");
    assert.equal((await post(gateway, path, { ...chat, stream: true })).status, 504);
  }
});
