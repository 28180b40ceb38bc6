/** Sends the same calls to a real Ollama directly and through the gateway, and compares what the official clients return. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { omittedRoutes } from "../../node-runtime/workloads/inference/api/omitted-routes.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideOllama } from "../support/toolchain.ts";
import { anthropicCases } from "./differential/anthropic-cases.ts";
import { compare, createClients } from "./differential/compare.ts";
import { createModels, messages, tiny } from "./differential/models.ts";
import { ollamaCases } from "./differential/ollama-cases.ts";
import { openAiCases } from "./differential/openai-cases.ts";
import { listOllamaRoutes } from "./differential/routes.ts";
import { Gateway } from "./gateway.ts";

test("the gateway behaves like the Ollama behind it", async (t) => {
  const server = await startOllama({ environment: { OLLAMA_NUM_PARALLEL: "1" } });
  t.after(() => server.stop());
  await createModels(server.url);
  // Health checks are rare, so that they cannot hide a stale catalog.
  const more = { fault_tolerance: { redundancy: { enabled: false }, health_check_interval: "5m" } };
  const gateway = await Gateway.start(t, { mocks: {}, servers: { a: server.url }, more });
  const direct = createClients(server.url);
  const through = createClients(gateway.url);

  for (const [api, cases] of Object.entries({ ollama: ollamaCases, openai: openAiCases, anthropic: anthropicCases })) {
    for (const each of cases) await t.test(`${api}: ${each.name}`, () => compare(each, direct, through));
  }

  await t.test("no call has caused a retry", async () => {
    assert.equal(await gateway.metric("ollama_inference_retries_total"), 0);
  });

  await t.test("a model that was added directly is usable at once", async () => {
    const calls: Record<string, (model: string) => Promise<unknown>> = {
      chat: (model) => through.ollama.chat({ model, messages }),
      show: (model) => through.ollama.show({ model }),
      retrieve: (model) => through.openai.models.retrieve(model),
      copy: (model) => through.ollama.copy({ source: model, destination: "copied" }),
      delete: (model) => through.ollama.delete({ model }),
    };
    for (const [name, call] of Object.entries(calls)) {
      await assert.rejects(call(`new-${name}`), /not found/);
      await direct.ollama.copy({ source: tiny, destination: `new-${name}` });
      await call(`new-${name}`);
    }
  });

  await t.test("each route of Ollama is served or deliberately omitted", async () => {
    const routes = await listOllamaRoutes(await provideOllama(), server.url);
    for (const known of ["GET /", "POST /api/blobs/:param", "POST /api/experimental/web_fetch", "POST /v1/messages"]) {
      assert.ok(routes.includes(known), `${known} is missing from ${routes.join(", ")}`);
    }
    const { paths } = await gateway.expectOk<{ paths: Record<string, object> }>("/api/v1/openapi.json");
    const unify = (path: string) => path.replace(/\{.*\}|:.*/, ":param");
    const documented = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${unify(path)}`),
    );
    // Fastify serves HEAD for each GET, and the cases cover the two routes that the OpenAPI document lacks.
    const served = new Set(
      ["GET /", "HEAD /api/blobs/:param", ...documented].flatMap((route) => [route, route.replace(/^GET/, "HEAD")]),
    );
    const omitted = new Set(Object.keys(omittedRoutes).map(unify));
    const missing = routes.filter((route) => !served.has(route) && !omitted.has(route.split(" ")[1] ?? ""));
    assert.deepEqual(missing, [], "add these routes to api/model-routes.ts or api/omitted-routes.ts");
  });
});
