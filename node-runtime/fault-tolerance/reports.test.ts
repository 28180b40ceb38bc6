import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterEvent } from "../cluster/events/event.ts";
import { Metrics } from "../metrics/metrics.ts";
import { recordingLog, testConfig } from "../node/testing/in-process-node.ts";
import { planAdaptations } from "./adaptation.ts";
import { PerformanceTracker } from "./performance.ts";
import { Reporter } from "./reports.ts";
import type { FaultToleranceContext } from "./types.ts";

for (const [state, expected] of [
  ["calm", 0],
  ["unstable", 1],
] as const) {
  test(`tuning an option of a node that is ${state} is logged, and writes ${expected} events`, () => {
    const events: ClusterEvent[] = [];
    const { log, records } = recordingLog();
    const cluster = () => ({ enqueueEvent: (event: ClusterEvent) => events.push(event) });
    const context = { nodeId: "node-1", now: () => 0, metrics: new Metrics("test_"), engines: [], log, cluster };
    const reporter = new Reporter(context as unknown as FaultToleranceContext, new PerformanceTracker());
    const [adaptation] = planAdaptations(testConfig("/data"), new Map(), { state, reason: "a reason" });
    reporter.adapted(adaptation ?? assert.fail());
    assert.deepEqual(
      records.map(({ msg }) => msg),
      ["config adapted"],
    );
    assert.equal(events.length, expected);
  });
}
