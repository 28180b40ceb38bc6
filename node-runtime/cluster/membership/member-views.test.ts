import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { findRedundancy, type ReportingNode } from "../presence/node-table.ts";
import type { PresenceRecord } from "../presence/records.ts";
import { isLastResort } from "./member-views.ts";

test("a member that is missing copies stays in service only as the single one that does", () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom(0, 5, null), { minLength: 1, maxLength: 7 }), (backlogs) => {
      const nodes = backlogs.map(
        (missingCopies, index) =>
          ({ nodeId: `n${index}`, member: {}, status: "ready", redundancy: { missingCopies } }) as ReportingNode,
      );
      const kept = nodes.filter(({ nodeId }, index) => backlogs[index] !== 0 && isLastResort(nodeId, nodes));
      assert.equal(kept.length, backlogs.includes(0) ? 0 : 1);
    }),
  );
});

test("only the report of a member's current incarnation counts", () => {
  const record = (node_id: string, member_id: string) =>
    ({ node_id, member_id, redundancy: { missing_copies: 0, accepts_writes: true } }) as PresenceRecord;
  const missing = (presence: PresenceRecord | null) =>
    findRedundancy({ nodeId: "n2", member: { id: "22" }, presence } as ReportingNode, record("n1", "11")).redundancy
      ?.missingCopies;
  assert.deepEqual([missing(record("n2", "22")), missing(record("n2", "21")), missing(null)], [0, null, null]);
});
