import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { circuitBreakersEnabled, PeerCircuitBreakers } from "./circuit-breakers.ts";

class Unreachable extends Error {}
class CircuitOpen extends Error {}

function setUp(t: TestContext) {
  t.mock.timers.enable({ apis: ["Date"], now: 1_000_000 });
  const settings = { enabled: true };
  const breakers = new PeerCircuitBreakers({
    isFailure: (error) => error instanceof Unreachable,
    createOpenCircuitError: (nodeId) => new CircuitOpen(nodeId),
    enabled: () => settings.enabled,
    pause: { initialDelay: 5_000, maxDelay: 60_000 },
  });
  let calls = 0;
  const call = (nodeId: string, outcome?: Error): Promise<string> =>
    breakers.run(nodeId, () => {
      calls += 1;
      return outcome === undefined ? Promise.resolve("answer") : Promise.reject(outcome);
    });
  return {
    settings,
    breakers,
    call,
    calls: () => calls,
    fail: (nodeId: string) => assert.rejects(call(nodeId, new Unreachable()), Unreachable),
    states: () => Object.fromEntries(breakers.states),
    /** Longer than any backoff. */
    wait: () => {
      t.mock.timers.tick(120_000);
    },
  };
}

test("opens after three consecutive failures, allows one trial call, then closes again", async (t) => {
  const { call, calls, fail, states, wait } = setUp(t);
  await fail("node-2");
  await fail("node-2");
  await call("node-2");
  assert.deepEqual(states(), { "api/node-2": false }, "the failures were not in a row");
  for (let failures = 0; failures < 3; failures += 1) await fail("node-2");
  assert.deepEqual(states(), { "api/node-2": true });
  const before = calls();
  await assert.rejects(call("node-2"), CircuitOpen);
  assert.equal(calls(), before, "the call was not made");
  assert.equal(await call("node-3"), "answer", "others are called");
  assert.deepEqual(states(), { "api/node-2": true, "api/node-3": false });
  wait();
  await fail("node-2");
  assert.deepEqual(states()["api/node-2"], true);
  await assert.rejects(call("node-2"), CircuitOpen, "one failed attempt is enough to leave it alone again");
  wait();
  const response = call("node-2");
  assert.equal(states()["api/node-2"], true, "until the answer is there");
  assert.equal(await response, "answer");
  assert.equal(states()["api/node-2"], false);
});

test("does not count a rejection as a failure, because the node is reachable", async (t) => {
  const { call, states } = setUp(t);
  for (let count = 0; count < 10; count += 1) {
    await assert.rejects(call("node-2", new Error("no")), /^Error: no$/);
  }
  assert.deepEqual(states(), { "api/node-2": false });
});

test("drops the breakers of removed nodes", async (t) => {
  const { breakers, call, fail, states } = setUp(t);
  for (let failures = 0; failures < 3; failures += 1) await fail("node-2");
  await call("node-3");
  breakers.retain(new Set(["node-3"]));
  assert.deepEqual(states(), { "api/node-3": false });
  assert.equal(await call("node-2"), "answer", "a node of this name that comes later is a new one");
});

test("fault_tolerance.circuit_breaker_enabled toggles the breakers at runtime", async (t) => {
  const { settings, call, fail, states } = setUp(t);
  for (let failures = 0; failures < 3; failures += 1) await fail("node-2");
  const file = { system: "coordinator", node: { id: "node-1" }, fault_tolerance: { circuit_breaker_enabled: false } };
  settings.enabled = circuitBreakersEnabled(readNodeConfig(file).value ?? assert.fail());
  assert.deepEqual(states(), {});
  assert.equal(await call("node-2"), "answer");
  settings.enabled = true;
  assert.equal(await call("node-2"), "answer");
  assert.deepEqual(states(), { "api/node-2": false });
});
