import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { BalancedNode } from "./config.ts";
import {
  computeRouting,
  type NodeState,
  type CheckResult,
  applyCheck,
  applySlowCheck,
  initialNodeState,
} from "./routing.ts";

const nodes: BalancedNode[] = ["a", "b", "c"].map((id) => ({
  id,
  host: id,
  port: 8080,
  secure: false,
  role: "member",
  weight: 1,
}));

type View = { leader: string | null | undefined; term: number } | undefined;

function toStates(views: readonly View[]): Map<string, NodeState> {
  const thresholds = { failureThreshold: 1, recoveryThreshold: 1 };
  return new Map(
    nodes.map(({ id }, index) => {
      const view = views[index];
      const observation =
        view === undefined
          ? ({ outcome: "not-ready", address: "10.0.0.1", reason: "" } as const)
          : ({ outcome: "ready", address: `10.0.0.${index}`, ...view } as const);
      return [id, applyCheck(initialNodeState, observation, thresholds)];
    }),
  );
}

const findLeader = (...views: View[]) => computeRouting(nodes, toStates(views)).leader;

test("takes the leader from the highest term", () => {
  assert.equal(findLeader({ leader: "a", term: 1 }, { leader: "b", term: 2 }, { leader: "a", term: 1 }), "b");
  assert.equal(findLeader({ leader: "a", term: 1 }, { leader: null, term: 2 }, { leader: "a", term: 1 }), null);
  assert.equal(findLeader({ leader: null, term: 2 }, { leader: "b", term: 2 }, undefined), "b");
});

test("has no leader if the reported leader is not ready or unknown", () => {
  assert.equal(findLeader(undefined, { leader: "a", term: 1 }, { leader: "a", term: 1 }), null);
  assert.equal(findLeader({ leader: "z", term: 1 }, { leader: "z", term: 1 }, undefined), null);
  assert.equal(findLeader({ leader: undefined, term: 0 }, undefined, undefined), null);
  assert.equal(findLeader(undefined, undefined, undefined), null);
});

test("a ready node has the address at which it responded", () => {
  const { ready } = computeRouting(nodes, toStates([undefined, { leader: "a", term: 1 }, { leader: null, term: 0 }]));
  assert.deepEqual(
    ready.map(({ id, address }) => [id, address]),
    [
      ["b", "10.0.0.1"],
      ["c", "10.0.0.2"],
    ],
  );
});

test("the chosen leader is ready, and no ready node reports a later term", () => {
  const view = fc.option(
    fc.record({ leader: fc.constantFrom("a", "b", "c", null, undefined), term: fc.integer({ min: 0, max: 4 }) }),
    { nil: undefined },
  );
  fc.assert(
    fc.property(fc.tuple(view, view, view), (views) => {
      const { ready, leader } = computeRouting(nodes, toStates(views));
      if (leader === null) return;
      assert.ok(ready.some(({ id }) => id === leader));
      const terms = views.flatMap((result) => (result?.leader === leader ? [result.term] : []));
      const later = views.some((result) => result?.leader !== undefined && result.term > Math.max(...terms));
      assert.equal(later, false);
    }),
  );
});

const thresholds = { failureThreshold: 3, recoveryThreshold: 2 };
const ready: CheckResult = { outcome: "ready", address: "10.0.0.1", leader: "node-1", term: 1 };
const notReady: CheckResult = { outcome: "not-ready", address: "10.0.0.1", reason: "draining" };
const timedOut: CheckResult = { outcome: "failed", refused: false, timedOut: true, reason: "no answer" };
const refused: CheckResult = { outcome: "failed", refused: true, reason: "nobody listens" };

function after(...results: CheckResult[]): NodeState {
  return results.reduce((state, result) => applyCheck(state, result, thresholds), initialNodeState);
}

test("marks a node up if its first check succeeds", () => {
  assert.equal(after(ready).up, true);
  assert.deepEqual(after(ready).response, ready);
});

test("tolerates several timeouts, but no not-ready response or refused connection", () => {
  assert.equal(after(ready, timedOut, timedOut).up, true);
  assert.equal(after(ready, timedOut, timedOut, timedOut).up, false);
  assert.equal(after(ready, timedOut, timedOut, ready, timedOut, timedOut).up, true, "in a row");
  assert.equal(after(ready, notReady).up, false);
  assert.equal(after(ready, refused).up, false);
  assert.equal(after(ready, refused).reason, "nobody listens");
});

test("a node that was down needs several consecutive successes", () => {
  assert.equal(after(ready, refused, ready).up, false);
  assert.equal(after(ready, refused, ready, ready).up, true);
  assert.equal(after(ready, refused, ready, timedOut, ready).up, false);
  assert.equal(after(notReady, ready).up, false);
});

test("a node is up only if it has a ready result, and the thresholds apply", () => {
  const results = fc.array(fc.constantFrom(ready, notReady, timedOut, refused), { maxLength: 40 });
  const bounds = fc.record({
    failureThreshold: fc.integer({ min: 1, max: 5 }),
    recoveryThreshold: fc.integer({ min: 1, max: 5 }),
  });
  fc.assert(
    fc.property(results, bounds, (all, limits) => {
      let state = initialNodeState;
      for (const [index, result] of all.entries()) {
        state = applyCheck(state, result, limits);
        if (state.up) assert.equal(state.response?.outcome, "ready");
        const seen = all.slice(0, index + 1);
        const run = (outcome: string) => seen.length - 1 - seen.findLastIndex((other) => other.outcome !== outcome);
        if (run("ready") >= limits.recoveryThreshold) assert.equal(state.up, true);
        if (run("failed") >= limits.failureThreshold) assert.equal(state.up, false);
        if (result.outcome === "not-ready") assert.equal(state.up, false);
      }
    }),
  );
});

test("routes to the best nodes that there are", () => {
  const up = () => after(ready);
  const slow = () => after(ready, timedOut, timedOut, timedOut);
  const unresponsive = () => applySlowCheck(slow(), timedOut);
  const slowSinceStart = () => applySlowCheck(after(timedOut), ready);
  const withoutQuorum = () => after(notReady);
  const gone = () => after(ready, refused, timedOut);
  const route = (...states: (() => NodeState)[]) => {
    const routing = computeRouting(nodes, new Map(states.map((state, at) => ["abc".charAt(at), state()])));
    return routing.ready.map(({ id }) => id).join("") + (routing.isLastResort === true ? "!" : "");
  };
  assert.equal(route(up, up, slow), "ab");
  assert.equal(route(up, slow, slow), "abc");
  assert.equal(route(up, unresponsive, unresponsive), "a");
  assert.equal(route(slow, slowSinceStart, withoutQuorum), "ab");
  assert.equal(route(unresponsive, gone, withoutQuorum), "c!");
  assert.equal(route(unresponsive, unresponsive, gone), "ab!");
  assert.equal(route(gone, gone, gone), "!");
});
