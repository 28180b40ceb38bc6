import assert from "node:assert/strict";
import { test } from "node:test";
import { Probes } from "./ask.ts";
import type { LiveBackend } from "./live-backend.ts";

test("probes even if the timer fires early and the clock then catches up", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  // One read when the timer is set, and one when it fires early.
  let looks = 0;
  const state = () => ((looks += 1) <= 2 ? "open" : "half-open");
  const backend = {
    askedForProbes: true,
    probeAt: 100,
    get breaker() {
      return state();
    },
    beginProbe: () => state() === "half-open",
    endProbe: () => undefined,
  };
  const ask = t.mock.fn(() => Promise.resolve(true));
  new Probes({ ask, now: () => 99 }).follow(backend as unknown as LiveBackend);
  t.mock.timers.tick(1);
  t.mock.timers.tick(1);
  assert.equal(ask.mock.callCount(), 1);
});
