import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../metrics/metrics.ts";
import { InferenceMetrics, type FinishedRequest } from "./metrics.ts";

const request: FinishedRequest = {
  operation: "chat",
  model: "tiny:latest",
  code: 200,
  node: "node-1",
  milliseconds: 1_100,
  firstTokenMilliseconds: 100,
  inputTokens: 7,
  outputTokens: 11,
  overheadMilliseconds: 0.2,
};

test("counts and times a request, and exports unprefixed OpenTelemetry metrics if enabled", async () => {
  const metrics = new Metrics("ollama_");
  let genAi = false;
  const seen: FinishedRequest[] = [];
  const requests = new InferenceMetrics(metrics, () => genAi, {
    recordRequest: (finished) => void seen.push(finished),
    recordInterruption: () => undefined,
  });
  requests.finished(request);
  assert.deepEqual(seen, [request]);
  requests.finished({
    ...request,
    code: 404,
    firstTokenMilliseconds: null,
    overheadMilliseconds: null,
    outputTokens: 0,
  });
  const text = await metrics.text();
  assert.match(
    text,
    /ollama_inference_requests_total{operation="chat",model="tiny:latest",code="200",node="node-1"} 1/,
  );
  assert.match(text, /ollama_inference_request_seconds_count{operation="chat",model="tiny:latest"} 2/);
  assert.match(text, /ollama_inference_first_token_seconds_sum{model="tiny:latest"} 0\.1/);
  assert.match(text, /ollama_inference_output_token_seconds_sum{model="tiny:latest"} 0\.1/);
  assert.match(text, /ollama_inference_overhead_seconds_count 1/);
  assert.match(text, /ollama_inference_refused_total{reason="quota"} 0/);
  assert.doesNotMatch(text, /gen_ai/);
  genAi = true;
  requests.finished(request);
  const more = await metrics.text();
  const labels = 'gen_ai_operation_name="chat",gen_ai_system="ollama",gen_ai_request_model="tiny:latest"';
  assert.ok(more.includes(`\ngen_ai_client_token_usage_sum{${labels},gen_ai_token_type="output"} 11`));
  assert.ok(more.includes(`\ngen_ai_server_request_duration_seconds_sum{${labels}} 1.1`));
});
