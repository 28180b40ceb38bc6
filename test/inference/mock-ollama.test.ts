/** Tests the mock model server itself, as an Ollama client. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { startMockProcess } from "../support/mock-ollama/process.ts";
import type { MockBehaviour } from "../support/mock-ollama/behaviour.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";

async function start(t: TestContext, behaviour: Partial<MockBehaviour> = {}): Promise<MockOllama> {
  const mock = await MockOllama.start(behaviour);
  t.after(() => mock[Symbol.asyncDispose]());
  return mock;
}

function post(mock: Pick<MockOllama, "url">, path: string, body: unknown, signal?: AbortSignal): Promise<Response> {
  return fetch(`${mock.url}${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    ...(signal === undefined ? {} : { signal }),
  });
}

const records = (text: string): Record<string, unknown>[] =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line) as Record<string, unknown>);

const chat = { model: "tiny", messages: [{ role: "user", content: "hello" }] };

test("streams end with the token counts, in the format of each API", async (t) => {
  const mock = await start(t, { tokens: 3 });
  const generated = await post(mock, "/api/generate", { model: "tiny", prompt: "hello" });
  assert.equal(generated.headers.get("content-type"), "application/x-ndjson");
  const lines = records(await generated.text());
  assert.deepEqual(
    lines.map(({ response, done }) => [response, done]),
    [
      [" t0", false],
      [" t1", false],
      [" t2", false],
      ["", true],
    ],
  );
  assert.deepEqual([lines[3]?.["prompt_eval_count"], lines[3]?.["eval_count"]], [5, 3]);
  const chatted = records(await (await post(mock, "/api/chat", chat)).text());
  assert.deepEqual(chatted[0]?.["message"], { role: "assistant", content: " t0" });
  assert.equal(chatted.at(-1)?.["done_reason"], "stop");
  const whole = (await (await post(mock, "/api/chat", { ...chat, stream: false })).json()) as Record<string, unknown>;
  assert.deepEqual(whole["message"], { role: "assistant", content: " t0 t1 t2" });

  const options = { stream: true, stream_options: { include_usage: true } };
  const events = await post(mock, "/v1/chat/completions", { ...chat, ...options });
  assert.equal(events.headers.get("content-type"), "text/event-stream");
  const parts = (await events.text()).split("\n\n").filter(Boolean);
  assert.equal(parts.length, 6);
  assert.match(parts[4] ?? "", /"choices":\[\],"usage":\{"prompt_tokens":5,"completion_tokens":3,"total_tokens":8\}/);
  assert.equal(parts[5], "data: [DONE]");
  const completion = await post(mock, "/v1/completions", { model: "tiny", prompt: "hello", max_tokens: 2 });
  const { choices, usage } = (await completion.json()) as { choices: { text: string }[]; usage: object };
  assert.equal(choices[0]?.text, " t0 t1");
  assert.deepEqual(usage, { prompt_tokens: 5, completion_tokens: 2, total_tokens: 7 });
});

test("serves models, embeddings and errors", async (t) => {
  const mock = await start(t, { models: [{ name: "tiny:latest" }, { name: "other:1b" }] });
  const get = async (path: string): Promise<unknown> => (await fetch(`${mock.url}${path}`)).json();
  assert.deepEqual(await get("/api/version"), { version: "0.24.0" });
  const { models } = (await get("/api/tags")) as { models: { name: string; digest: string }[] };
  assert.deepEqual(
    models.map(({ name }) => name),
    ["tiny:latest", "other:1b"],
  );
  assert.match(models[0]?.digest ?? "", /^[0-9a-f]{64}$/);
  assert.deepEqual(await get("/api/ps"), { models: [] });
  const embedded = await post(mock, "/api/embed", { model: "tiny", input: ["a", "b"] });
  const { embeddings } = (await embedded.json()) as { embeddings: number[][] };
  assert.equal(embeddings.length, 2);
  assert.notDeepEqual(embeddings[0], embeddings[1]);
  assert.equal(((await get("/api/ps")) as { models: unknown[] }).models.length, 1);
  const unknown = await post(mock, "/v1/chat/completions", { ...chat, model: "none" });
  assert.equal(unknown.status, 404);
  assert.equal(((await unknown.json()) as { error: { type: string } }).error.type, "not_found_error");
  await (await post(mock, "/api/pull", { model: "new" })).text();
  assert.equal(((await get("/v1/models")) as { data: unknown[] }).data.length, 3);
});

test("injects faults: errors for the next requests, a seeded fraction, hangs, mid-stream drops, outages", async (t) => {
  const mock = await start(t, { tokens: 4, faults: [{ kind: "error", next: 2, status: 503 }] });
  const statuses: number[] = [];
  for (let request = 0; request < 3; request += 1) statuses.push((await post(mock, "/api/chat", chat)).status);
  assert.deepEqual(statuses, [503, 503, 200]);
  const failurePattern = async (): Promise<string> => {
    mock.set({ faults: [{ kind: "error", share: 0.5 }], seed: 7 });
    let seen = "";
    for (let request = 0; request < 20; request += 1) seen += (await post(mock, "/api/chat", chat)).ok ? "." : "x";
    return seen;
  };
  const first = await failurePattern();
  assert.match(first, /x/);
  assert.match(first, /\./);
  assert.equal(await failurePattern(), first);

  mock.set({ faults: [{ kind: "drop", afterTokens: 2 }] });
  const cut = await post(mock, "/api/generate", { model: "tiny", prompt: "hello" });
  const decoder = new TextDecoder();
  let got = "";
  await assert.rejects(async () => {
    for await (const part of cut.body ?? []) got += decoder.decode(part as Uint8Array, { stream: true });
  });
  assert.equal(records(got).length, 2);
  assert.equal(mock.recorder.counts.dropped, 1);

  mock.set({ faults: [{ kind: "hang", afterTokens: 1 }] });
  const gone = new AbortController();
  const abandoned = await post(mock, "/api/chat", chat, gone.signal);
  await mock.recorder.waitFor("it hangs", ({ hung }) => hung === 1);
  gone.abort();
  await mock.recorder.waitFor("the end of the client is seen", ({ cancelled }) => cancelled === 1);
  await assert.rejects(abandoned.text());
  const held = post(mock, "/api/chat", chat);
  await mock.recorder.waitFor("it hangs again", ({ hung }) => hung === 2);
  mock.release();
  assert.equal(records(await (await held).text()).length, 5);

  await mock.refuse();
  await assert.rejects(post(mock, "/api/chat", chat));
  await mock.accept();
  assert.equal((await post(mock, "/api/chat", chat)).status, 200);
  assert.equal(mock.recorder.counts.active, 0);
  assert.equal(mock.recorder.counts.mostActive, 1);
});

test("runs as a separate process that is driven through its control API", async (t) => {
  const mock = await startMockProcess({ tokens: 2, stamps: true });
  t.after(() => mock.kill());
  const before = process.hrtime.bigint();
  const lines = records(await (await post(mock, "/api/generate", { model: "tiny", prompt: "hello" })).text());
  const written = BigInt(/@(\d+)/.exec(String(lines[0]?.["response"]))?.[1] ?? 0);
  assert.ok(written > before && written < process.hrtime.bigint(), `${written} is no time of this machine`);
  await mock.set({ faults: [{ kind: "error", status: 429 }] });
  assert.equal((await post(mock, "/api/generate", { model: "tiny" })).status, 429);
  await mock.refuse();
  await assert.rejects(fetch(mock.url));
  await mock.accept();
  const { generating, answered: responded, errors } = await mock.counts();
  assert.deepEqual({ generating, answered: responded, errors }, { generating: 2, answered: 1, errors: 1 });
});
