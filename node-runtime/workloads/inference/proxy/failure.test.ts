/** Tests how the gateway handles the error messages of model servers. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { ModelFailures } from "../fleet/model-failures.ts";
import { backend, getErrorMessage, json, lines, post, startGateway, startStubBackend } from "../testing/gateway.ts";
import { redact } from "./backend-errors.ts";
import { responseFailure } from "./failure.ts";

const chat = { model: "tiny", messages: [{ role: "user", content: "a" }] };

/** Starts three backends. The stub `failing` stands for the first two. */
async function prepare(t: TestContext) {
  const failing = await startStubBackend(t, json({}));
  const good = await startStubBackend(t, lines({ done: true }));
  const backends = [failing, failing, good].map(({ url }, index) => backend({ url, name: `b${index}` }));
  const gateway = await startGateway(t, { backends });
  gateway.scheduler.budget = 100;
  const outcomes = (): string[] => gateway.scheduler.outcomes.splice(0).map(({ outcome }) => outcome.kind);
  return { failing, gateway, outcomes };
}

test("retries a failed load on the other backends", async (t) => {
  const { failing, gateway, outcomes } = await prepare(t);
  for (const error of [
    "model requires more system memory (9.1 GiB) than is available (2.0 GiB)",
    "llama runner process has terminated: error loading model: missing tensor 'token_embd.weight'\npanic:",
    "llama-server process has terminated: exit status 1",
    { code: 500, message: "model name=tiny failed to load", type: "server_error" },
  ]) {
    failing.handler = json({ error }, 500);
    assert.equal((await post(gateway, "/api/chat", chat)).status, 200);
    assert.deepEqual(outcomes(), ["model-failed", "model-failed", "succeeded"]);
  }
  gateway.fleet.backends.pop();
  const response = await post(gateway, "/api/chat", chat);
  assert.equal(response.status, 502);
  assert.match(getErrorMessage(response), /^the model server node-1\/b1 cannot load the model; /);
});

test("retries an unknown error once if the model was not loaded, but never a crash", async (t) => {
  const { failing, gateway, outcomes } = await prepare(t);
  gateway.scheduler.coldStart = true;
  failing.handler = json({ error: "unexpected EOF" }, 500);
  assert.equal((await post(gateway, "/api/chat", chat)).status, 502);
  assert.deepEqual(outcomes(), ["model-failed", "model-failed"]);
  for (failing.handler of [
    json({ error: "an error was encountered while running the model: CUDA error: out of memory" }, 500),
    json({ error: { message: "EngineCore encountered an issue. See stack trace (above) for the root cause." } }, 500),
    json({ error: 'do embedding request: Post "http://127.0.0.1:40123/embedding": EOF' }, 400),
  ]) {
    assert.equal((await post(gateway, "/api/chat", chat)).status, 502);
    assert.deepEqual(outcomes(), ["model-failed"]);
  }
});

test("reports a client's mistake as 400 with the backend's reason, in the format of the API", async (t) => {
  const { failing, gateway, outcomes } = await prepare(t);
  gateway.scheduler.coldStart = true;
  for (const error of [
    "the input length exceeds the context length",
    'invalid format: "\\"llama runner process has terminated\\""; expected "json" or a valid JSON Schema object',
    "undefined template specified",
    "input (362 tokens) is too large to process. increase the physical batch size (current batch size: 32)",
  ]) {
    for (failing.handler of [json({ error }, 500), lines({ error })]) {
      const response = await post(gateway, "/api/chat", chat);
      assert.deepEqual([response.status, getErrorMessage(response), outcomes()], [400, error, ["neutral"]]);
    }
    failing.handler = (_request, response) =>
      response.end(`data: ${JSON.stringify({ error: { message: error } })}\n\n`);
    const response = await post(gateway, "/v1/chat/completions", { ...chat, stream: true });
    assert.deepEqual(
      [response.status, JSON.parse(response.text), outcomes()],
      [
        400,
        { error: { message: error, type: "invalid_request_error", param: null, code: "invalid_request" } },
        ["neutral"],
      ],
    );
  }
});

test("reads the start of a long message", () => {
  const body = JSON.stringify({ error: { code: 500, message: `Failed to parse tools: ${'"\u0001'.repeat(9_000)}` } });
  assert.match(responseFailure(500, body)?.problem?.message ?? "", /^Failed to parse tools: ".{1976}$/);
});

test("removes paths and addresses from a message", () => {
  for (const [message, expected = message] of [
    ["open /home/a b/models/blobs/sha256-00: no such file", "open <path>: no such file"],
    ["unable to load model: C:\\Users\\a b\\models\\x", "unable to load model: <path>"],
    ['Post "http://127.0.0.1:40123/embedding": EOF', 'Post "http://<address>/embedding": EOF'],
    ["dial tcp proxy.corp:3128: lookup on [fd00::1]:53", "dial tcp <address>: lookup on <address>"],
    ['Get "https://registry.ollama.ai/v2/library/x/manifests/1b": use /v1/chat/completions for hf.co/a/b:8'],
  ] as [string, string?][]) {
    assert.equal(redact(message), expected);
  }
});

test("lists a load error from the first failure until the model responds", () => {
  const failures = new ModelFailures();
  const runner = { model: "tiny:latest", loadOptions: "" };
  failures.fail(runner, 0, 0, { enabled: true, failures: 3, openFor: 1_000, slowStart: 0, silence: 0 }, "no memory");
  assert.deepEqual([failures.list(1), failures.listLoadErrors(1)], [[], [{ ...runner, message: "no memory" }]]);
  assert.deepEqual(failures.listLoadErrors(61_000), []);
  failures.succeed(runner);
  assert.deepEqual(failures.listLoadErrors(1), []);
});
