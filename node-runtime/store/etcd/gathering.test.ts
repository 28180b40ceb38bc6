import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Gathering } from "./gathering.ts";

function start(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const goOn = t.mock.fn();
  return { gathering: new Gathering(goOn, () => Date.now()), told: () => goOn.mock.callCount() };
}

test("never lingers with few clients", (t) => {
  const { gathering } = start(t);
  assert.equal(gathering.isComplete(1), true);
  gathering.answered(7, 100);
  assert.equal(gathering.isComplete(1), true);
  gathering.sent();
  assert.equal(gathering.isComplete(1), true);
});

test("with many clients, sends when all have returned or shortly after the response", (t) => {
  const { gathering, told } = start(t);
  gathering.answered(20, 100);
  assert.deepEqual([gathering.isComplete(19), gathering.isComplete(20)], [false, true]);
  t.mock.timers.tick(9);
  assert.deepEqual([gathering.isComplete(19), told()], [false, 0]);
  t.mock.timers.tick(1);
  assert.deepEqual([gathering.isComplete(1), told()], [true, 1]);
});

test("lingers less if calls are fast", (t) => {
  const { gathering } = start(t);
  gathering.answered(20, 1);
  t.mock.timers.tick(2);
  assert.equal(gathering.isComplete(1), true);
});

test("a slow call does not block later ones", (t) => {
  const { gathering, told } = start(t);
  gathering.answered(20, 100);
  gathering.sent();
  t.mock.timers.tick(19);
  assert.equal(gathering.isComplete(5), false);
  t.mock.timers.tick(1);
  assert.deepEqual([gathering.isComplete(5), told()], [true, 1]);
});
