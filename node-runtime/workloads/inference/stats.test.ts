import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../metrics/metrics.ts";
import { InferenceMetrics } from "./metrics.ts";
import { RequestStats, trackRequests } from "./stats.ts";

void test("stats cover the last minute", () => {
  let now = 1_700_000_000_000;
  const stats = new RequestStats(() => now);
  const requests = new InferenceMetrics(new Metrics("ollama_"), () => false);
  const end = trackRequests(stats, requests);
  assert.deepEqual(stats.read(), {
    requestsPerSecond: 0,
    tokensPerSecond: 0,
    timeToFirstTokenMilliseconds: { p50: null, p95: null },
    overheadMilliseconds: { p50: null, p99: null },
    cutStreams: 0,
  });
  for (let each = 1; each <= 120; each += 1) {
    requests.finished({
      operation: "chat",
      model: "m:1",
      code: 200,
      node: "node-1",
      milliseconds: 2_000,
      inputTokens: 3,
      firstTokenMilliseconds: each <= 60 ? 100 : 1_000,
      outputTokens: 10,
      overheadMilliseconds: 0.5,
    });
  }
  requests.interrupted("node-1");
  now += 45_000;
  const { requestsPerSecond, tokensPerSecond, timeToFirstTokenMilliseconds, overheadMilliseconds, ...rest } =
    stats.read();
  assert.deepEqual([requestsPerSecond, tokensPerSecond], [2, 20]);
  assert.deepEqual(rest, { cutStreams: 1 });
  const near = (value: number | null, wanted: number) => Math.abs((value ?? NaN) / wanted - 1) < 0.03;
  assert.ok(near(timeToFirstTokenMilliseconds.p50, 100));
  assert.ok(near(timeToFirstTokenMilliseconds.p95, 1_000));
  assert.ok(near(overheadMilliseconds.p99, 0.5));
  now += 15_000;
  assert.equal(stats.read().requestsPerSecond, 0);
  assert.equal(stats.read().timeToFirstTokenMilliseconds.p50, null);
  end();
  requests.interrupted("node-1");
  assert.equal(stats.read().cutStreams, 0);
});
