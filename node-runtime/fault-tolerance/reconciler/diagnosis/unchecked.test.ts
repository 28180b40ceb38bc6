import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterFacts, unresponsive } from "../testing/facts.ts";
import { listUnchecked } from "./unchecked.ts";
import { findSides, listUnknownSides } from "./split-brain.ts";

test("lists a rejected status request and a failed comparison", () => {
  assert.deepEqual(listUnchecked(clusterFacts(3)), []);
  assert.deepEqual(listUnchecked(clusterFacts(1, {}, { integrity: null })), []);
  const facts = clusterFacts(
    3,
    { "node-2": { contact: { state: "rejecting", detail: "status 403" } } },
    { integrity: null },
  );
  assert.deepEqual(listUnchecked(facts), [
    "node-2 rejected the status request: status 403",
    "the members' data was not compared: GET /api/v1/cluster/integrity failed",
  ]);
});

test("a member that does not report its cluster is on an unknown side, not on the minority side", () => {
  const facts = clusterFacts(5, {
    "node-3": { clusterId: null },
    "node-4": unresponsive("unreachable"),
    "node-5": unresponsive("down"),
  });
  assert.equal(findSides(facts), undefined);
  assert.deepEqual(listUnknownSides(facts), ["node-3", "node-4"]);
});
