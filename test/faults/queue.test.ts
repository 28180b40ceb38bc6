/** Checks the task queue of a real cluster for linearizability. define-tests.ts lists the environment variables. */
import assert from "node:assert/strict";
import { defineTest } from "./define-tests.ts";
import { isolateFollower, isolateLeader, killEngine, killFollower, killLeader } from "./faults.ts";
import type { Scenario } from "./scenarios.ts";

/** Long enough for a failover and for the requests to the old leader to time out. */
const faultSeconds = 8;

const faults = [killLeader, killFollower, killEngine, isolateLeader, isolateFollower];

const scenario: Scenario = {
  name: "the task queue of three members is linearizable with kills and partitions",
  members: 3,
  workload: "tasks",
  clients: 12,
  consistency: "linearizable",
  faults: faults.map((fault) => ({ ...fault, seconds: faultSeconds })),
};

/** A history of failed calls is also linearizable, so each of these results must be frequent. */
const requiredResults = [
  "submit",
  "status",
  ...["claim", "heartbeat", "release", "complete"].flatMap((kind) => [kind, `${kind} not applied`]),
];
const minimumCount = 30;

defineTest(scenario, ({ results }) => {
  for (const result of requiredResults) {
    const count = results[result] ?? 0;
    assert.ok(count >= minimumCount, `only ${count} calls had the result "${result}"`);
  }
});
