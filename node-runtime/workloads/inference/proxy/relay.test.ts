import assert from "node:assert/strict";
import { once } from "node:events";
import { request as requestHttp, type IncomingMessage } from "node:http";
import { test } from "node:test";
import {
  backend,
  getErrorMessage,
  json,
  lines,
  post,
  startGateway,
  startStubBackend,
  type StubHandler,
} from "../testing/gateway.ts";

const chat = { model: "tiny", messages: [{ role: "user", content: "hi" }] };
const parts = [
  { model: "tiny", message: { role: "assistant", content: "Hel" }, done: false },
  { model: "tiny", message: { role: "assistant", content: "lo" }, done: false },
  { model: "tiny", message: { role: "assistant", content: "" }, done: true, prompt_eval_count: 7, eval_count: 2 },
];
const hang: StubHandler = () => undefined;
const broken: StubHandler = (_request, response) => {
  response.writeHead(200, { "content-type": "application/x-ndjson" });
  response.write(`${JSON.stringify(parts[0])}\n{"model":"ti`, () => response.destroy());
};

test("relays a stream byte for byte, and names its backend", async (t) => {
  const server = await startStubBackend(t, lines(...parts));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const body = '{ "messages": [{"role":"user","content":"hi"}], "model" :"tiny" }';
  const response = await post(gateway, "/api/chat", body, { "x-request-id": "me-1", authorization: "Bearer secret" });
  assert.equal(response.status, 200);
  assert.equal(response.text, parts.map((part) => `${JSON.stringify(part)}\n`).join(""));
  assert.equal(response.headers.get("content-type"), "application/x-ndjson");
  assert.equal(response.headers.get("x-quorumkit-backend"), "node-1/local");
  assert.equal(response.headers.get("x-quorumkit-node"), "node-1");
  assert.match(response.headers.get("server-timing") ?? "", /^queue;dur=0, gateway;dur=[\d.]+$/);
  const [seen] = server.seen;
  assert.equal(seen?.body, body, "the body goes out as it came");
  assert.equal(seen.headers.authorization, undefined, "credentials stay here");
  assert.equal(seen.headers["x-quorumkit-request-id"], response.headers.get("x-request-id"));
  assert.equal(gateway.scheduler.received[0]?.model, "tiny:latest");
  assert.equal(gateway.scheduler.outcomes[0]?.outcome.kind, "succeeded");
  const text = await gateway.metrics.text();
  assert.match(
    text,
    /ollama_inference_requests_total{operation="chat",model="tiny:latest",code="200",node="node-1"} 1/,
  );
  assert.match(text, /ollama_inference_input_tokens_total{model="tiny:latest"} 7/);
  assert.match(text, /ollama_inference_output_tokens_total{model="tiny:latest"} 2/);
});

test("retries elsewhere until output is sent: connection refused, full queue, missing model, broken first line", async (t) => {
  const gone = await startStubBackend(t, hang);
  await gone.stop();
  const failing = await startStubBackend(t, json({ error: "server busy" }, 503));
  const missingModel = await startStubBackend(t, json({ error: "model not found" }, 404));
  const cutting = await startStubBackend(t, (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    response.write('{"model":"ti', () => response.destroy());
  });
  const good = await startStubBackend(t, lines(...parts));
  const names = ["a", "b", "c", "d", "e"];
  const backends = [gone, failing, missingModel, cutting, good].map(({ url }, schedule) =>
    backend({ url, name: names[schedule] ?? "" }),
  );
  const config = { fault_tolerance: { retry_attempts: 4 } };
  const gateway = await startGateway(t, { backends, config });
  const response = await post(gateway, "/api/chat", chat);
  assert.equal(response.status, 200);
  assert.equal(response.headers.get("x-quorumkit-backend"), "node-1/e");
  assert.deepEqual(
    gateway.scheduler.outcomes.map(({ backend: id, outcome }) => [id, outcome.kind]),
    [
      ["node-1/a", "unreachable"],
      ["node-1/b", "overloaded"],
      ["node-1/c", "inconclusive"],
      ["node-1/d", "dropped"],
      ["node-1/e", "succeeded"],
    ],
  );
  assert.match(await gateway.metrics.text(), /inference_retries_total{reason="unreachable"} 2/);
});

test("retries only as often as the attempt limit and the retry budget allow", async (t) => {
  const gone = await startStubBackend(t, hang);
  await gone.stop();
  const backends = ["a", "b", "c", "d"].map((name) => backend({ url: gone.url, name }));
  const gateway = await startGateway(t, { backends, config: { fault_tolerance: { retry_attempts: 2 } } });
  const response = await post(gateway, "/api/chat", chat);
  assert.deepEqual([response.status, getErrorMessage(response)], [503, "the model server node-1/c is unreachable"]);
  gateway.scheduler.budget = 0;
  assert.equal((await post(gateway, "/api/chat", chat)).status, 503);
  assert.equal(gateway.scheduler.outcomes.length, 4, "no retry without budget");
});

