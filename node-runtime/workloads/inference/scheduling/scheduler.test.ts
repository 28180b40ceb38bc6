/** Tests the scheduler's guarantees. Each test sets up its own fleet. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { modelCopy, runner } from "../fleet/testing/fixtures.ts";
import type { Placement, Priority } from "../types.ts";
import { nearestModels, NoBackendError, QueueFullError, QueueTimeoutError, UnknownModelError } from "./errors.ts";
import { createScheduler, request } from "./testing/scheduler.ts";

const succeeded = { kind: "succeeded", firstTokenMilliseconds: 10 } as const;
const model = "llama3:latest";

/** Returns whether a promise is still pending, without waiting for it. */
async function isWaiting(promise: Promise<unknown>): Promise<boolean> {
  const waiting = Symbol("waiting");
  const first = await Promise.race([promise.catch(() => undefined), Promise.resolve(waiting)]);
  return first === waiting;
}

describe("a request", () => {
  it("gets a slot immediately if a backend has capacity, and releases it once", async (test) => {
    const { scheduler, backends, metrics } = createScheduler(test, [{ id: "node-1/local" }, { id: "node-2/local" }]);
    const placement = await scheduler.schedule(request({ requestId: "one" }));
    assert.equal(placement.backend.id, "node-1/local");
    assert.equal(placement.queueMilliseconds, 0);
    assert.equal(backends[0]?.inFlight, 1);
    placement.release(succeeded);
    placement.release(succeeded);
    assert.equal(backends[0].inFlight, 0);
    const [decision] = scheduler.decisions({ requestId: "one" });
    assert.equal(decision?.chosen, "node-1/local");
    assert.deepEqual(
      decision.candidates.map(({ backend, excluded, parts }) => [backend, excluded, Object.keys(parts)]),
      [
        ["node-1/local", null, ["loaded", "affinity", "load", "latency"]],
        ["node-2/local", null, ["loaded", "affinity", "load", "latency"]],
      ],
    );
    for (const { score, parts } of decision.candidates) {
      const sum = Object.values(parts).reduce((total, part) => total + part, 0);
      assert.ok(Math.abs((score ?? NaN) - sum) < 1e-9, "the parts add up");
    }
    assert.match(await metrics.text(), /ollama_inference_queue_seconds_count\{priority="normal"\} 1/);
  });

  it("can be explained until a thousand later decisions have replaced it", async (test) => {
    const { scheduler } = createScheduler(test, [
      { id: "node-1/local", models: [modelCopy(model), modelCopy("rare:latest")] },
      { id: "node-2/local" },
    ]);
    const schedule = async (overrides: Parameters<typeof request>[0]) => {
      (await scheduler.schedule(request(overrides))).release(succeeded);
    };
    await schedule({ requestId: "first", exclude: new Set(["node-1/local"]) });
    const [first] = scheduler.decisions({ requestId: "first" });
    const before = structuredClone(first);
    for (let each = 1; each < 1_000; each += 1) await schedule({ requestId: String(each) });
    assert.deepEqual(scheduler.decisions({ requestId: "first" }), [before]);
    await schedule({ requestId: "last", model: "rare:latest" });
    assert.deepEqual(scheduler.decisions({ requestId: "first" }), []);
    assert.deepEqual(first, before);
    assert.equal(scheduler.decisions().length, 1_000);
    const [last, ...older] = scheduler.decisions({ limit: 3 });
    assert.deepEqual(
      older.map((decision) => decision.request_id),
      ["999", "998"],
    );
    assert.deepEqual(
      [last?.model, last?.candidates.map(({ backend, excluded }) => [backend, excluded])],
      ["rare:latest", [["node-1/local", null]]],
    );
  });

  it("is distributed by weight under round robin", async (test) => {
    const announced = [
      { id: "node-1/local", weight: 2, maxConcurrent: 100 },
      { id: "node-2/local", maxConcurrent: 100 },
    ];
    const { scheduler } = createScheduler(test, announced, { scheduling: "round_robin" });
    const ids: string[] = [];
    for (let each = 0; each < 6; each += 1) ids.push((await scheduler.schedule(request())).backend.nodeId);
    assert.equal(ids.filter((id) => id === "node-1").length, 4);
    assert.equal(ids.slice(0, 3).filter((id) => id === "node-1").length, 2);
  });

  it("in a conversation goes to the same backend as before", async (test) => {
    const { scheduler } = createScheduler(
      test,
      [1, 2, 3].map((node) => ({ id: `node-${node}/local`, models: [modelCopy(model, true)] })),
    );
    const first = await scheduler.schedule(request({ prefix: "p" }));
    for (let each = 0; each < 2; each += 1) {
      const next = await scheduler.schedule(request({ prefix: "p" }));
      assert.equal(next.backend.id, first.backend.id);
      assert.equal(
        scheduler.decisions()[0]?.candidates.find(({ backend }) => backend === first.backend.id)?.parts["affinity"],
        100,
      );
    }
    const fourth = await scheduler.schedule(request({ prefix: "p" }));
    assert.notEqual(fourth.backend.id, first.backend.id, "three more than the least loaded is beyond the slack");
  });

  it("in a conversation has no preferred backend after prefix_lifetime, or without prefix affinity", async (test) => {
    const announced = [1, 2].map((node) => ({ id: `node-${node}/local`, models: [modelCopy(model, true)] }));
    const staysAfter = async (milliseconds: number, inference: Record<string, unknown>) => {
      const { scheduler, clock } = createScheduler(test, announced, inference);
      const first = await scheduler.schedule(request({ prefix: "p" }));
      clock.time += milliseconds;
      return (await scheduler.schedule(request({ prefix: "p" }))).backend === first.backend;
    };
    assert.equal(await staysAfter(9_999, { affinity: { prefix_lifetime: "10s" } }), true);
    assert.equal(await staysAfter(10_001, { affinity: { prefix_lifetime: "10s" } }), false);
    assert.equal(await staysAfter(0, { affinity: { prefix: false } }), false);
    assert.equal(await staysAfter(0, { affinity: { slack: 0 } }), false);
  });

  it("goes to the faster backend, unless latency is ignored or was measured many half-lives ago", async (test) => {
    const chooseAfter = async (milliseconds: number, inference: Record<string, unknown>) => {
      const announced = [{ id: "slow/local" }, { id: "fast/local" }];
      const { scheduler, backends, clock } = createScheduler(test, announced, inference);
      for (const backend of backends) {
        const firstTokenMilliseconds = backend.nodeId === "slow" ? 900 : 100;
        backend.end({ kind: "succeeded", firstTokenMilliseconds }, backend.begin(runner("other")));
      }
      clock.time += milliseconds;
      return (await scheduler.schedule(request())).backend.nodeId;
    };
    assert.equal(await chooseAfter(0, { latency: { enabled: false } }), "slow");
    assert.equal(await chooseAfter(10_000, { latency: { half_life: "1s" } }), "slow");
    assert.equal(await chooseAfter(600_000, { latency: { half_life: "10m" } }), "fast");
  });

  it("for an unknown model is rejected with the most similar names and their backends", async (test) => {
    const models = [modelCopy("llama3:latest"), modelCopy("llama3:8b"), modelCopy("qwen:0.5b")];
    const { scheduler, fleet } = createScheduler(test, [{ id: "node-1/local", models }, { id: "node-2/local" }]);
    for (const [requested, wanted] of [
      ["llama3:70b", ["llama3:8b", "llama3:latest"]],
      ["lama3:latest", ["llama3:latest", "llama3:8b"]],
      ["completely-different:1", []],
    ] as const) {
      const error: unknown = await scheduler.schedule(request({ model: requested })).catch((reason: unknown) => reason);
      assert.ok(error instanceof UnknownModelError);
      assert.equal(error.code, "unknown-model");
      assert.deepEqual(
        nearestModels(requested, fleet)
          .map(({ name }) => name)
          .sort(),
        wanted.toSorted(),
        requested,
      );
    }
    const latest = nearestModels("llama3:70b", fleet).find(({ name }) => name === model);
    assert.deepEqual(latest?.backends, ["node-1/local", "node-2/local"]);
  });

  it("that no backend can take is rejected immediately, with the reasons and a retry delay", async (test) => {
    const announced = [
      { id: "node-1/local", healthy: false, reason: "nothing listens there" },
      { id: "node-2/local" },
      { id: "node-3/local" },
    ];
    const { scheduler, backends } = createScheduler(test, announced);
    const [, second, third] = backends;
    assert.ok(second && third);
    third.draining = true;
    second.end({ kind: "unreachable" }, second.begin(runner(model)));
    const error: unknown = await scheduler.schedule(request({ requestId: "x" })).catch((reason: unknown) => reason);
    assert.ok(error instanceof NoBackendError);
    assert.deepEqual(error.reasons, {
      "node-1/local": "nothing listens there",
      "node-2/local": "breaker open",
      "node-3/local": "draining",
    });
    assert.equal(error.retryAfterSeconds, 5);
    assert.equal(scheduler.decisions({ requestId: "x" })[0]?.chosen, null);
    await assert.rejects(scheduler.schedule(request({ exclude: new Set(["node-2/local"]) })), /failed already/);
  });

  it("that another backend has failed counts as a retry for a minute", async (test) => {
    const { scheduler, clock } = createScheduler(test, [{ id: "node-1/local" }, { id: "node-2/local" }]);
    await scheduler.schedule(request());
    assert.equal(scheduler.recentRetries, 0);
    const { backend } = await scheduler.schedule(request({ exclude: new Set(["node-1/local"]) }));
    assert.equal(backend.id, "node-2/local");
    assert.equal(scheduler.recentRetries, 1);
    clock.time += 60_000;
    assert.equal(scheduler.recentRetries, 0);
  });

  it("is not queued if its client has disconnected", async (test) => {
    const { scheduler } = createScheduler(test, [{ id: "node-1/local", maxConcurrent: 1 }]);
    await scheduler.schedule(request());
    await assert.rejects(scheduler.schedule(request({ signal: AbortSignal.abort(new Error("gone")) })), /gone/);
    assert.equal(scheduler.queued, 0);
  });
});

