import assert from "node:assert/strict";
import { test } from "node:test";
import { planPlacement } from "./placement.ts";

/** Instances are letters, and a shard is the string of its replicas. */
function plan(shards: string[], active: string, ready: string, replicationFactor: number): string[] {
  const { steps, blocked } = planPlacement({
    shards: shards.map((replicas, at) => ({ className: "C", shard: `${at}`, replicas: replicas.split("") })),
    ...{ active: active.split(""), ready: new Set(ready), replicationFactor },
  });
  return [
    ...steps.map((step) => `${step.type} ${step.source}${"target" in step ? step.target : ""}`),
    ...blocked.map(() => "blocked"),
  ];
}

test("a member that is down keeps its replicas, and nothing is balanced meanwhile", () => {
  assert.deepEqual(plan(["abc", "abc"], "abcd", "abd", 3), []);
});

test("a lost replica is copied before it is removed", () => {
  assert.deepEqual(plan(["abx"], "abc", "abc", 3), ["COPY ac"]);
  assert.deepEqual(plan(["abxc"], "abc", "abc", 3), ["REMOVE x"]);
});

test("a leaving member's replica moves, and is never the last one that is up when it is removed", () => {
  assert.deepEqual(plan(["x"], "ab", "abx", 1), ["MOVE xa"]);
  assert.deepEqual(plan(["x"], "ab", "ab", 1), ["blocked"]);
  assert.deepEqual(plan(["abx"], "ab", "ax", 3), ["blocked"]);
});

test("replicas move to a new member until the counts are even", () => {
  assert.deepEqual(plan(["abc", "abc", "abc", "abc"], "abcd", "abcd", 3), ["MOVE cd", "MOVE bd", "MOVE ad"]);
});