test("does not retry a backend's error response, and counts it against the backend only if it is at fault", async (t) => {
  const server = await startStubBackend(t, hang);
  const gateway = await startGateway(t, { backends: ["a", "b"].map((name) => backend({ url: server.url, name })) });
  const cases = [
    ["model runner has unexpectedly stopped: secret", 502, "model-failed"],
    ["open /secret/models/x: no such file or directory", 502, "inconclusive"],
    ["template: cannot open /secret/runner", 400, "neutral"],
    ["secret", 502, "inconclusive"],
  ] as const;
  for (const [error, status, kind] of cases) {
    for (server.handler of [json({ error }, 500), lines({ error })]) {
      const response = await post(gateway, "/api/chat", chat);
      assert.equal(response.status, status);
      assert.doesNotMatch(response.text, /secret/);
      assert.deepEqual(gateway.scheduler.outcomes.splice(0), [{ backend: "node-1/a", outcome: { kind } }]);
    }
  }
});

test("retries once on the only backend if the connection closes without a response", async (t) => {
  const server = await startStubBackend(t, (_request, response) => {
    server.handler = lines(...parts);
    response.destroy();
  });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  assert.equal((await post(gateway, "/api/chat", chat)).status, 200);
  assert.equal(server.seen.length, 2);
});

test("relays split characters, unknown fields and a 2 MB line unchanged", async (t) => {
  const first = Buffer.from('{"response":"🦙é","unheard_of":{"done":true},"done":false}\n');
  const last = `{"done":true,"context":[${"1,".repeat(1_000_000)}1],"prompt_eval_count":7,"eval_count":1}\n`;
  const server = await startStubBackend(t, (_request, response) => {
    for (const byte of first) response.write(Buffer.of(byte));
    response.end(last);
  });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const response = await post(gateway, "/api/generate", { model: "tiny", prompt: "hi" });
  assert.ok(response.text === first.toString() + last);
  assert.equal(response.headers.get("x-accel-buffering"), "no");
  assert.match(response.headers.get("cache-control") ?? "", /no-transform/);
  assert.match(await gateway.metrics.text(), /input_tokens_total{model="tiny:latest"} 7/);
  server.handler = (_request, response) => response.end(first);
  assert.match(
    (await post(gateway, "/api/generate", { model: "tiny" })).text,
    /false}\n{"error":/,
    "an end without the last line",
  );
});

test("busy responses do not count as attempts; returns 503 with Retry-After if all backends are busy", async (t) => {
  const busy = await startStubBackend(t, json({ error: "server busy, please try again" }, 503));
  const backends = ["a", "b", "c", "d", "e"].map((name) => backend({ url: busy.url, name }));
  const gateway = await startGateway(t, { backends, config: { fault_tolerance: { retry_attempts: 1 } } });
  gateway.scheduler.budget = 0;
  const response = await post(gateway, "/api/chat", chat);
  assert.equal(response.status, 503);
  assert.equal(response.headers.get("retry-after"), "2");
  assert.equal(busy.seen.length, 5);
});

test("an interrupted stream ends with complete records and then its API's error record", async (t) => {
  const server = await startStubBackend(t, broken);
  const other = await startStubBackend(t, lines(...parts));
  const backends = [backend({ url: server.url }), backend({ url: other.url, name: "other" })];
  const gateway = await startGateway(t, { backends });
  const response = await post(gateway, "/api/chat", chat);
  assert.equal(response.status, 200);
  const [first, second, end] = response.text.split("\n");
  assert.deepEqual(JSON.parse(first ?? ""), parts[0]);
  assert.deepEqual(JSON.parse(second ?? ""), { error: "the model server's response was interrupted; try again" });
  assert.equal(end, "");
  assert.equal(other.seen.length, 0, "never after the first byte");
  assert.match(await gateway.metrics.text(), /inference_cut_streams_total{node="node-1"} 1/);
  assert.equal(gateway.scheduler.outcomes[0]?.outcome.kind, "dropped");

  const event = 'data: {"choices":[{"delta":{"content":"Hel"}}]}\n\n';
  server.handler = (_request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write(`${event}data: {"cho`, () => response.destroy());
  };
  const events = await post(gateway, "/v1/chat/completions", { ...chat, stream: true });
  assert.ok(events.text.startsWith(event));
  const record = JSON.parse(events.text.slice(event.length).replace("data: ", "")) as { error: { code: string } };
  assert.equal(record.error.code, "stream_cut");
  assert.doesNotMatch(events.text, /\[DONE\]/);
});

test("replaces an error in the backend's stream with the gateway's own", async (t) => {
  const server = await startStubBackend(t, lines(parts[0], { error: "CUDA error at /secret/path" }));
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const response = await post(gateway, "/api/chat", chat);
  assert.doesNotMatch(response.text, /secret/);
  assert.match(response.text, /\n{"error":"the model server's response was interrupted; try again"}\n$/);
  assert.ok(
    gateway.records.some(({ cause }) => String(cause).includes("/secret/path")),
    "the log has the cause",
  );
});

