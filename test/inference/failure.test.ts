/** Tests failing model servers: what is retried elsewhere, what is not, and what the client sees. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { assertRetryAfter, bothApis, errorText, readFirstChunk, Gateway, stateTimeout } from "./gateway.ts";

/** Text from a model server must never reach a client. */
const leaked = /\/root\/|llama runner|ECONNREFUSED|127\.0\.0\.1/;

const quick = { breaker: { open_for: "100ms", slow_start: "0s" } };
const two = { a: {}, b: {} };

test("retries elsewhere if a server no longer has the model, and leaks none of its errors", async (t) => {
  const gateway = await Gateway.start(t, { mocks: two });
  const [next, , other, otherId] = await gateway.nextAndOther();
  next.set({ faults: [{ kind: "error", status: 404, next: 1 }] });
  const response = await gateway.generate();
  assert.equal(response.status, 200);
  assert.equal(response.headers.get("x-quorumkit-backend"), otherId);
  assert.equal(((await response.json()) as { eval_count: number }).eval_count, 8);
  assert.deepEqual([next.recorder.counts.errors, other.recorder.counts.answered], [1, 1]);
  assert.equal(await gateway.metric("ollama_inference_retries_total", { reason: "error-answer" }), 1);
  for (const mock of [next, other]) mock.set({ faults: [{ kind: "error" }] });
  for (const { path, body } of bothApis) {
    const failed = await gateway.send(path, body);
    assert.ok(failed.status >= 500, `${failed.status}`);
    assert.doesNotMatch(await errorText(path, failed), leaked);
  }
});

test("passes on a model server's error about the request, and does not retry it", async (t) => {
  const gateway = await Gateway.start(t, { mocks: two });
  const [next, , other] = await gateway.nextAndOther();
  next.set({ faults: [{ kind: "error", status: 400, message: "this model does not support tools" }] });
  const response = await gateway.generate();
  assert.equal(response.status, 400);
  assert.match(await errorText("/api/generate", response), /does not support tools/);
  assert.equal(other.recorder.counts.generating, 0);
});

test("skips a dead model server after one failed request, and restores it with a probe and slow start", async (t) => {
  const breaker = { open_for: "2s", slow_start: "10m" };
  const gateway = await Gateway.start(t, { mocks: two, inference: { breaker, scheduling: "round_robin" } });
  const [next, nextId, , otherId] = await gateway.nextAndOther();
  await next.refuse();
  for (let request = 0; request < 6; request += 1) {
    const response = await gateway.generate();
    assert.equal(response.status, 200);
    assert.equal(response.headers.get("x-quorumkit-backend"), otherId);
    await response.text();
  }
  assert.equal(await gateway.metric("ollama_inference_retries_total"), 1);
  const abort = await gateway.backend(nextId);
  assert.ok(abort.breaker !== "closed", JSON.stringify(abort));
  const before = next.recorder.counts.generating;
  await next.accept();
  const back = await gateway.waitForBackend("is back", nextId, (it) => it.breaker === "closed" && it.healthy);
  assert.ok(back.warmth < 0.5, `${back.warmth}`);
  // The probe was a health check, not a client request.
  assert.equal(next.recorder.counts.generating, before);
  await gateway.reconfigure({ breaker: { ...breaker, slow_start: "0s" } });
  await gateway.waitForBackend("has its whole share", nextId, ({ warmth }) => warmth === 1);
  const seen = new Set<string | null>();
  for (let request = 0; request < 4; request += 1) {
    const response = await gateway.generate();
    seen.add(response.headers.get("x-quorumkit-backend"));
    await response.text();
  }
  assert.deepEqual(seen, new Set([nextId, otherId]));
});

