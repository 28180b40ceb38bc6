/** Tests both APIs as a client, with the same gateway and stub backends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { request as undiciRequest } from "undici";
import {
  backend,
  fakeCopy,
  getErrorMessage,
  json,
  lines,
  post,
  startGateway,
  startStubBackend,
  tiny,
  listing,
} from "../testing/gateway.ts";
import { NoBackendError, QueueFullError, QueueTimeoutError } from "../scheduling/errors.ts";

const chat = { model: "tiny", messages: [{ role: "user", content: "hi" }] };
const done = { model: "tiny", done: true, prompt_eval_count: 3, eval_count: 4 };

async function openAiError(response: { text: string }): Promise<Record<string, unknown>> {
  const { error } = (await JSON.parse(response.text)) as { error: Record<string, unknown> };
  assert.deepEqual(Object.keys(error), ["message", "type", "param", "code"]);
  return error;
}

test("reports what is wrong with a request and where, in the API's error format", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const config = { inference: { limits: { max_body: "4Ki", max_prompt: "1Ki", max_output_tokens: 100 } } };
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  const cases: [string, unknown, number, RegExp][] = [
    ["/api/chat", "", 400, /^missing request body$/],
    [
      "/api/chat",
      '{"model":"tiny","messages":[}',
      400,
      /not valid JSON: expected a value or "\]" at line 1, column 29$/,
    ],
    ["/api/chat", '{"model":"tiny"', 400, /expected "," or "}" at line 1, column 16, but the input ends/],
    ["/api/chat", "[1]", 400, /must be a JSON object, not an array/],
    ["/api/chat", { messages: [] }, 400, /body model: model is required/],
    ["/api/chat", { ...chat, model: 5 }, 400, /body model: must be a string, not a number/],
    ["/api/chat", { ...chat, messages: ["hi"] }, 400, /body messages\[0\]: must be an object, not a string/],
    ["/api/chat", { ...chat, messages: [{ role: 1 }] }, 400, /body messages\[0\]\.role: must be a string/],
    ["/api/chat", { ...chat, stream: "yes" }, 400, /body stream: must be a boolean, not a string/],
    ["/api/chat", { ...chat, Model: "other" }, 400, /body Model: must be spelled model/],
    ["/api/chat", { ...chat, options: { num_predict: 101 } }, 400, /options\.num_predict: 101 tokens.*allows 1 to 100/],
    ["/api/chat", { ...chat, options: { num_predict: -1 } }, 400, /options\.num_predict/],
    ["/api/generate", { model: "tiny", prompt: "x".repeat(2_000) }, 413, /2004 bytes .*max_prompt allows 1024/],
    ["/api/generate", { model: "tiny", prompt: "x".repeat(5_000) }, 413, /larger than the 4096 bytes/],
    ["/api/embed", { model: "tiny", input: 5 }, 400, /body input: must be a string or an array, not a number/],
    ["/api/chat", { ...chat, model: "tinny" }, 404, /model 'tinny' not found.*'tiny:latest' \(on node-1\/local\)/],
    ["/api/chat", { ...chat, model: "tiny:7b" }, 404, /'tiny:latest' \(on node-1\/local\)/],
  ];
  for (const [path, body, status, message] of cases) {
    const response = await post(gateway, path, body);
    assert.equal(response.status, status, `${JSON.stringify(body)}: ${response.text}`);
    assert.match(getErrorMessage(response), message);
  }
  assert.equal((await post(gateway, "/api/generate", { model: "tiny", images: ["x".repeat(2_000)] })).status, 200);
  assert.equal(server.seen.length, 1, "nothing else reached the backend");
  const form = { "content-type": "application/x-www-form-urlencoded" };
  assert.equal((await post(gateway, "/api/chat", chat, form)).status, 200, "as curl -d sends it");
  const rejected = await openAiError(await post(gateway, "/v1/chat/completions", { ...chat, max_tokens: 101 }));
  assert.deepEqual([rejected["type"], rejected["param"]], ["invalid_request_error", "max_tokens"]);
  const unknown = await openAiError(await post(gateway, "/v1/chat/completions", { ...chat, model: "tinny" }));
  assert.deepEqual(
    [unknown["type"], unknown["param"], unknown["code"]],
    ["not_found_error", "model", "model_not_found"],
  );
  assert.match(await gateway.metrics.text(), /inference_refused_total{reason="unknown-model"} 3/);
});

test("sends Retry-After if the queue is full, the wait times out or no backend is available", async (t) => {
  const gateway = await startGateway(t, { backends: [backend({ url: "http://127.0.0.1:1" })] });
  const cases: [Error, number, string | null][] = [
    [new QueueFullError(256, 3), 503, "3"],
    [new QueueTimeoutError(30_000, 4), 503, "4"],
    [new NoBackendError(tiny, { "node-1/local": "connect ECONNREFUSED 10.1.2.3:11434" }, 5), 503, "5"],
    [new Error("secret"), 500, null],
  ];
  for (const [rejection, status, retryAfter] of cases) {
    gateway.scheduler.rejection = rejection;
    const response = await post(gateway, "/api/chat", chat);
    assert.equal(response.status, status);
    assert.equal(response.headers.get("retry-after"), retryAfter);
    assert.doesNotMatch(getErrorMessage(response), /10\.1\.2\.3|secret/);
    await openAiError(await post(gateway, "/v1/completions", { model: "tiny", prompt: "" }));
  }
  gateway.scheduler.rejection = undefined;
  const response = await post(gateway, "/api/chat", chat);
  assert.equal(response.status, 503);
  assert.equal(response.headers.get("retry-after"), "2");
  assert.match(getErrorMessage(response), /the model server node-1\/local is unreachable/);
});

test("errors from the request hooks use the API's format too", async (t) => {
  const config = {
    security: {
      auth: { enabled: true },
      api_keys: [{ key: "sk-reader-0123456789abcdef", name: "Reader", permissions: ["readonly"] }],
    },
  };
  const gateway = await startGateway(t, { backends: [], config });
  const unauthorized = await post(gateway, "/api/chat", chat);
  assert.equal(unauthorized.status, 401);
  assert.match(getErrorMessage(unauthorized), /send the admin token, an API key/);
  const error = await openAiError(await post(gateway, "/v1/chat/completions", chat));
  assert.deepEqual([error["type"], error["code"]], ["authentication_error", "invalid_api_key"]);
  const headers = { authorization: "Bearer sk-reader-0123456789abcdef" };
  assert.match(
    getErrorMessage(await post(gateway, "/api/chat", chat, headers)),
    /requires the permission data:inference/,
  );
  assert.match(
    getErrorMessage(await post(gateway, "/api/pull", chat, headers)),
    /requires the permission cluster:models/,
  );
  gateway.serving.now = false;
  const early = await post(gateway, "/v1/embeddings", chat, headers);
  assert.equal(early.status, 503);
  assert.equal((await openAiError(early))["code"], "not_ready");
  gateway.serving.now = true;
  const method = await fetch(`${gateway.url}/api/chat`);
  assert.equal(method.status, 405);
  assert.equal(method.headers.get("allow"), "POST");
  const trace = await undiciRequest(`${gateway.url}/v1/embeddings`, { method: "TRACE" });
  await trace.body.dump();
  assert.deepEqual([trace.statusCode, trace.headers["allow"]], [405, "POST"]);
  const nowhere = await post(gateway, "/v1/nowhere", {});
  assert.equal(nowhere.status, 404);
  await openAiError(nowhere);
});

test("lists cover the entire cluster, with the newest copy of each model", async (t) => {
  const old = fakeCopy("tiny:latest", { digest: "0".repeat(64), modifiedAt: "2025-01-01T00:00:00Z" });
  const loaded = { sizeVramBytes: 5, sizeBytes: 6, expiresAt: "2026-03-01T12:00:00Z" };
  const longer = { ...loaded, expiresAt: "2026-03-01T13:00:00Z" };
  const other = fakeCopy("hf.co/owner/model:Q4", { modifiedAt: "2026-04-01T00:00:00Z", loaded });
  const backends = [
    backend({ url: "http://127.0.0.1:1", models: [{ ...old, loaded: longer }], version: "0.10.1" }),
    backend({
      url: "http://127.0.0.1:1",
      name: "b",
      models: [fakeCopy("tiny:latest", { loaded }), other],
      version: "0.9.6",
    }),
    backend({ url: "http://127.0.0.1:1", name: "c", healthy: false, version: "0.5.0" }),
  ];
  const gateway = await startGateway(t, { backends });
  const get = async (path: string) => (await (await fetch(gateway.url + path)).json()) as Record<string, unknown>;
  const { models } = (await get("/api/tags")) as { models: Record<string, unknown>[] };
  assert.deepEqual(
    models.map(({ name, digest }) => [name, digest]),
    [
      ["hf.co/owner/model:Q4", "a".repeat(64)],
      ["tiny:latest", "a".repeat(64)],
    ],
  );
  assert.deepEqual(Object.keys(models[0] ?? {}), ["name", "model", "modified_at", "size", "digest", "details"]);
  const running = (await get("/api/ps")) as { models: Record<string, unknown>[] };
  assert.deepEqual(
    running.models.map(({ name, expires_at: until }) => [name, until]),
    [
      ["tiny:latest", "2026-03-01T13:00:00Z"],
      ["hf.co/owner/model:Q4", "2026-03-01T12:00:00Z"],
    ],
  );
  assert.deepEqual(await get("/api/version"), { version: "0.9.6" });
  assert.equal((await fetch(`${gateway.url}/api/version`, { method: "HEAD" })).status, 200);
  assert.deepEqual(await get("/v1/models/hf.co/owner/model:Q4"), {
    id: "hf.co/owner/model:Q4",
    object: "model",
    created: 1_775_001_600,
    owned_by: "owner",
  });
  assert.equal((await get("/v1/models/tiny"))["id"], "tiny");
  gateway.fleet.backends = [];
  const version = await fetch(`${gateway.url}/api/version`);
  assert.deepEqual([version.status, version.headers.get("retry-after")], [503, "5"]);
});

test("show goes to the holders, and tries the next one after a failure", async (t) => {
  const first = await startStubBackend(t, json({ modelfile: "FROM x" }));
  const second = await startStubBackend(t, json({ modelfile: "FROM x" }));
  const backends = [backend({ url: first.url }), backend({ url: second.url, name: "b", load: 3 })];
  const gateway = await startGateway(t, { backends });
  const shown = await post(gateway, "/api/show", { model: "tiny" });
  assert.deepEqual(JSON.parse(shown.text), { modelfile: "FROM x" });
  first.handler = json({ error: "secret" }, 500);
  assert.equal((await post(gateway, "/api/show", { name: "tiny" })).headers.get("x-quorumkit-backend"), "node-1/b");
  assert.equal((await post(gateway, "/api/show", { model: "nothing" })).status, 404);
});

test("pulls models only from configured registries", async (t) => {
  const server = await startStubBackend(t, listing([], lines({ status: "success" })));
  const config = { inference: { pulls: { registries: ["registry.ollama.ai", "hf.co"] } } };
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  const digest = `sha256:${"0".repeat(64)}`;
  const rejected: [string, unknown, number][] = [
    ["/api/pull", { model: "http://127.0.0.1:9000/owner/model" }, 403],
    ["/api/pull", { model: "169.254.169.254/latest/meta-data" }, 403],
    ["/api/pull", { model: "127.0.0.1:8080/owner/model" }, 403],
    ["/api/pull", { model: "hf.co:8443/owner/model" }, 403],
    ["/api/pull", { model: "hf.co.evil.example/owner/model" }, 403],
    ["/api/pull", { model: "user:pass@hf.co/owner/model" }, 403],
    ["/api/pull", { model: "hf.co/owner/model?x=1" }, 403],
    ["/api/pull", { model: "[::1]/owner/model" }, 403],
    ["/api/pull", { model: "tiny", insecure: true }, 403],
    ["/api/pull", { model: "tiny", INSECURE: true }, 400],
    ["/api/pull", { name: "evil.example/owner/model" }, 403],
    ["/api/push", { model: "evil.example/owner/model" }, 403],
    ["/api/create", { model: "new", from: "evil.example/owner/model" }, 403],
    ["/api/create", { model: "new", from: "tiny", remote_host: "http://10.0.0.1" }, 403],
    ["/api/create", { model: "new", files: { "../../etc/passwd": digest } }, 400],
    ["/api/create", { model: "new", files: { "model.gguf": "http://10.0.0.1/x" } }, 400],
    ["/api/create", '{"model":"new","from":"evil.example/owner/model","from":null}', 400],
    ["/api/pull", '{"model":"tiny","insecure":true,"\\u0069nsecure":null}', 400],
    ["/api/copy", { source: "tiny", destination: "http://x/y" }, 400],
  ];
  for (const [path, body, status] of rejected) {
    const response = await post(gateway, path, body);
    assert.equal(response.status, status, `${path} ${JSON.stringify(body)}: ${response.text}`);
    getErrorMessage(response);
  }
  assert.deepEqual(
    server.seen.filter(({ url }) => url !== "/api/tags"),
    [],
  );
  const models = [
    "owner/model:1b",
    "hf.co/owner/model:Q4_K_M",
    "hf.co/owner/model:latest",
    "tiny:latest",
    "new:latest",
  ];
  server.handler = listing(models, lines({ status: "success" }));
  gateway.fleet.backends = [backend({ url: server.url, models: models.map((name) => fakeCopy(name)) })];
  for (const model of ["tiny", "owner/model:1b", "hf.co/owner/model:Q4_K_M", "HF.co/owner/model"]) {
    assert.equal((await post(gateway, "/api/pull", { model })).status, 200, model);
  }
  assert.equal((await post(gateway, "/api/create", { model: "new", files: { "model.gguf": digest } })).status, 200);
  const closed = await startGateway(t, {
    backends: [backend({ url: server.url })],
    config: { inference: { pulls: { enabled: false } } },
  });
  assert.equal((await post(closed, "/api/pull", { model: "tiny" })).status, 403);
});

test("streams blobs to the backend on which the model is created", async (t) => {
  const server = await startStubBackend(t, (seen, response) =>
    response.writeHead(seen.method === "HEAD" ? 404 : 201).end(),
  );
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const path = `/api/blobs/sha256:${"0".repeat(64)}`;
  assert.equal((await fetch(gateway.url + path, { method: "HEAD" })).status, 404);
  assert.equal((await post(gateway, path, "x".repeat(100_000))).status, 201);
  assert.equal(server.seen.at(-1)?.body.length, 100_000);
  assert.equal((await post(gateway, path, "x".repeat(1_000_001))).status, 413);
  assert.equal((await post(gateway, "/api/blobs/sha256:..", "x")).status, 400);
});

test("does not add the configured keep_alive to requests, because the last value sent applies to all clients", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const config = { inference: { keep_alive: "1h" } };
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  await post(gateway, "/api/chat", ' {"model":"tiny"}');
  await post(gateway, "/api/chat", '{"model":"tiny","keep_alive":0}');
  assert.deepEqual(
    server.seen.map(({ body }) => body),
    [' {"model":"tiny"}', '{"model":"tiny","keep_alive":0}'],
  );
});

test("rejects cross-site model changes and inference, in the API's error format", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const headers = { origin: "https://elsewhere.example", "content-type": "text/plain" };
  const pull = await post(gateway, "/api/pull", { model: "tiny" }, headers);
  assert.equal(pull.status, 403);
  assert.match(
    getErrorMessage(pull),
    /^the origin https:\/\/elsewhere\.example is not allowed to send inference requests/,
  );
  assert.equal((await post(gateway, "/v1/chat/completions", { model: "tiny", messages: [] }, headers)).status, 403);
  assert.equal(server.seen.length, 0);
});

test("an allowed origin passes the preflight and can read responses and errors", async (t) => {
  const server = await startStubBackend(t, lines(done));
  const origin = "https://chat.example";
  const key = "admin-token-2b8d5fe0c1a74396";
  const config = { inference: { allowed_origins: [origin] }, security: { auth: { enabled: true }, admin_token: key } };
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  const wanted = "authorization,x-stainless-os";
  for (const path of ["/api/chat", "/v1/chat/completions"]) {
    const sendPreflight = (from: string) =>
      fetch(gateway.url + path, {
        method: "OPTIONS",
        headers: { origin: from, "access-control-request-headers": wanted },
      });
    const preflight = await sendPreflight(origin);
    assert.equal(preflight.headers.get("access-control-allow-headers"), wanted);
    const responses = [
      preflight,
      await post(gateway, path, chat, { origin, authorization: `Bearer ${key}` }),
      await post(gateway, path, chat, { origin }),
      await sendPreflight("https://elsewhere.example"),
    ];
    assert.deepEqual(
      responses.map(({ status, headers }) => [status, headers.get("access-control-allow-origin")]),
      [
        [204, origin],
        [200, origin],
        [401, origin],
        [403, null],
      ],
    );
  }
  assert.equal(server.seen[0]?.headers.origin, undefined);
});

test("sends an unload request to every backend that has the model loaded", async (t) => {
  const response = { model: "tiny", done: true, done_reason: "unload" };
  const server = await startStubBackend(t, json(response));
  const models = [fakeCopy(tiny, { loaded: { sizeBytes: 1, sizeVramBytes: 1, expiresAt: "" } })];
  const backends = [
    backend({ url: server.url }),
    ...["a", "b"].map((name) => backend({ url: server.url, name, models })),
  ];
  const gateway = await startGateway(t, { backends });
  assert.deepEqual(
    JSON.parse((await post(gateway, "/api/generate", { model: "TINY", prompt: "", keep_alive: "0s" })).text),
    response,
  );
  assert.equal(server.seen.length, 2);
  await post(gateway, "/api/chat", { ...chat, keep_alive: 0 });
  assert.equal(server.seen.length, 3, "a request with a prompt is sent once");
  server.handler = json({ error: "secret" }, 500);
  assert.match(
    getErrorMessage(await post(gateway, "/api/chat", { model: "tiny", keep_alive: 0 })),
    /still loaded on node-1\/a, node-1\/b/,
  );
});
