import assert from "node:assert/strict";
import { test } from "node:test";
import { describeShare, planPlacement } from "./placement.ts";

/** Instances are letters, and a shard is the string of its replicas. `y` and `z` have been removed. */
function plan(shards: string[], active: string, ready: string, replicationFactor: number, behind = ""): string[] {
  const { steps, blocked } = planPlacement({
    shards: shards.map((replicas, at) => ({ className: "C", shard: `${at}`, replicas: replicas.split("") })),
    active: active.split(""),
    existing: new Set("abcdx"),
    ready: new Set(ready),
    behind: new Set(behind),
    replicationFactor,
  });
  return [
    ...steps.map((step) => `${step.type} ${"source" in step ? step.source : ""}${"target" in step ? step.target : ""}`),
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

test("a shard starts empty only if none of its replicas can return", () => {
  assert.deepEqual(plan(["yz", "xz", "bz"], "ab", "a", 2), ["CREATE a", "blocked", "blocked"]);
  assert.deepEqual(plan(["yza"], "ab", "ab", 2), ["COPY ab"]);
});

test("a leaving member's replica moves, and is never the last one that is up when it is removed", () => {
  assert.deepEqual(plan(["x"], "ab", "abx", 1), ["MOVE xa"]);
  assert.deepEqual(plan(["x"], "ab", "ab", 1), ["blocked"]);
  assert.deepEqual(plan(["abx"], "ab", "ax", 3), ["blocked"]);
});

test("a replica is removed only after the remaining ones have caught up", () => {
  assert.deepEqual(plan(["abx"], "ab", "abx", 3, "b"), ["blocked"]);
  assert.deepEqual(plan(["abx"], "ab", "abx", 3), ["REMOVE x"]);
  // The source of an interrupted move has the only complete replica.
  assert.deepEqual(plan(["ab"], "ab", "b", 1, "b"), ["blocked"]);
});

test("a replica is copied from an instance that has caught up", () => {
  assert.deepEqual(plan(["ab"], "abc", "abc", 3, "a"), ["COPY bc"]);
});

test("only the instances without a replica await a shard that has too few", () => {
  const shards = ["ab", "abd", "abc", ""].map((names) => ({ className: "C", shard: names, replicas: names.split("") }));
  assert.deepEqual(describeShare("c", shards, 3), { held: ["abc"], awaitedFraction: 0.25, hasLostShards: true });
  assert.equal(describeShare("a", shards, 3).awaitedFraction, 0);
});

test("replicas move to a new member until the counts are even", () => {
  assert.deepEqual(plan(["abc", "abc", "abc", "abc"], "abcd", "abcd", 3), ["MOVE cd", "MOVE bd", "MOVE ad"]);
});
