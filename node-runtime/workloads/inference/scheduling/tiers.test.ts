/** Tests scheduling across priority tiers and across kinds of backends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { modelCopy } from "../fleet/testing/fixtures.ts";
import type { PlacementRequest, Scheduler } from "../types.ts";
import { chooseAliasModel, toAliasModel } from "./alias-choice.ts";
import { NoBackendError, OllamaRouteError } from "./errors.ts";
import { createScheduler, request } from "./testing/scheduler.ts";

const model = "llama3:latest";
const loaded = [modelCopy(model, true)];
const unversioned = (name: string) => [{ ...modelCopy(name), digest: "", modifiedAt: "1970-01-01T00:00:00Z" }];

/** Completes one request, and returns its backend. */
async function serve(scheduler: Scheduler, overrides: Partial<PlacementRequest> = {}): Promise<string> {
  const placement = await scheduler.schedule(request(overrides));
  placement.release({ kind: "succeeded", firstTokenMilliseconds: 10 });
  return placement.backend.id;
}

for (const scheduling of ["model_affinity", "least_loaded", "round_robin"]) {
  test(`with ${scheduling}, traffic returns to a recovered tier that has not loaded the model`, async (t) => {
    const { scheduler, backends } = createScheduler(
      t,
      [{ id: "n/first" }, { id: "n/second", tier: 2, weight: 100, models: loaded }, { id: "n/third", tier: 3 }],
      { scheduling },
    );
    const [first] = backends;
    assert.ok(first);
    first.healthy = false;
    assert.equal(await serve(scheduler, { prefix: "conversation" }), "n/second");
    first.healthy = true;
    for (let count = 0; count < 3; count += 1) {
      assert.equal(await serve(scheduler, { prefix: "conversation" }), "n/first");
    }
    assert.deepEqual(
      scheduler.decisions()[0]?.candidates.map(({ tier, excluded }) => [tier, excluded]),
      [
        [1, null],
        [2, "lower tier"],
        [3, "lower tier"],
      ],
    );
  });
}

test("requests spill over while a tier is full or has just failed", async (t) => {
  const { scheduler, clock } = createScheduler(t, [
    { id: "n/first", maxConcurrent: 1, models: loaded },
    { id: "n/second", tier: 2, models: loaded },
  ]);
  const running = await scheduler.schedule(request());
  assert.equal(await serve(scheduler), "n/second");
  running.release({ kind: "denied", status: 403 });
  assert.equal(await serve(scheduler), "n/second");
  clock.time += 5_000;
  assert.equal(await serve(scheduler), "n/first");
});

test("weight does not outrank a loaded model", async (t) => {
  const { scheduler } = createScheduler(t, [
    { id: "n/heavy", weight: 100 },
    { id: "n/light", models: loaded },
  ]);
  assert.equal(await serve(scheduler), "n/light");
});

test("an OpenAI-compatible backend shares chats with an Ollama, but not embeddings or Ollama's routes", async (t) => {
  const { scheduler, backends } = createScheduler(t, [
    { id: "n/ollama", tier: 2 },
    { id: "n/vllm-1", api: "openai", models: unversioned("Llama3") },
    { id: "n/vllm-2", api: "openai", models: unversioned("Llama3") },
  ]);
  assert.equal(await serve(scheduler), "n/vllm-1");
  assert.equal(await serve(scheduler, { ollamaOnly: true }), "n/ollama");
  assert.equal(await serve(scheduler, { oneBuild: true }), "n/ollama");
  Object.assign(backends[0] ?? {}, { healthy: false });
  await assert.rejects(serve(scheduler, { oneBuild: true }), NoBackendError);
  await assert.rejects(serve(scheduler, { ollamaOnly: true }), NoBackendError);
});

test("an OpenAI-compatible backend runs several models at once, without waiting for a load", async (t) => {
  const models = [...unversioned("a"), ...unversioned("b")];
  const { scheduler } = createScheduler(t, [{ id: "n/hosted", api: "openai", models }]);
  await scheduler.schedule(request({ model: "a:latest" }));
  assert.equal(await serve(scheduler, { model: "b:latest", oneBuild: true }), "n/hosted");
  await assert.rejects(serve(scheduler, { model: "b:latest", ollamaOnly: true }), OllamaRouteError);
});

test("an alias uses its first model with a free slot, and otherwise queues for the first that is up", async (t) => {
  const { scheduler } = createScheduler(t, [
    { id: "n/a", models: [modelCopy("a:latest")], healthy: false },
    { id: "n/b", models: [modelCopy("b:latest")], maxConcurrent: 1 },
    { id: "n/c", models: [modelCopy("c:latest")], maxConcurrent: 1 },
  ]);
  const choose = (...names: string[]) => chooseAliasModel(scheduler, names.map(toAliasModel), request())?.name;
  assert.equal(choose("a", "b", "c"), "b");
  await scheduler.schedule(request({ model: "b:latest" }));
  assert.equal(choose("a", "b", "c"), "c");
  await scheduler.schedule(request({ model: "c:latest" }));
  assert.equal(choose("a", "b", "c"), "b");
  assert.equal(choose("a"), undefined);
});
