import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import {
  computeFaultTolerance,
  evaluateMembershipChange,
  quorumSize,
  quorumCheck,
  computeQuorum,
  type Voter,
  votersAfter,
} from "./quorum.ts";
import { type MemberReport, type MemberStatusPoll, toVoters } from "./member-status-poll.ts";

const voters = (...healthy: boolean[]): Voter[] =>
  healthy.map((is, index) => ({ id: `node-${index + 1}`, healthy: is }));
const anyVoters = fc.array(fc.boolean(), { minLength: 1, maxLength: 9 }).map((healthy) => voters(...healthy));
const anyChange = fc
  .tuple(fc.constantFrom("remove" as const, "promote" as const), fc.nat(8))
  .map(([kind, at]) => ({ kind, at }));

/** Builds a case's change: removes an existing voter or promotes a new one. */
const toChange = (given: readonly Voter[], { kind, at }: { kind: "remove" | "promote"; at: number }) =>
  ({ kind, id: kind === "promote" ? "node-new" : `node-${(at % given.length) + 1}` }) as const;

test("any two majorities share a voter, and no smaller size guarantees that", () => {
  for (let count = 1; count <= 9; count += 1) {
    assert.ok(2 * quorumSize(count) > count);
    assert.ok(2 * (quorumSize(count) - 1) <= count);
    assert.equal(computeFaultTolerance(count), Math.floor((count - 1) / 2));
  }
});

test("allows a change if and only if it leaves a healthy majority", () => {
  fc.assert(
    fc.property(anyVoters, anyChange, (given, choice) => {
      const change = toChange(given, choice);
      const verdict = evaluateMembershipChange(given, change);
      const after = votersAfter(given, change);
      const decides = (list: readonly Voter[]) => 2 * list.filter(({ healthy }) => healthy).length > list.length;
      assert.equal(verdict.allowed, after.length > 0 && decides(given) && decides(after));
    }),
  );
});

test("an additional healthy voter never turns an allowed change into a rejected one, unless it is the one removed", () => {
  fc.assert(
    fc.property(anyVoters, anyChange, fc.nat(8), (given, choice, recovered) => {
      const change = toChange(given, choice);
      const id = `node-${(recovered % given.length) + 1}`;
      const better = given.map((voter) => (voter.id === id ? { ...voter, healthy: true } : voter));
      if (evaluateMembershipChange(given, change).allowed) assert.ok(evaluateMembershipChange(better, change).allowed);
    }),
  );
});

test("force allows every change that names a voter, except removing the last member", () => {
  fc.assert(
    fc.property(anyVoters, anyChange, (given, choice) => {
      const change = toChange(given, choice);
      const verdict = evaluateMembershipChange(given, change, true);
      assert.equal(verdict.allowed, given.length > 1 || change.kind === "promote");
    }),
  );
});

test("an unhealthy voter can be removed whenever there is a quorum", () => {
  fc.assert(
    fc.property(anyVoters, (given) => {
      const unhealthy = given.find(({ healthy }) => !healthy);
      if (unhealthy === undefined || !computeQuorum(given).ok) return;
      assert.ok(evaluateMembershipChange(given, { kind: "remove", id: unhealthy.id }).allowed);
    }),
  );
});

test("explains rejections and warnings", () => {
  const getReason = (given: Voter[], id: string) => {
    const verdict = evaluateMembershipChange(given, { kind: "remove", id });
    return verdict.allowed ? verdict.warnings.join(" ") : verdict.reason;
  };
  assert.equal(getReason(voters(true), "node-1"), "last-member");
  assert.equal(getReason(voters(true, true, true), "node-9"), "unknown-member");
  assert.equal(getReason(voters(true, true, false), "node-1"), "quorum-would-be-lost");
  assert.equal(getReason(voters(true, false, false), "node-2"), "no-quorum");
  assert.match(getReason(voters(true, true, true), "node-1"), /2 voters tolerate no failure/);
  assert.match(getReason(voters(true, true, false), "node-3"), /2 voters tolerate no failure/);
  assert.match(getReason(voters(true, true, true, true, true), "node-1"), /4 voters tolerate no more failures than 3/);
  assert.equal(getReason(voters(true, true, true, true), "node-1"), "");
  assert.match(getReason(voters(true, true), "node-1"), /only one copy/);
});

function createPoll(...healthy: boolean[]): MemberStatusPoll {
  const reports = healthy.map((is, index): MemberReport => ({
    member: {
      id: String(index + 1),
      nodeId: `node-${index + 1}`,
      started: true,
      learner: false,
      peerUrls: [],
      clientUrls: [],
    },
    reachable: is,
    healthy: is,
    leaderId: is ? "1" : null,
    term: 2,
    raftIndex: 1,
    appliedIndex: 1,
    revision: 1,
    sizeBytes: 1,
    version: "3.6.5",
    errors: [],
    roundTripMilliseconds: 1,
    error: null,
  }));
  return { at: new Date(0), clusterId: "1", reports, leaderId: "1", term: 2, quorum: computeQuorum(toVoters(reports)) };
}

test("healthy with all voters, degraded with one missing, unhealthy without a leader", () => {
  const led = { leader: "node-1", term: 2 };
  assert.equal(quorumCheck(led, createPoll(true, true, true)).status, "healthy");
  assert.equal(quorumCheck(led, undefined).status, "healthy");
  const degraded = quorumCheck(led, createPoll(true, false, true));
  assert.equal(degraded.status, "degraded");
  assert.match(degraded.reason ?? "", /node-2 is unreachable .*; further failures tolerated: 0/);
  const call = createPoll(true, false, true);
  const reports = call.reports.map((report, index) =>
    index === 1 ? { ...report, errors: ["memberID:2 alarm:CORRUPT "] } : report,
  );
  assert.match(
    quorumCheck(led, { ...call, reports }).reason ?? "",
    /^node-2 has data that differs from the other members/,
  );
  assert.equal(quorumCheck({ leader: null, term: 2 }, createPoll(true, true, true)).status, "unhealthy");
});
