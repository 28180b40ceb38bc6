import assert from "node:assert/strict";
import { test } from "node:test";
import { BreakerProber } from "./breaker-prober.ts";
import type { LiveBackend } from "./live-backend.ts";

test("probes even if the timer fires early and the clock then catches up", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  // One read when the timer is set, and one when it fires early.
  let reads = 0;
  const state = () => ((reads += 1) <= 2 ? "open" : "half-open");
  const backend = {
    probedByHealthCheck: true,
    probeAt: 100,
    get breaker() {
      return state();
    },
    beginProbe: () => state() === "half-open",
    endProbe: () => undefined,
  };
  const ask = t.mock.fn(() => Promise.resolve(true));
  new BreakerProber({ probe: ask, now: () => 99 }).schedule(backend as unknown as LiveBackend);
  t.mock.timers.tick(1);
  t.mock.timers.tick(1);
  assert.equal(ask.mock.callCount(), 1);
});