describe("a request when all backends are full", () => {
  const one = [{ id: "node-1/local", maxConcurrent: 1 }];

  it("waits for a free slot, by priority and then in order", async (test) => {
    const { scheduler, clock } = createScheduler(test, one);
    let current = await scheduler.schedule(request());
    const served: string[] = [];
    const waiting = (["low", "normal", "high", "normal"] as const).map(async (priority, index) => {
      const placement = await scheduler.schedule(request({ priority }));
      served.push(`${priority}-${index}`);
      return placement;
    });
    assert.equal(scheduler.queued, 4);
    clock.time += 250;
    for (const next of [2, 1, 3, 0]) {
      current.release(succeeded);
      const placement = await waiting[next];
      assert.ok(placement);
      assert.equal(placement.queueMilliseconds, 250);
      current = placement;
    }
    assert.deepEqual(served, ["high-2", "normal-1", "normal-3", "low-0"]);
    assert.equal(scheduler.queued, 0);
  });

  it("is rejected if the queue is full", async (test) => {
    const { scheduler, metrics } = createScheduler(test, one, { queue: { max_length: 1 } });
    const first = await scheduler.schedule(request());
    const second = scheduler.schedule(request());
    const error: unknown = await scheduler.schedule(request()).catch((reason: unknown) => reason);
    assert.ok(error instanceof QueueFullError);
    assert.deepEqual([error.code, error.limit, error.retryAfterSeconds], ["model-queue-full", 1, 30]);
    const text = await metrics.text();
    assert.match(text, /ollama_inference_queued 1\n/);
    assert.match(text, /ollama_inference_queue_limit 1\n/);
    first.release(succeeded);
    (await second).release(succeeded);
  });

  it("is rejected after the queue timeout, and leaves the queue if its client disconnects", async (test) => {
    test.mock.timers.enable({ apis: ["setTimeout"] });
    const { scheduler, clock, backends } = createScheduler(test, one, { queue: { timeout: "2s" } });
    const first = await scheduler.schedule(request());
    const late = scheduler.schedule(request());
    const client = new AbortController();
    const gone = scheduler.schedule(request({ signal: client.signal }));
    client.abort(new Error("hung up"));
    await assert.rejects(gone, /hung up/);
    assert.equal(scheduler.queued, 1);
    clock.time += 2_000;
    test.mock.timers.tick(2_000);
    const error: unknown = await late.catch((reason: unknown) => reason);
    assert.ok(error instanceof QueueTimeoutError);
    assert.deepEqual([error.code, error.waitedMilliseconds], ["queue-timeout", 2_000]);
    assert.equal(scheduler.queued, 0);
    first.release(succeeded);
    assert.equal(backends[0]?.inFlight, 0);
  });

  it("is rejected as soon as waiting cannot help", async (test) => {
    const { scheduler, backends, changed } = createScheduler(test, one);
    const first = await scheduler.schedule(request());
    const waiting = scheduler.schedule(request());
    const [backend] = backends;
    assert.ok(backend);
    backend.draining = true;
    changed();
    await assert.rejects(waiting, NoBackendError);
    first.release(succeeded);
  });

  it("goes to a backend that accepts requests again", async (test) => {
    const { scheduler, backends, changed } = createScheduler(test, [...one, { id: "node-2/local" }]);
    const [, second] = backends;
    assert.ok(second);
    second.draining = true;
    await scheduler.schedule(request());
    const waiting = scheduler.schedule(request());
    assert.equal(await isWaiting(waiting), true);
    second.draining = false;
    changed();
    assert.equal((await waiting).backend.id, "node-2/local");
  });

  it("is retried on a backend whose node reported it busy", async (test) => {
    test.mock.timers.enable({ apis: ["setTimeout"] });
    const { scheduler, clock } = createScheduler(test, [{ id: "node-1/local" }]);
    (await scheduler.schedule(request())).release({ kind: "busy" });
    const waiting = scheduler.schedule(request());
    assert.equal(await isWaiting(waiting), true);
    clock.time += 100;
    test.mock.timers.tick(100);
    const placement = await waiting;
    assert.equal(placement.queueMilliseconds, 100);
    placement.release(succeeded);
  });

  it("is not queued if queueing is disabled", async (test) => {
    const { scheduler } = createScheduler(test, one, { queue: { max_length: 0 } });
    await scheduler.schedule(request());
    await assert.rejects(scheduler.schedule(request()), QueueFullError);
  });

  it("is rejected when the scheduler stops", async (test) => {
    const { scheduler } = createScheduler(test, one);
    await scheduler.schedule(request());
    const waiting = scheduler.schedule(request());
    scheduler.stop();
    await assert.rejects(waiting, NoBackendError);
  });
});

