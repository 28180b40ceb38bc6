import assert from "node:assert/strict";
import { test } from "node:test";
import { EventLoopMonitor } from "./event-loop.ts";
import { mockLoopTimers } from "./testing/timers.ts";

test("detects a stall even if the sample is taken before the histogram records it", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const advance = mockLoopTimers(t);
  const monitor = new EventLoopMonitor();
  now += 5_500;
  await advance(1_000);
  monitor.stop();
  assert.deepEqual(monitor.delay, { meanMilliseconds: 5_480, maximumMilliseconds: 5_460 });
});

test("each sample has the mean delay since the previous one", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const advance = mockLoopTimers(t);
  const monitor = new EventLoopMonitor();
  const delays: number[] = [];
  monitor.onSample((delay) => delays.push(delay));
  for (const milliseconds of [3_020, 2_020, 20, 4_020]) {
    now += milliseconds;
    await advance(1_000);
  }
  monitor.stop();
  assert.deepEqual(delays, [3_000, 2_000, 0, 4_000]);
});
