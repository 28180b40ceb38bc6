import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DecayingAverage } from "./breaker.ts";
import { announcedBackend, liveBackend, modelCopy, runner, testSettings, type TestClock } from "./testing/fixtures.ts";

const succeeded = (firstTokenMilliseconds: number | null = null) =>
  ({ kind: "succeeded", firstTokenMilliseconds }) as const;

describe("the latency of a backend", () => {
  it("is an average in which an observation's weight halves with each half-life", () => {
    const average = new DecayingAverage();
    assert.equal(average.mean, null);
    average.observe(100, 0, 1_000);
    assert.equal(average.mean, 100);
    average.observe(400, 1_000, 1_000);
    assert.equal(average.mean, (50 + 400) / 1.5);
    assert.equal(average.current(1_000, 1_000), 300);
    assert.equal(average.current(6_000, 1_000), null, "long after the last one it says nothing");
    assert.equal(average.mean, 300);
  });

  it("is measured only from successful responses", () => {
    const backend = liveBackend("node-1/local");
    backend.end(succeeded(80), backend.begin(runner("llama3:latest")));
    backend.end({ kind: "neutral" }, backend.begin(runner("llama3:latest")));
    backend.end({ kind: "model-failed" }, backend.begin(runner("llama3:latest")));
    assert.equal(backend.latencyMilliseconds, 80);
    assert.equal(backend.inFlight, 0);
  });
});

describe("a recovered backend", () => {
  const settings = testSettings({ breaker: { open_for: "1s", slow_start: "10s" } });

  it("regains its full weight over the slow-start period", () => {
    const clock: TestClock = { time: 0 };
    const backend = liveBackend("node-1/local", { settings: () => settings, now: () => clock.time });
    assert.equal(backend.warmth, 1, "the first time it is warm");
    backend.end({ kind: "unreachable" }, backend.begin(runner("llama3:latest")));
    assert.equal(backend.breaker, "open");
    clock.time = 1_000;
    assert.equal(backend.breaker, "half-open");
    assert.equal(backend.beginProbe(), true);
    backend.endProbe(true);
    assert.equal(backend.breaker, "closed");
    for (const [after, warmth] of [
      [0, 0.1],
      [500, 0.1],
      [2_500, 0.25],
      [5_000, 0.5],
      [10_000, 1],
      [60_000, 1],
    ] as const) {
      clock.time = 1_000 + after;
      assert.equal(backend.warmth, warmth, `${after} ms after it came back`);
    }
  });

  it("also starts slowly after its node reported it unhealthy", () => {
    const clock: TestClock = { time: 0 };
    const backend = liveBackend("node-1/local", { settings: () => settings, now: () => clock.time });
    backend.update(announcedBackend("node-1/local", { healthy: false, reason: "nothing listens there" }), false);
    clock.time = 50_000;
    assert.equal(backend.update(announcedBackend("node-1/local"), false), true);
    clock.time = 55_000;
    assert.equal(backend.warmth, 0.5);
  });
});

describe("the breaker of a backend", () => {
  it("stays closed if fault_tolerance.circuit_breaker_enabled is off", () => {
    const settings = testSettings({}, { circuit_breaker_enabled: false });
    const backend = liveBackend("node-1/local", { settings: () => settings });
    backend.end({ kind: "unreachable" }, backend.begin(runner("llama3:latest")));
    assert.equal(backend.breaker, "closed");
  });

  it("uses a client request as the probe only if no health check is possible", () => {
    const settings = testSettings({ breaker: { open_for: "1s" } });
    const clock: TestClock = { time: 0 };
    const backend = liveBackend("node-1/local", { settings: () => settings, now: () => clock.time });
    backend.end({ kind: "unreachable" }, backend.begin(runner("m")));
    assert.equal(backend.admits(0), false);
    clock.time = 1_000;
    assert.equal(backend.admits(1_000), false);
    backend.probedByHealthCheck = false;
    assert.equal(backend.admits(1_000), true);
    const probe = backend.begin(runner("m"));
    assert.equal(probe.probe, true);
    assert.equal(backend.admits(1_000), false, "one probe is enough");
    backend.end({ kind: "neutral" }, probe);
    assert.equal(backend.admits(1_000), true, "an inconclusive probe allows another");
    backend.end(succeeded(), backend.begin(runner("m")));
    assert.equal(backend.breaker, "closed");
  });

  it("reports an outage once, however many requests fail", () => {
    let failures = 0;
    const backend = liveBackend("node-1/local", { events: { requestFailed: () => (failures += 1) } });
    const probes = [backend.begin(runner("m")), backend.begin(runner("m")), backend.begin(runner("m"))];
    for (const probe of probes) backend.end({ kind: "unreachable" }, probe);
    assert.equal(failures, 1);
  });
});

describe("the load of a backend", () => {
  it("is the sum of this node's requests, forwarded requests and, for a while, the load that its node reported", () => {
    const clock: TestClock = { time: 0 };
    const backend = liveBackend("node-1/local", { now: () => clock.time, overrides: { maxConcurrent: 2 } });
    backend.begin(runner("m"));
    backend.reportLoad(5);
    assert.equal(backend.load, 5);
    assert.equal(backend.full, false, "only what is known for sure makes it full");
    assert.equal(backend.busyUntil, 100, "but it is left alone for a moment");
    clock.time = 5_000;
    assert.equal(backend.load, 1);
    const forwarded = backend.beginForwarded(runner("m"));
    assert.ok(forwarded);
    assert.equal(backend.load, 2);
    assert.equal(backend.beginForwarded(runner("m")), undefined, "it works on as many as it can");
    backend.end(succeeded(), forwarded);
    assert.ok(backend.beginForwarded(runner("m")));
  });

  it("pauses a busy backend, then sends requests one at a time until one succeeds", () => {
    const clock: TestClock = { time: 0 };
    const backend = liveBackend("node-1/local", { now: () => clock.time });
    const first = backend.begin(runner("m"));
    const second = backend.begin(runner("m"));
    backend.end({ kind: "busy" }, first);
    assert.equal(backend.busyUntil, 100);
    clock.time = 100;
    backend.begin(runner("m"));
    assert.equal(backend.busyUntil, 200);
    backend.end(succeeded(), second);
    assert.equal(backend.busyUntil, 0);
    assert.equal(backend.breaker, "closed");
  });
});

describe("a model", () => {
  it("counts as loaded from a response until the next health check is due", () => {
    const clock: TestClock = { time: 0 };
    let notifications = 0;
    const overrides = { models: [modelCopy("a:latest"), modelCopy("b:latest", true)] };
    const backend = liveBackend("node-1/local", {
      overrides,
      now: () => clock.time,
      events: { loaded: () => (notifications += 1) },
    });
    assert.equal(backend.memory.isLoaded(runner("a:latest"), 0), false);
    assert.equal(backend.memory.isLoaded(runner("b:latest"), 0), true);
    backend.end(succeeded(), backend.begin(runner("a:latest")));
    backend.end(succeeded(), backend.begin(runner("a:latest")));
    backend.end(succeeded(), backend.begin(runner("b:latest")));
    assert.equal(backend.memory.isLoaded(runner("a:latest"), 29_999), true);
    assert.equal(backend.memory.isLoaded(runner("a:latest"), 30_000), false);
    assert.equal(notifications, 1);
  });
});
