import assert from "node:assert/strict";
import { test } from "node:test";
import { computeRpo } from "./drill.ts";

const recovered = { startedAt: 100_000, stateAt: new Date(40_000), coveredUntil: null, isLatest: true };

test("RPO is the age of the newest restored change if the cluster reports no coverage", () => {
  assert.equal(computeRpo(recovered), 60_000);
  assert.equal(computeRpo({ ...recovered, stateAt: new Date(120_000) }), 0);
});

test("RPO is measured from the coverage time if an idle cluster has backed up all changes", () => {
  assert.equal(computeRpo({ ...recovered, coveredUntil: new Date(95_000) }), 5_000);
  assert.equal(computeRpo({ ...recovered, coveredUntil: new Date(20_000) }), 60_000);
  assert.equal(computeRpo({ ...recovered, coveredUntil: new Date(95_000), isLatest: false }), 60_000);
});
