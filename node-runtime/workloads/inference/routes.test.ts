import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import fastify, { type FastifyInstance } from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import type { z } from "zod";
import { openTestStore } from "../../store/testing/test-store.ts";
import { registerErrorHandlers } from "../../http/error-handlers.ts";
import { StoreUnavailableError } from "../../store/errors.ts";
import { createFleet, startStubOllama, testSettings } from "./fleet/testing/fixtures.ts";
import { RequestScheduler } from "./scheduling/scheduler.ts";
import { request } from "./scheduling/testing/scheduler.ts";
import { RequestStats } from "./stats.ts";
import { backendsResponse, explainResponse, inferenceRoutes, modelsResponse, statsResponse } from "./routes.ts";

async function createApp(test: TestContext) {
  const store = await openTestStore(test);
  const stub = await startStubOllama(test);
  stub.processes = [{ name: "llama3:latest", size: 10, size_vram: 9, expires_at: "2026-01-01T00:00:00Z" }];
  const settings = testSettings({ backends: [{ name: "local", url: stub.url, weight: 2 }] });
  const { fleet, metrics } = createFleet(test, store, { nodeId: "node-1", settings: () => settings });
  await fleet.start();
  const scheduler = new RequestScheduler({ fleet, settings: () => settings, metrics, now: Date.now });
  const app: FastifyInstance = fastify();
  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  app.decorateRequest("holderLimits", null);
  registerErrorHandlers(app);
  inferenceRoutes(app, {
    fleet,
    scheduler,
    stats: new RequestStats(Date.now),
    settings: () => settings,
    models: { wantedCopies: () => 2, findObstacle: () => undefined },
  });
  test.after(async () => {
    scheduler.stop();
    await app.close();
  });
  const get = async (path: string) => app.inject({ method: "GET", url: `/api/v1/inference${path}` });
  const post = async (path: string) => app.inject({ method: "POST", url: `/api/v1/inference${path}` });
  return { get, post, scheduler, fleet, stub, store };
}

/** Returns the body, which must match the OpenAPI schema exactly. */
function parseBody<Schema extends z.ZodType>(
  response: { body: string; statusCode: number },
  schema: Schema,
): z.output<Schema> {
  assert.equal(response.statusCode, 200, response.body);
  const body: unknown = JSON.parse(response.body);
  const read = schema.parse(body);
  assert.deepEqual(read, body);
  return read;
}

describe("the inference routes", () => {
  it("list model servers and models", async (test) => {
    const { get, stub } = await createApp(test);
    const { backends } = parseBody(await get("/backends"), backendsResponse);
    assert.deepEqual(backends, [
      {
        id: "node-1/local",
        node_id: "node-1",
        name: "local",
        url: stub.url,
        api: "ollama",
        tier: 1,
        via: "node",
        version: "0.9.6",
        healthy: true,
        reason: null,
        draining: false,
        breaker: "closed",
        warmth: 1,
        in_flight: 0,
        load: 0,
        max_concurrent: 2,
        weight: 2,
        latency_ms: null,
        local: true,
        models: [
          {
            name: "llama3:latest",
            digest: "b".repeat(64),
            size: 475_000,
            loaded: { size_vram: 9, expires_at: "2026-01-01T00:00:00Z" },
          },
        ],
      },
    ]);
    const { models } = parseBody(await get("/models"), modelsResponse);
    assert.deepEqual(models, [
      {
        name: "llama3:latest",
        digest: "b".repeat(64),
        size: 475_000,
        details: { family: "llama" },
        copies: [{ backend: "node-1/local", node_id: "node-1", loaded: true, digest: "b".repeat(64) }],
        wanted_copies: 2,
      },
    ]);
  });

  it("explain hypothetical and past decisions", async (test) => {
    const { get, scheduler } = await createApp(test);
    const dry = parseBody(await get("/explain?model=llama3&priority=high"), explainResponse);
    assert.ok("decision" in dry);
    assert.deepEqual(
      [dry.decision.chosen, dry.decision.request_id, dry.decision.priority],
      ["node-1/local", null, "high"],
    );
    assert.equal(dry.decision.candidates[0]?.parts["loaded"], 1_000);
    for (const requestId of ["one", "two"]) await scheduler.schedule(request({ requestId }));
    const all = parseBody(await get("/explain"), explainResponse);
    assert.ok("decisions" in all);
    assert.deepEqual(
      all.decisions.map((decision) => decision.request_id),
      ["two", "one"],
    );
    const one = parseBody(await get("/explain?request=one"), explainResponse);
    assert.ok("decisions" in one);
    assert.deepEqual(
      one.decisions.map((decision) => decision.request_id),
      ["one"],
    );
  });

  it("reject invalid queries", async (test) => {
    const { get } = await createApp(test);
    for (const [query, message] of [
      ["?model=a&request=b", /cannot be combined with model/],
      ["?priority=urgent", /query priority/],
      ["?modle=a", /modle/],
    ] as const) {
      const response = await get(`/explain${query}`);
      assert.equal(response.statusCode, 400);
      assert.match(response.body, message);
    }
  });

  it("drain and undrain a model server", async (test) => {
    const { get, post, scheduler } = await createApp(test);
    const drained = await post("/backends/node-1/local/drain");
    assert.deepEqual(drained.json(), { id: "node-1/local", draining: true });
    assert.equal(parseBody(await get("/backends"), backendsResponse).backends[0]?.draining, true);
    await assert.rejects(scheduler.schedule(request()), /draining/);
    assert.deepEqual((await post("/backends/node-1/local/undrain")).json(), { id: "node-1/local", draining: false });
    await scheduler.schedule(request());
    const unknown = await post("/backends/node-1/locale/drain");
    assert.equal(unknown.statusCode, 404);
    assert.match(unknown.body, /did you mean node-1\/local\?/);
  });

  it("return 503 if a drain cannot be stored", async (test) => {
    const { post, store, fleet } = await createApp(test);
    test.mock.method(store, "txn", () => Promise.reject(new StoreUnavailableError("no quorum", "not-applied")));
    assert.equal((await post("/backends/node-1/local/drain")).statusCode, 503);
    assert.equal(fleet.list()[0]?.draining, false);
  });

  it("return this node's stats", async (test) => {
    const { get, scheduler } = await createApp(test);
    await scheduler.schedule(request());
    const stats = parseBody(await get("/stats"), statsResponse);
    assert.deepEqual([stats.queued, stats.in_flight, stats.overhead_ms], [0, 1, { p50: null, p99: null }]);
  });
});
