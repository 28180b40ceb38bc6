/** Tests how a full node reports a fallback from GPU to CPU. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../../../../test/support/until.ts";
import { call, startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { json, startStubBackend } from "../testing/gateway.ts";
import { tagEntry } from "./testing/fixtures.ts";

/** @returns a function that runs a node on the same data directory each time, and returns what the node reports */
async function prepare(t: TestContext) {
  const dataDirectory = await temporaryDirectory(t);
  const model = { ...tagEntry("m:1"), size: 1_000, size_vram: 0 };
  const { url } = await startStubBackend(t, (request, response) => {
    json({ models: [model] })(request, response);
  });
  return async (vram: number, options: { gpu?: boolean } = {}) => {
    model.size_vram = vram;
    const inference = { backends: [{ name: "a", url, ...options }] };
    const node = await startTestNode(t, { system: "ollamamax", inference }, { dataDirectory });
    const { reason } = await until("the backend is healthy", 90_000, async () => {
      const { body } = await call(node.url, "/api/v1/inference/backends");
      return (body["backends"] as { healthy: boolean; reason: string | null }[]).find(({ healthy }) => healthy);
    });
    const checks = (await call(node.url, "/api/v1/health/detailed")).body["checks"] as Record<string, unknown>[];
    const metrics = await (await fetch(`http://127.0.0.1:${node.metricsPort}/metrics`)).text();
    await node.stop();
    const read = (name: string) => new RegExp(`^ollama_inference_${name}\\{.*\\} (.+)$`, "m").exec(metrics)?.[1];
    const check = checks.find(({ name }) => name === "model_server_gpus")?.["status"];
    return [reason, check, read("backend_gpu_expected"), read("model_cpu_ratio")];
  };
}

const fallback = (percent: number): string => `it has fallen back from GPU to CPU for m:1 (${percent}% CPU)`;

test("a backend is reported only if it has used a GPU, also before a restart of the node", async (t) => {
  const run = await prepare(t);
  assert.deepEqual(await run(0), [null, undefined, undefined, "1"]);
  assert.deepEqual(await run(1_000), [null, "healthy", "1", "0"]);
  assert.deepEqual(await run(0), [fallback(100), "degraded", "1", "1"]);
  assert.deepEqual(await run(0, { gpu: false }), [null, undefined, "0", "1"]);
});

test("gpu: true and a partly offloaded model need no history", async (t) => {
  const run = await prepare(t);
  assert.deepEqual(await run(0, { gpu: true }), [fallback(100), "degraded", "1", "1"]);
  assert.deepEqual(await run(750), [fallback(25), "degraded", "1", "0.25"]);
});