describe("the scheduler", () => {
  it("explains without side effects", async (test) => {
    const { scheduler, backends } = createScheduler(test, [{ id: "node-1/local" }]);
    const decision = scheduler.explain({ model, prefix: undefined, priority: "low" });
    assert.deepEqual([decision.chosen, decision.policy, decision.priority], ["node-1/local", "model_affinity", "low"]);
    assert.equal(backends[0]?.inFlight, 0);
    assert.deepEqual(scheduler.decisions(), []);
    assert.deepEqual(scheduler.explain({ model: "no:1", prefix: undefined, priority: "low" }).candidates, []);
    await scheduler.schedule(request());
    assert.equal(scheduler.decisions().length, 1);
  });

  it("denies retries beyond the budget", async (test) => {
    const { scheduler, metrics } = createScheduler(test, [], { retries: { budget_ratio: 0, budget_minimum: 1 } });
    const allowed = Array.from({ length: 12 }, () => scheduler.tryAcquireRetry());
    assert.equal(allowed.filter((each) => each).length, 10);
    assert.match(await metrics.text(), /ollama_inference_retries_denied_total 2/);
  });

  it("never overloads a backend, loses a request or releases a slot twice", async () => {
    const step = fc.oneof(
      {
        weight: 4,
        arbitrary: fc.record({
          kind: fc.constant("place" as const),
          model: fc.constantFrom("a:1", "b:1"),
          priority: fc.constantFrom<Priority>("high", "normal", "low"),
        }),
      },
      {
        weight: 3,
        arbitrary: fc.record({
          kind: fc.constant("release" as const),
          pick: fc.nat(),
          outcome: fc.constantFrom("succeeded", "unreachable", "error-answer", "neutral"),
        }),
      },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant("abort" as const), pick: fc.nat() }) },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant("drain" as const), pick: fc.nat(2) }) },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant("wait" as const) }) },
    );
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 60 }), async (steps) => {
        const announced = [
          { id: "node-1/x", maxConcurrent: 1, models: [modelCopy("a:1"), modelCopy("b:1")] },
          { id: "node-2/x", maxConcurrent: 2, models: [modelCopy("a:1", true)] },
          { id: "node-3/x", maxConcurrent: 1, models: [modelCopy("b:1")] },
        ];
        const { scheduler, backends, clock, changed } = createScheduler(undefined, announced, {
          queue: { max_length: 5 },
        });
        for (const backend of backends) backend.probedByHealthCheck = false;
        const held = new Set<Placement>();
        const clients = new Set<AbortController>();
        let open = 0;
        for (const each of steps) {
          if (each.kind === "place") {
            const client = new AbortController();
            clients.add(client);
            open += 1;
            const placed = scheduler.schedule(
              request({ model: each.model, priority: each.priority, signal: client.signal }),
            );
            void placed
              .then(
                (placement) => held.add(placement),
                () => undefined,
              )
              .finally(() => {
                open -= 1;
                clients.delete(client);
              });
          } else if (each.kind === "release") {
            const placement = [...held][each.pick % Math.max(1, held.size)];
            if (placement !== undefined) {
              held.delete(placement);
              const { outcome } = each;
              const given = outcome === "succeeded" ? succeeded : { kind: outcome as "neutral" };
              placement.release(given);
              placement.release(given);
            }
          } else if (each.kind === "abort") [...clients][each.pick % Math.max(1, clients.size)]?.abort();
          else if (each.kind === "drain") {
            const backend = backends[each.pick];
            if (backend !== undefined) backend.draining = !backend.draining;
            changed();
          } else clock.time += 6_000;
          await new Promise(setImmediate);
          assert.equal(open, scheduler.queued, "every unsettled request is queued");
          for (const backend of backends) {
            assert.ok(backend.inFlight >= 0 && backend.inFlight <= backend.maxConcurrent);
            assert.equal(backend.inFlight, [...held].filter((placement) => placement.backend === backend).length);
          }
        }
        scheduler.stop();
        await new Promise(setImmediate);
        assert.equal(open, 0);
      }),
    );
  });
});
