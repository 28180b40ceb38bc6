import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { BatchLinger } from "./batch-linger.ts";

function start(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const onTimeout = t.mock.fn();
  return { linger: new BatchLinger(onTimeout, () => Date.now()), timeouts: () => onTimeout.mock.callCount() };
}

test("never lingers with few clients", (t) => {
  const { linger } = start(t);
  assert.equal(linger.shouldSend(1), true);
  linger.recordResponse(7, 100);
  assert.equal(linger.shouldSend(1), true);
  linger.recordSend();
  assert.equal(linger.shouldSend(1), true);
});

test("with many clients, sends when all have returned or shortly after the response", (t) => {
  const { linger, timeouts } = start(t);
  linger.recordResponse(20, 100);
  assert.deepEqual([linger.shouldSend(19), linger.shouldSend(20)], [false, true]);
  t.mock.timers.tick(9);
  assert.deepEqual([linger.shouldSend(19), timeouts()], [false, 0]);
  t.mock.timers.tick(1);
  assert.deepEqual([linger.shouldSend(1), timeouts()], [true, 1]);
});

test("lingers less if calls are fast", (t) => {
  const { linger } = start(t);
  linger.recordResponse(20, 1);
  t.mock.timers.tick(2);
  assert.equal(linger.shouldSend(1), true);
});

test("a slow call does not block later ones", (t) => {
  const { linger, timeouts } = start(t);
  linger.recordResponse(20, 100);
  linger.recordSend();
  t.mock.timers.tick(19);
  assert.equal(linger.shouldSend(5), false);
  t.mock.timers.tick(1);
  assert.deepEqual([linger.shouldSend(5), timeouts()], [true, 1]);
});
