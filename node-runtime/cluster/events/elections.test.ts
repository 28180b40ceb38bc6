import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import {
  determineElectionCause,
  initialLeaderState,
  observeLeader,
  type LeadershipIntent,
  type ObservedElection,
} from "./elections.ts";

/** Feeds the views to the observer and returns the elections. */
function observeAll(views: ({ leaderId: string | null; term: number } | undefined)[]): ObservedElection[] {
  let seen = initialLeaderState;
  const elections: ObservedElection[] = [];
  for (const [index, view] of views.entries()) {
    const step = observeLeader(seen, view, index * 100);
    seen = step.seen;
    if (step.election !== undefined) elections.push(step.election);
  }
  return elections;
}

test("reports an election once, with the previous leader and the leaderless time", () => {
  const elections = observeAll([
    { leaderId: "1", term: 2 },
    { leaderId: "1", term: 2 },
    { leaderId: null, term: 2 },
    undefined,
    { leaderId: null, term: 3 },
    { leaderId: "2", term: 3 },
    { leaderId: "2", term: 3 },
  ]);
  assert.deepEqual(
    elections.map(({ term, leaderId, previousId, tookMilliseconds, first }) => [
      term,
      leaderId,
      previousId,
      tookMilliseconds,
      first,
    ]),
    [
      [2, "1", null, null, true],
      [3, "2", "1", 300, false],
    ],
  );
});

test("waits for the term of a leader that is reported early, and counts the wait as leaderless time", () => {
  const elections = observeAll([
    { leaderId: "1", term: 2 },
    { leaderId: null, term: 2 },
    { leaderId: "2", term: 2 },
    { leaderId: "2", term: 3 },
  ]);
  assert.deepEqual(
    elections.map(({ term, leaderId, previousId, tookMilliseconds }) => [term, leaderId, previousId, tookMilliseconds]),
    [
      [2, "1", null, null],
      [3, "2", "1", 200],
    ],
  );
});

test("reports no election if a partitioned member returns to the same leader", () => {
  const views = [
    { leaderId: "1", term: 2 },
    { leaderId: null, term: 2 },
    { leaderId: "1", term: 2 },
  ];
  assert.equal(observeAll(views).length, 1);
});

test("the terms of observed elections only increase, for any sequence of views", () => {
  const view = fc.option(
    fc.record({ leaderId: fc.option(fc.constantFrom("1", "2", "3")), term: fc.integer({ min: 1, max: 9 }) }),
    { nil: undefined },
  );
  fc.assert(
    fc.property(fc.array(view), (views) => {
      const terms = observeAll(views).map(({ term }) => term);
      assert.deepEqual(
        terms,
        [...new Set(terms)].sort((left, right) => left - right),
      );
    }),
  );
});

test("takes the cause from the intent, and otherwise infers it", () => {
  const election = { term: 5, leaderId: "2", previousId: "1", at: 100_000, tookMilliseconds: null, first: false };
  const intent: LeadershipIntent = { kind: "transfer", requestedBy: "node-3", term: 4, at: 99_000 };
  assert.equal(determineElectionCause(election, intent, true), "transfer");
  assert.equal(determineElectionCause(election, { ...intent, kind: "leader-stopped" }, false), "leader-stopped");
  assert.equal(
    determineElectionCause(election, { ...intent, term: 5 }, true),
    "leader-lost",
    "asked for after the election",
  );
  assert.equal(determineElectionCause(election, { ...intent, at: 0 }, true), "leader-lost", "asked for long before");
  assert.equal(determineElectionCause(election, undefined, true), "leader-lost");
  assert.equal(determineElectionCause({ ...election, previousId: "2" }, undefined, true), "unknown");
  assert.equal(determineElectionCause({ ...election, previousId: null, first: true }, undefined, true), "start");
  assert.equal(determineElectionCause({ ...election, previousId: null, first: true }, undefined, false), "unknown");
});
