import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { evaluateHashes, type MemberHash } from "./integrity.ts";

const member = (name: string, hash: number | null, compactRevision = 1): MemberHash => ({
  name,
  memberId: name,
  hash,
  compactRevision: hash === null ? null : compactRevision,
  missing: hash === null ? "unreachable" : null,
  error: null,
});

test("identifies the member that differs from the majority", () => {
  const verdict = evaluateHashes([member("a", 7), member("b", 9), member("c", 7)]);
  assert.equal(verdict.status, "divergent");
  assert.deepEqual(verdict.differing, ["b"]);
  assert.deepEqual(verdict.states, ["equal", "different", "equal"]);
});

test("reports an unreachable member as unreachable, not as equal", () => {
  const verdict = evaluateHashes([member("a", 7), member("b", null), member("c", 7)]);
  assert.deepEqual(verdict.states, ["equal", "unreachable", "equal"]);
  assert.equal(verdict.status, "consistent");
  assert.equal(verdict.reason, "not compared: b");
  assert.equal(evaluateHashes([member("a", 7), member("b", null), member("c", null)]).status, "unknown");
});

test("treats no member as correct if no majority agrees", () => {
  const verdict = evaluateHashes([member("a", 7), member("b", 9), member("c", null)]);
  assert.equal(verdict.status, "divergent");
  assert.deepEqual(verdict.differing, ["a", "b"]);
});

test("requires a majority of all voters, not of those that respond, to single out a member", () => {
  const gone = [member("d", null), member("e", null)];
  const verdict = evaluateHashes([member("a", 7), member("b", 7), member("c", 9), ...gone]);
  assert.deepEqual([verdict.status, verdict.differing], ["divergent", ["a", "b", "c"]]);
});

test("reports a member with a CORRUPT alarm as different, unless it agrees with the majority and another member does not", () => {
  const alarmed = { ...member("a", 7), hasCorruptAlarm: true };
  assert.deepEqual(evaluateHashes([alarmed, member("b", 7), member("c", 7)]).differing, ["a"]);
  assert.deepEqual(evaluateHashes([alarmed, member("b", 7), member("c", 9)]).differing, ["c"]);
});

test("hashes over different history are not compared", () => {
  const verdict = evaluateHashes([member("a", 7, 5), member("b", 9, 4), member("c", 7, 5)]);
  assert.equal(verdict.status, "consistent");
  assert.deepEqual(verdict.states, ["equal", "incomparable", "equal"]);
});

test("a single member is always consistent", () => {
  assert.equal(evaluateHashes([member("a", 7)]).status, "consistent");
});

test("the verdict doesn't depend on the order of the members", () => {
  const anyMembers = fc
    .array(fc.option(fc.integer({ min: 1, max: 3 })), { minLength: 1, maxLength: 7 })
    .map((hashes) => hashes.map((hash, index) => member(`node-${index}`, hash)));
  fc.assert(
    fc.property(anyMembers, (members) => {
      const forward = evaluateHashes(members);
      const backward = evaluateHashes([...members].reverse());
      assert.equal(forward.status, backward.status);
      assert.deepEqual(forward.differing, [...backward.differing].reverse());
    }),
  );
});
