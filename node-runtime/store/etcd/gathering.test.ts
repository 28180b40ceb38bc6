import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Gathering } from "./gathering.ts";

function start(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const goOn = t.mock.fn();
  return { gathering: new Gathering(goOn, () => Date.now()), told: () => goOn.mock.callCount() };
}

test("few clients never wait", (t) => {
  const { gathering } = start(t);
  assert.equal(gathering.isComplete(1), true);
  gathering.answered(7, 100);
  assert.equal(gathering.isComplete(1), true);
  gathering.sent();
  assert.equal(gathering.isComplete(1), true);
});

test("many go when all are back, or a moment after the answer", (t) => {
  const { gathering, told } = start(t);
  gathering.answered(20, 100);
  assert.deepEqual([gathering.isComplete(19), gathering.isComplete(20)], [false, true]);
  t.mock.timers.tick(9);
  assert.deepEqual([gathering.isComplete(19), told()], [false, 0]);
  t.mock.timers.tick(1);
  assert.deepEqual([gathering.isComplete(1), told()], [true, 1]);
});

test("where calls are quick, so is the wait", (t) => {
  const { gathering } = start(t);
  gathering.answered(20, 1);
  t.mock.timers.tick(2);
  assert.equal(gathering.isComplete(1), true);
});

test("a slow call doesn't hold up those behind it", (t) => {
  const { gathering, told } = start(t);
  gathering.answered(20, 100);
  gathering.sent();
  t.mock.timers.tick(19);
  assert.equal(gathering.isComplete(5), false);
  t.mock.timers.tick(1);
  assert.deepEqual([gathering.isComplete(5), told()], [true, 1]);
});
