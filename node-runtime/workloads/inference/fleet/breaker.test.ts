import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { CircuitBreaker } from "./breaker.ts";

const settings = { enabled: true, failures: 3, openFor: 1_000, slowStart: 0, silence: 30_000 };

describe("a circuit breaker", () => {
  it("opens immediately if the backend is unreachable, and allows one probe after the open period", () => {
    const breaker = new CircuitBreaker();
    assert.equal(breaker.trip(0, false, settings), true);
    assert.equal(breaker.state(999), "open");
    assert.equal(breaker.beginProbe(999), false);
    assert.equal(breaker.state(1_000), "half-open");
    assert.equal(breaker.beginProbe(1_000), true);
    assert.equal(breaker.beginProbe(1_000), false);
    assert.equal(breaker.succeed(false), false, "an earlier response does not count");
    assert.equal(breaker.succeed(true), true);
    assert.equal(breaker.state(1_000), "closed");
  });

  it("allows another probe after an inconclusive one, and an early probe on request", () => {
    const breaker = new CircuitBreaker();
    breaker.trip(0, false, settings);
    breaker.allowProbeNow(10);
    assert.equal(breaker.beginProbe(10), true);
    breaker.cancelProbe();
    assert.equal(breaker.beginProbe(11), true);
  });

  it("never opens if it is disabled", () => {
    const breaker = new CircuitBreaker();
    const off = { ...settings, enabled: false };
    breaker.trip(11, false, off);
    assert.equal(breaker.state(11), "closed");
  });

  it("matches a reference model for any sequence of events", () => {
    const event = fc.constantFrom("succeed", "trip", "probe", "probe-good", "probe-bad", "cancel", "wait");
    fc.assert(
      fc.property(fc.array(event, { maxLength: 60 }), (events) => {
        const breaker = new CircuitBreaker();
        let now = 0;
        let model: { open: boolean; until: number; probing: boolean } = closed();
        for (const name of events) {
          const halfOpen = model.open && now >= model.until;
          const opened = { open: true, until: now + settings.openFor, probing: false };
          if (name === "wait") now += 400;
          if (name === "succeed") breaker.succeed(false);
          if (name === "trip") {
            breaker.trip(now, false, settings);
            if (!model.open || (halfOpen && !model.probing)) model = opened;
          }
          if (name === "probe") {
            assert.equal(breaker.beginProbe(now), halfOpen && !model.probing);
            model.probing ||= halfOpen;
          }
          if (model.probing && name === "probe-good") {
            assert.equal(breaker.succeed(true), true);
            model = closed();
          }
          if (model.probing && name === "probe-bad") {
            breaker.trip(now, true, settings);
            model = opened;
          }
          if (model.probing && name === "cancel") {
            breaker.cancelProbe();
            model.probing = false;
          }
          const state = !model.open ? "closed" : now >= model.until ? "half-open" : "open";
          assert.equal(breaker.state(now), state);
          assert.equal(breaker.canProbe(now), state === "half-open" && !model.probing);
        }
      }),
      { numRuns: 500 },
    );
  });
});

function closed() {
  return { open: false, until: 0, probing: false };
}