test("retries an interrupted non-streaming response elsewhere", async (t) => {
  const server = await startStubBackend(t, (_request, response) => {
    response.writeHead(200, { "content-type": "application/json", "content-length": "1000" });
    response.write('{"model":', () => response.destroy());
  });
  const other = await startStubBackend(t, json({ model: "tiny", done: true, prompt_eval_count: 3, eval_count: 4 }));
  const backends = [backend({ url: server.url }), backend({ url: other.url, name: "other" })];
  const gateway = await startGateway(t, { backends });
  const response = await post(gateway, "/api/generate", { model: "tiny", prompt: "hi", stream: false });
  assert.deepEqual(JSON.parse(response.text), { model: "tiny", done: true, prompt_eval_count: 3, eval_count: 4 });
  assert.equal(response.headers.get("content-length"), String(response.text.length));
});

test("a client disconnect cancels the upstream request immediately", async (t) => {
  const server = await startStubBackend(t, (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    response.write(`${JSON.stringify(parts[0])}\n`);
  });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  for (const wait of ["the first line", "the request"]) {
    server.seen.length = 0;
    if (wait === "the request") server.handler = hang;
    const client = requestHttp(`${gateway.url}/api/chat`, { method: "POST" });
    client.on("error", () => undefined);
    client.end(JSON.stringify(chat));
    if (wait === "the first line") await once(client, "response");
    else while (server.seen.length === 0) await new Promise((resolve) => setImmediate(resolve));
    client.destroy();
    await server.seen[0]?.left;
  }
  assert.deepEqual(
    gateway.scheduler.outcomes.map(({ outcome }) => outcome.kind),
    ["neutral", "neutral"],
  );
  assert.match(await gateway.metrics.text(), /code="499"/);
});

test("a slow client applies backpressure to the backend, so buffers stay bounded", async (t) => {
  const line = `${JSON.stringify({ message: { content: "x".repeat(10_000) }, done: false })}\n`;
  const end = '{"done":true}\n';
  let written = 0;
  const total = 5_000;
  const server = await startStubBackend(t, (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    const write = (): void => {
      while (written < total) {
        written += 1;
        if (!response.write(line)) {
          response.once("drain", write);
          return;
        }
      }
      response.end(end);
    };
    write();
  });
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })] });
  const client = requestHttp(`${gateway.url}/api/chat`, { method: "POST" }).end(JSON.stringify(chat));
  const [response] = (await once(client, "response")) as [IncomingMessage];
  response.pause();
  let before = -1;
  // Writing stalls once the socket buffers are full.
  while (written !== before) {
    before = written;
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
  assert.ok(written < total / 2, `${written} of ${total} lines were read while the client read none`);
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) bytes += chunk.length;
  assert.equal(bytes, line.length * total + end.length);
});

test("a timeout gives 504 before the response has started, and an error record in a stream", async (t) => {
  const server = await startStubBackend(t, hang);
  const config = { inference: { first_token_timeout: "1s", request_timeout: "2s" } };
  const gateway = await startGateway(t, { backends: [backend({ url: server.url })], config });
  const first = await post(gateway, "/api/chat", chat);
  assert.equal(first.status, 504);
  assert.equal(first.headers.get("x-should-retry"), "false");
  assert.match(getErrorMessage(first), /inference.first_token_timeout \(1000 ms\); it may still be loading the model/);
  await server.seen[0]?.left;
  server.handler = (_request, response) => {
    response.writeHead(200, { "content-type": "application/x-ndjson" });
    response.write(`${JSON.stringify(parts[0])}\n`);
  };
  const [whole, cut] = await Promise.all([
    post(gateway, "/api/embed", { model: "tiny", input: "x" }),
    post(gateway, "/api/chat", chat),
  ]);
  assert.equal(whole.status, 504);
  assert.match(cut.text, /\n{"error":"the response took longer than inference.request_timeout \(2000 ms\)"}\n$/);
});

test("hedges a slow embedding request if hedging is enabled", async (t) => {
  const slow = await startStubBackend(t, hang);
  const fast = await startStubBackend(t, json({ model: "tiny", embeddings: [[1, 2]], prompt_eval_count: 1 }));
  const backends = [backend({ url: slow.url }), backend({ url: fast.url, name: "other" })];
  const config = { inference: { hedging: { enabled: true, delay: "20ms" } } };
  const gateway = await startGateway(t, { backends, config });
  const response = await post(gateway, "/api/embed", { model: "tiny", input: "x" });
  assert.equal(response.headers.get("x-quorumkit-backend"), "node-1/other");
  await slow.seen[0]?.left;
  assert.deepEqual(
    gateway.scheduler.outcomes.map(({ backend: id, outcome }) => [id, outcome.kind]),
    [
      ["node-1/local", "neutral"],
      ["node-1/other", "succeeded"],
    ],
  );
  assert.match(await gateway.metrics.text(), /inference_hedges_total{won="second"} 1/);
  const off = await startGateway(t, { backends, config: { inference: { hedging: { delay: "1ms" } } } });
  fast.seen.length = 0;
  slow.handler = (seen, response) => setTimeout(json({ embeddings: [] }), 50, seen, response);
  assert.equal((await post(off, "/api/embed", { model: "tiny", input: "x" })).status, 200);
  assert.equal(fast.seen.length, 0, "off by default");
});