test("blocks a repeatedly failing model on that server, but not the server's other models", async (t) => {
  const gateway = await Gateway.start(t, {
    mocks: { a: { models: [{ name: "tiny:latest" }, { name: "other:latest" }], faults: [{ kind: "error", next: 3 }] } },
    inference: { breaker: { failures: 3, open_for: "1m", slow_start: "0s" } },
  });
  for (let request = 0; request < 3; request += 1) {
    const response = await gateway.generate();
    assert.ok(response.status >= 500);
    await response.text();
  }
  assert.equal((await gateway.backend("node-1/a")).reason, "it keeps failing to run tiny:latest");
  assert.equal(await gateway.metric("ollama_inference_breaker_open", { backend: "node-1/a" }), 0.5);
  for (const { path, body } of bothApis) {
    const rejected = await gateway.send(path, body);
    assert.equal(rejected.status, 503);
    assertRetryAfter(rejected);
    await errorText(path, rejected);
  }
  assert.equal(gateway.mock("a").recorder.counts.generating, 3);
  assert.equal((await gateway.generate("other")).status, 200);
});

test("returns 503 with Retry-After in both APIs if all model servers are down, and recovers when one returns", async (t) => {
  const gateway = await Gateway.start(t, { mocks: two, inference: quick });
  await Promise.all([gateway.mock("a").refuse(), gateway.mock("b").refuse()]);
  for (const { path, body } of bothApis) {
    const rejected = await gateway.send(path, body);
    assert.equal(rejected.status, 503, path);
    assertRetryAfter(rejected);
    assert.doesNotMatch(await errorText(path, rejected), leaked);
  }
  await gateway.mock("b").accept();
  await until("requests are answered again", stateTimeout, async () => {
    const response = await gateway.generate();
    await response.text();
    return response.ok || undefined;
  });
});

test("times out and cancels a hung request: a stream at its first token, other requests at their deadline", async (t) => {
  const inference = { first_token_timeout: "3s", request_timeout: "4s", ...quick };
  const gateway = await Gateway.start(t, { mocks: { a: { faults: [{ kind: "hang" }] } }, inference });
  const { recorder } = gateway.mock("a");
  let requests = 0;
  for (const { path, body } of bothApis) {
    for (const stream of [true, false]) {
      await gateway.waitForBackend(
        "can be asked",
        "node-1/a",
        ({ breaker, healthy }) => breaker === "closed" && healthy,
      );
      const response = await gateway.send(path, { ...body, stream });
      assert.equal(response.status, 504, path);
      assert.match(await errorText(path, response), stream ? /first_token_timeout/ : /request_timeout/);
      requests += 1;
      await recorder.waitFor("it was cancelled", ({ cancelled }) => cancelled === requests);
    }
  }
  assert.equal(recorder.counts.active, 0);
});

test("a server that hangs before a stream gets only probes, and requests go to other servers", async (t) => {
  const inference = { first_token_timeout: "1s", breaker: { open_for: "1m", slow_start: "0s" } };
  const gateway = await Gateway.start(t, { mocks: two, inference });
  const [next, nextId, , otherId] = await gateway.nextAndOther();
  next.set({ faults: [{ kind: "hang" }] });
  const response = await gateway.send("/api/generate", { model: "tiny", prompt: "hello" });
  // It may be loading the model, and a retry would cause a second server to load it too.
  assert.equal(response.status, 504);
  await errorText("/api/generate", response);
  assert.notEqual((await gateway.backend(nextId)).breaker, "closed");
  const further = await gateway.generate();
  assert.equal(further.headers.get("x-quorumkit-backend"), otherId);
  assert.equal(further.status, 200);
});

