import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberStatusPoll } from "../cluster/membership/member-status-poll.ts";
import { countCopies, wantedCopies } from "./monitors.ts";

function poll(...voters: readonly boolean[]): Pick<MemberStatusPoll, "reports"> {
  const reports = voters.map((healthy) => ({ member: { learner: false }, healthy }));
  return { reports: [...reports, { member: { learner: true }, healthy: true }] } as unknown as MemberStatusPoll;
}

const settings = { replicationFactor: 3, defaultFactor: 2, maxFactor: 5 };

test("clamps the replication factor between the default and the maximum", () => {
  assert.equal(wantedCopies(settings), 3);
  assert.equal(wantedCopies({ ...settings, defaultFactor: 4 }), 4);
  assert.equal(wantedCopies({ ...settings, maxFactor: 2 }), 2);
});

test("counts healthy voters but not learners, and explains how to fix a shortfall", () => {
  const find = (...voters: readonly boolean[]) => countCopies(poll(...voters), settings)[0];
  assert.deepEqual(find(true, true, true), { component: "state", copies: 3, wanted: 3, detail: "enough" });
  assert.equal(
    find(true, true, false)?.detail,
    "2 of 3 desired copies of the state are available: recover the 1 unhealthy voters",
  );
  assert.equal(
    countCopies(poll(true), settings)[0]?.detail,
    "1 of 3 desired copies of the state are available: add 2 members, or set fault_tolerance.replication_factor and redundancy.default_factor to 1",
  );
});

test("a single node has one copy", () => {
  const [state] = countCopies(undefined, settings);
  assert.deepEqual([state?.copies, state?.wanted], [1, 3]);
});
