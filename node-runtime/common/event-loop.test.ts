import assert from "node:assert/strict";
import { test } from "node:test";
import { EventLoopMonitor } from "./event-loop.ts";

test("detects a stall even if the sample is taken before the histogram records it", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.timers.enable({ apis: ["setInterval"] });
  const monitor = new EventLoopMonitor();
  now += 5_500;
  t.mock.timers.tick(1_000);
  monitor.stop();
  assert.deepEqual(monitor.delay, { meanMilliseconds: 5_480, maximumMilliseconds: 5_460 });
});

test("each sample has the mean delay since the previous one", (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.timers.enable({ apis: ["setInterval"] });
  const monitor = new EventLoopMonitor();
  const delays: number[] = [];
  monitor.onSample((delay) => delays.push(delay));
  for (const milliseconds of [3_020, 2_020, 20, 4_020]) {
    now += milliseconds;
    t.mock.timers.tick(1_000);
  }
  monitor.stop();
  assert.deepEqual(delays, [3_000, 2_000, 0, 4_000]);
});
