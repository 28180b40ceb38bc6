/** Tests which model server gets a request, which requests are queued, and how decisions are explained. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertRetryAfter, bothApis, errorText, Gateway } from "./gateway.ts";

test("response headers name the model server, its node and the timings, and the request ID finds the decision", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: {}, b: {} } });
  for (const { path, body } of bothApis) {
    const id = `explained${path.replaceAll("/", "-")}`;
    const response = await gateway.send(path, body, { headers: { "x-request-id": id } });
    assert.equal(response.status, 200);
    const backend = response.headers.get("x-quorumkit-backend");
    assert.match(backend ?? "", /^node-1\/[ab]$/);
    assert.equal(response.headers.get("x-quorumkit-node"), "node-1");
    assert.match(response.headers.get("server-timing") ?? "", /queue;dur=\d+(?:\.\d+)?, gateway;dur=\d+(?:\.\d+)?/);
    assert.equal(response.headers.get("x-request-id"), id);
    await response.text();
    const decision = await gateway.getDecision(id);
    assert.equal(decision.chosen, backend);
    assert.equal(decision.model, "tiny:latest");
    assert.deepEqual(decision.candidates.map((candidate) => candidate.backend).sort(), ["node-1/a", "node-1/b"]);
  }
});

test("relays requests, streams and non-streaming responses unchanged", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: { tokens: 12, tokensPerSecond: 200 } } });
  const mock = gateway.mock("a");
  for (const { path, body } of bothApis) {
    for (const stream of [true, false]) {
      const requested = { ...body, stream, unknown_to_the_gateway: { kept: [1, 2, 3] } };
      const through = await gateway.send(path, requested);
      const got = mock.recorder.bodies().at(-1);
      const direct = await fetch(`${mock.url}${path}`, { method: "POST", body: JSON.stringify(requested) });
      assert.equal(await through.text(), await direct.text());
      assert.equal(through.headers.get("content-type"), direct.headers.get("content-type"));
      const counted = stream && path.startsWith("/v1/") ? { stream_options: { include_usage: true } } : {};
      assert.deepEqual(got, { ...requested, ...counted });
    }
  }
});

test("a drained backend gets no requests until it is undrained", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: {}, b: {} }, inference: { scheduling: "round_robin" } });
  const send = async (): Promise<string | null> => {
    const response = await gateway.generate("tiny", { headers: { "x-request-id": "drained" } });
    assert.equal(response.status, 200);
    await response.text();
    return response.headers.get("x-quorumkit-backend");
  };
  const path = "/api/v1/inference/backends/node-1/a";
  assert.deepEqual(await gateway.expectOk(`${path}/drain`, {}), { id: "node-1/a", draining: true });
  await gateway.waitForBackend("drains", "node-1/a", ({ draining }) => draining);
  for (let request = 0; request < 4; request += 1) assert.equal(await send(), "node-1/b");
  const { candidates } = await gateway.getDecision("drained");
  assert.match(candidates.find(({ backend }) => backend === "node-1/a")?.excluded ?? "", /drain/);
  assert.deepEqual(await gateway.expectOk(`${path}/undrain`, {}), { id: "node-1/a", draining: false });
  await gateway.waitForBackend("takes requests", "node-1/a", ({ draining }) => !draining);
  const seen = new Set<string | null>();
  for (let request = 0; request < 8; request += 1) seen.add(await send());
  assert.deepEqual(seen, new Set(["node-1/a", "node-1/b"]));
});

test("the policy can be changed at runtime", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: {}, b: {} } });
  const getPolicy = async (id: string): Promise<string> => {
    await (await gateway.generate("tiny", { headers: { "x-request-id": id } })).text();
    return (await gateway.getDecision(id)).policy;
  };
  assert.equal(await getPolicy("before"), "model_affinity");
  await gateway.reconfigure({ scheduling: "least_loaded" });
  assert.equal(await getPolicy("after"), "least_loaded");
  assert.equal(gateway.node.process.exitCode, null);
});

test("with model_affinity a model stays where it is loaded", async (t) => {
  const models = [{ name: "tiny:latest" }];
  const gateway = await Gateway.start(t, { mocks: { a: { models }, b: { models, loaded: ["tiny:latest"] } } });
  for (let request = 0; request < 4; request += 1) {
    const response = await gateway.generate("tiny", {}, `question ${request}`);
    assert.equal(response.headers.get("x-quorumkit-backend"), "node-1/b");
    await response.text();
  }
});

test("returns 503 with Retry-After if the queue is full, and 503 after the queue timeout", async (t) => {
  const queue = { max_length: 1, timeout: "30s" };
  const gateway = await Gateway.start(t, {
    mocks: { a: { faults: [{ kind: "hang" }] } },
    maxConcurrent: 1,
    inference: { queue },
  });
  const mock = gateway.mock("a");
  const held = gateway.generate();
  await mock.recorder.waitFor("it works on one", ({ hung }) => hung === 1);
  const waiting = gateway.generate();
  await gateway.waitForQueued(1);
  for (const { path, body } of bothApis) {
    const rejected = await gateway.send(path, body);
    assert.equal(rejected.status, 503, path);
    assertRetryAfter(rejected);
    await errorText(path, rejected);
  }
  assert.equal(await gateway.metric("ollama_inference_refused_total", { reason: "queue-full" }), 2);
  mock.release();
  assert.deepEqual([(await held).status, (await waiting).status], [200, 200]);
  assert.equal(mock.recorder.counts.mostActive, 1);

  await gateway.reconfigure({ queue: { max_length: 1, timeout: "200ms" } });
  mock.set({ faults: [{ kind: "hang" }] });
  const again = gateway.generate();
  await mock.recorder.waitFor("it works on one again", ({ hung }) => hung === 2);
  const late = await gateway.generate();
  assert.equal(late.status, 503);
  assertRetryAfter(late);
  await errorText("/api/generate", late);
  mock.release();
  assert.equal((await again).status, 200);
});

test("a client that leaves the queue frees its entry for others", async (t) => {
  const queue = { max_length: 1 };
  const gateway = await Gateway.start(t, {
    mocks: { a: { faults: [{ kind: "hang" }] } },
    maxConcurrent: 1,
    inference: { queue },
  });
  const mock = gateway.mock("a");
  const held = gateway.generate();
  await mock.recorder.waitFor("it works on one", ({ hung }) => hung === 1);
  const abort = new AbortController();
  const left = gateway.generate("tiny", { signal: abort.signal });
  left.catch(() => undefined);
  await gateway.waitForQueued(1);
  abort.abort();
  await gateway.waitForQueued(0);
  const waiting = gateway.generate();
  await gateway.waitForQueued(1);
  mock.release();
  assert.deepEqual([(await held).status, (await waiting).status], [200, 200]);
  assert.equal(mock.recorder.counts.generating, 2);
});
