import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../metrics/metrics.ts";
import { InferenceMetrics } from "./metrics.ts";
import { RequestStats } from "./stats.ts";

void test("stats cover the last minute", () => {
  let now = 1_700_000_000_000;
  const stats = new RequestStats(() => now);
  const requests = new InferenceMetrics(new Metrics("ollama_"), () => false, stats);
  assert.deepEqual(stats.read(), {
    requests_per_second: 0,
    tokens_per_second: 0,
    time_to_first_token_ms: { p50: null, p95: null },
    overhead_ms: { p50: null, p99: null },
    cut_streams: 0,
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
  const { requests_per_second, tokens_per_second, time_to_first_token_ms, overhead_ms, ...rest } = stats.read();
  assert.deepEqual([requests_per_second, tokens_per_second], [2, 20]);
  assert.deepEqual(rest, { cut_streams: 1 });
  const near = (value: number | null, wanted: number) => Math.abs((value ?? NaN) / wanted - 1) < 0.03;
  assert.ok(near(time_to_first_token_ms.p50, 100));
  assert.ok(near(time_to_first_token_ms.p95, 1_000));
  assert.ok(near(overhead_ms.p99, 0.5));
  now += 15_000;
  assert.equal(stats.read().requests_per_second, 0);
  assert.equal(stats.read().time_to_first_token_ms.p50, null);
  assert.equal(stats.read().cut_streams, 0);
});