test("an interrupted stream ends with the API's error record, and is not retried", async (t) => {
  const gateway = await Gateway.start(t, { mocks: two });
  for (const { path, body } of bothApis) {
    for (const name of ["a", "b"]) gateway.mock(name).set({ tokens: 8, faults: [{ kind: "drop", afterTokens: 3 }] });
    const before = gateway.mock("a").recorder.counts.generating + gateway.mock("b").recorder.counts.generating;
    const response = await gateway.send(path, { ...body, stream: true });
    assert.equal(response.status, 200);
    const text = await response.text();
    assert.equal(text.split(" t2").length, 2, text);
    assert.doesNotMatch(text, / t3|\[DONE\]|"done":true/);
    if (path === "/api/chat") {
      const lines = text.trimEnd().split("\n");
      assert.equal(lines.length, 4, text);
      assert.deepEqual(Object.keys(JSON.parse(lines[3] ?? "") as object), ["error"]);
    } else {
      const events = text.trimEnd().split("\n\n");
      assert.equal(events.length, 4, text);
      const { error } = JSON.parse((events[3] ?? "").replace(/^data: /, "")) as { error: { message: string } };
      assert.ok(error.message !== "");
    }
    assert.doesNotMatch(text, leaked);
    const after = gateway.mock("a").recorder.counts.generating + gateway.mock("b").recorder.counts.generating;
    assert.equal(after, before + 1);
    // A dropped connection may have opened the breaker of one backend.
    await gateway.reconfigure(quick);
    for (const id of ["node-1/a", "node-1/b"]) {
      await gateway.waitForBackend("can be asked", id, ({ breaker, healthy }) => breaker === "closed" && healthy);
    }
  }
  assert.equal(await gateway.metric("ollama_inference_cut_streams_total"), 2);
});

test("a client disconnect cancels the model server's work, with and without streaming", async (t) => {
  const gateway = await Gateway.start(t, { mocks: { a: { faults: [{ kind: "hang", afterTokens: 2 }] } } });
  const { recorder } = gateway.mock("a");
  for (const [count, stream] of [true, false].entries()) {
    const abort = new AbortController();
    const body = { ...bothApis[0].body, stream };
    const requests = gateway.send("/api/chat", body, { signal: abort.signal });
    requests.catch(() => undefined);
    await recorder.waitFor("it hangs", ({ hung }) => hung === count + 1);
    if (stream) {
      assert.match(await readFirstChunk(await requests), / t0/);
    }
    abort.abort();
    await recorder.waitFor("it is cancelled", ({ cancelled }) => cancelled === count + 1);
  }
  await gateway.waitForBackend("works on nothing", "node-1/a", (backend) => backend.in_flight === 0);
  // A client disconnect does not count against the model server.
  assert.equal((await gateway.backend("node-1/a")).breaker, "closed");
});

test("a server that rejects immediately does not attract requests from a working one", async (t) => {
  const loaded = ["tiny:latest"];
  const gateway = await Gateway.start(t, {
    mocks: { a: { loaded, faults: [{ kind: "error", status: 503 }] }, b: { loaded, firstTokenMilliseconds: 300 } },
  });
  const client = async (): Promise<void> => {
    for (let request = 0; request < 25; request += 1) assert.equal((await gateway.generate()).status, 200);
  };
  await Promise.all(Array.from({ length: 4 }, client));
  const { generating } = gateway.mock("a").recorder.counts;
  t.diagnostic(`${generating} of 100 requests went to the one that refuses`);
  assert.ok(generating <= 10);
});

test("reports a server that passes health checks but hangs on requests, and restores it after a trial", async (t) => {
  const loaded = ["tiny:latest"];
  const inference = { scheduling: "round_robin", breaker: { silence: "1s" } };
  const gateway = await Gateway.start(t, {
    mocks: { a: { loaded, faults: [{ kind: "hang" }] }, b: { loaded } },
    inference,
  });
  const sendWithShortTimeout = () =>
    gateway.generate("tiny", { signal: AbortSignal.timeout(400) }).catch(() => undefined);
  const sendUntil = (reason: string | null) =>
    until(`the reason is ${reason ?? "gone"}`, stateTimeout, async () => {
      await sendWithShortTimeout();
      return (await gateway.backend("node-1/a")).reason === reason || undefined;
    });
  await sendUntil("it responds to health checks, but not to requests");
  const { counts } = gateway.mock("a").recorder;
  counts.mostActive = 0;
  await Promise.all(Array.from({ length: 50 }, sendWithShortTimeout));
  assert.ok(counts.mostActive <= 1);
  gateway.mock("a").release();
  await sendUntil(null);
});
