import assert from "node:assert/strict";
import { test } from "node:test";
import type { Dispatcher } from "undici";
import { PlainAttempt } from "./attempt.ts";

test("cancelling drains a paused response before closing it, and closes any other immediately", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const unexpected = () => assert.fail("the listener was called");
  for (const paused of [false, true]) {
    const calls: string[] = [];
    const controller = {
      paused,
      resume: () => calls.push("resume"),
      abort: () => calls.push("abort"),
    } as unknown as Dispatcher.DispatchController;
    const attempt = new PlainAttempt({
      onHead: unexpected,
      onData: unexpected,
      onEnd: unexpected,
      onFailed: unexpected,
    });
    attempt.onRequestStart(controller);
    attempt.cancel();
    attempt.onResponseData(controller, Buffer.from("more"));
    assert.deepEqual(calls, [paused ? "resume" : "abort"]);
    t.mock.timers.tick(500);
    assert.equal(calls.at(-1), "abort");
  }
});
