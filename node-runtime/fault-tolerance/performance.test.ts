import assert from "node:assert/strict";
import { test } from "node:test";
import type { LoadSample } from "../load/sampler.ts";
import { PerformanceTracker } from "./performance.ts";
import { quietLoad } from "./testing/load.ts";

const usual: LoadSample = { ...quietLoad, requestsPerSecond: 100, latencyP95Milliseconds: 20 };
const window = 600_000;

function setUp() {
  const tracker = new PerformanceTracker();
  const samples: LoadSample[] = [];
  let now = 0;
  const point = (changes: Partial<LoadSample> = {}) => {
    now += 5_000;
    samples.push({ ...usual, ...changes, at: now });
    return tracker.add(samples, now, window);
  };
  return { tracker, point, now: () => now };
}

test("averages over the window and drops older points", () => {
  const { tracker, point, now } = setUp();
  point();
  point({ latencyP95Milliseconds: 40, requestsPerSecond: 300, errorShare: 0.1 });
  tracker.recordHealing({ at: now(), succeeded: true, seconds: 4 });
  tracker.recordHealing({ at: now(), succeeded: false, seconds: 9 });
  const { points, latencyP95Milliseconds, errorShare, healing } = tracker.stats();
  assert.deepEqual([points, latencyP95Milliseconds, errorShare], [2, 30, 0.075]);
  assert.deepEqual(healing, { attempts: 2, successes: 1, meanSeconds: 4 });
  assert.equal(tracker.successRate, 0.5);
  for (let count = 0; count < 120; count += 1) point();
  assert.equal(tracker.stats().points, 120);
  assert.equal(tracker.successRate, null);
});

test("reports degradation once, and reports the recovery", () => {
  const { tracker, point } = setUp();
  for (let count = 0; count < 20; count += 1) assert.deepEqual(point(), { newlyDegraded: [], recovered: false });
  const newlyDegraded: string[] = [];
  for (let count = 0; count < 10; count += 1)
    newlyDegraded.push(...point({ latencyP95Milliseconds: 300 }).newlyDegraded);
  assert.equal(newlyDegraded.length, 1);
  assert.match(newlyDegraded[0] ?? "", /^latency_p95_ms is \d+, usually 20$/);
  assert.equal(tracker.degraded, true);
  const recovered = Array.from({ length: 10 }, () => point().recovered).filter(Boolean);
  assert.equal(recovered.length, 1);
  assert.equal(tracker.degraded, false);
});

test("uses a restored baseline immediately, and reports no degradation without one", () => {
  const fresh = setUp();
  for (let count = 0; count < 8; count += 1)
    assert.deepEqual(fresh.point({ latencyP95Milliseconds: 900 }).newlyDegraded, []);
  const restored = setUp();
  restored.tracker.restoreBaseline({ latency_p95_ms: 20 });
  const newlyDegraded = Array.from(
    { length: 6 },
    () => restored.point({ latencyP95Milliseconds: 900 }).newlyDegraded,
  ).flat();
  assert.equal(newlyDegraded.length, 1);
  restored.tracker.clear();
  assert.deepEqual([restored.tracker.stats().points, restored.tracker.baseline], [0, {}]);
});
