import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Random } from "../../../test/support/random.ts";
import { PhiAccrual, type Heartbeat, PeerFailureDetector } from "./suspicions.ts";

/** Nodes a and b, with a member poll every 5 s and a check every second while the observer runs. */
function fixture() {
  const state = { time: 0, call: 0, alive: new Set(["a", "b"]), peers: ["a", "b"] };
  let signs: Heartbeat[] = [];
  const suspicions = new PeerFailureDetector({
    peers: () => state.peers,
    heartbeats: () => signs,
    elapsed: () => state.time,
  });
  const second = (): void => {
    state.time += 1_000;
    if (state.time >= state.call + 5_000) {
      state.call = state.time;
      signs = [...state.alive].map((nodeId) => [nodeId, `call ${state.time}`]);
    }
    suspicions.check();
  };
  const run = (seconds: number): void => {
    for (let count = 0; count < seconds; count += 1) second();
  };
  const suspected = (): string[] => suspicions.current().flatMap((one) => (one.suspected ? [one.nodeId] : []));
  return { state, suspicions, run, suspected };
}

test("suspects a dead node 11 s after its last heartbeat, and stops once it is back", () => {
  const { state, run, suspected } = fixture();
  run(120);
  state.alive.delete("b");
  run(10);
  assert.deepEqual(suspected(), []);
  run(1);
  assert.deepEqual(suspected(), ["b"]);
  state.alive.add("b");
  run(5);
  assert.deepEqual(suspected(), []);
});

test("suspects no peer after the observer itself paused for 10 s or an hour", () => {
  for (const pause of [10_000, 3_600_000]) {
    const { state, suspicions, run, suspected } = fixture();
    run(120);
    state.time += pause;
    suspicions.check();
    assert.deepEqual(suspected(), []);
    for (let count = 0; count < 20; count += 1) {
      run(1);
      assert.deepEqual(suspected(), [], `${count} s after the pause`);
    }
  }
});

test("an observer that stalls repeatedly suspects no responding peer", () => {
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: 30_000 }), { minLength: 20, maxLength: 80 }), (pauses) => {
      const { state, run, suspected } = fixture();
      run(30);
      for (const pause of pauses) {
        state.time += pause;
        run(1);
        assert.deepEqual(suspected(), []);
      }
    }),
  );
});

test("an observer's stall delays the detection of a dead node by at most its own duration", () => {
  const { state, run, suspected } = fixture();
  run(120);
  state.alive.delete("a");
  run(5);
  state.time += 10_000;
  run(7);
  assert.deepEqual(suspected(), ["a"]);
});

test("drops nodes that have left", () => {
  const { state, suspicions, run } = fixture();
  run(10);
  state.peers = ["a"];
  run(60);
  assert.deepEqual(
    suspicions.current().map(({ nodeId }) => nodeId),
    ["a"],
  );
});

test("keeps no state while disabled", () => {
  const { suspicions, run } = fixture();
  suspicions.update({ enabled: true });
  run(10);
  suspicions.close();
  assert.deepEqual(suspicions.current(), []);
});

const expectedMilliseconds = 5_000;

/**
 * Sends heartbeats at these intervals.
 * @returns the time of the last heartbeat
 */
function beats(detector: PhiAccrual, intervals: readonly number[]): number {
  let time = 0;
  for (const interval of intervals) detector.heartbeat((time += interval));
  return time;
}

/** Returns the milliseconds of silence until phi reaches 8. */
function suspectedAfter(detector: PhiAccrual, last: number): number {
  let silence = 0;
  while (detector.phi(last + silence) < 8) silence += 10;
  return silence;
}

test("phi grows monotonically during silence and drops on a heartbeat", () => {
  const intervals = fc.array(fc.integer({ min: 1, max: 60_000 }), { maxLength: 150 });
  const silences = fc.array(fc.integer({ min: 0, max: 1e7 }), { minLength: 2 });
  fc.assert(
    fc.property(intervals, silences, (seen, silent) => {
      const detector = new PhiAccrual({ expectedMilliseconds }, 0);
      const last = beats(detector, seen);
      const phis = silent.toSorted((left, right) => left - right).map((silence) => detector.phi(last + silence));
      assert.ok(phis.every((phi, index) => phi >= 0 && phi <= 300 && phi >= (phis[index - 1] ?? 0)));
      detector.heartbeat(last + 1e7);
      assert.ok(detector.phi(last + 1e7) < 0.5);
    }),
  );
});

test("suspects a regular node 10.3 s after its last heartbeat", () => {
  const detector = new PhiAccrual({ expectedMilliseconds }, 0);
  const silence = suspectedAfter(detector, beats(detector, Array<number>(50).fill(5_000)));
  assert.ok(Math.abs(silence - 10_300) < 100, `${silence} ms`);
});

test("suspects a node that never sent a heartbeat after 18 s", () => {
  const silence = suspectedAfter(new PhiAccrual({ expectedMilliseconds }, 0), 0);
  assert.ok(silence > 17_000 && silence < 19_000, `${silence} ms`);
});

test("a temporarily higher heartbeat rate does not shorten the timeout", () => {
  const detector = new PhiAccrual({ expectedMilliseconds }, 0);
  assert.ok(suspectedAfter(detector, beats(detector, Array<number>(100).fill(300))) > 10_000);
});

test("adapts to a node's slow heartbeat interval", () => {
  fc.assert(
    fc.property(fc.integer({ min: 5_000, max: 120_000 }), fc.integer(), (slow, seed) => {
      const random = new Random(seed);
      const detector = new PhiAccrual({ expectedMilliseconds }, 0);
      const intervals = Array.from({ length: 100 }, () => slow * (0.5 + random.number()));
      assert.ok(detector.phi(beats(detector, intervals) + 1.5 * slow) < 8);
    }),
  );
});
