import assert from "node:assert/strict";
import { test } from "node:test";
import { Trust } from "./trust.ts";

const member = { nodeId: "node-1", peerId: "peer-1", addresses: [] };

test("requires a proof without a membership, and admits only allowed peers without a token", () => {
  const trust = new Trust({ allowed: ["peer-9"], members: undefined, hasToken: true });
  assert.deepEqual([trust.admits("peer-1"), trust.trusts("peer-1"), trust.trusts("peer-9")], [true, false, true]);
  trust.markProven("peer-1", "node-1");
  assert.ok(trust.trusts("peer-1"));
  assert.deepEqual(trust.getPeerIds("node-1"), ["peer-1"]);
  trust.forget("peer-1");
  assert.ok(!trust.trusts("peer-1"));
  const closed = new Trust({ allowed: ["peer-9"], members: undefined, hasToken: false });
  assert.deepEqual([closed.admits("peer-1"), closed.admits("peer-9")], [false, true]);
});

test("a membership overrides proofs, and an empty one is ignored", () => {
  const trust = new Trust({ allowed: [], members: undefined, hasToken: true });
  trust.markProven("peer-2", "node-1");
  trust.setMembers([]);
  assert.ok(trust.trusts("peer-2"));
  trust.setMembers([member]);
  assert.deepEqual([trust.trusts("peer-1"), trust.trusts("peer-2"), trust.admits("peer-2")], [true, false, false]);
  assert.deepEqual(trust.getPeerIds("node-1"), ["peer-1"]);
});

test("whenTrusted resolves on trust and rejects on disconnect", async () => {
  const trust = new Trust({ allowed: [], members: undefined, hasToken: true });
  const first = trust.whenTrusted("peer-1");
  const second = trust.whenTrusted("peer-2");
  trust.forget("peer-2");
  await assert.rejects(second, /the connection was closed/);
  trust.setMembers([member]);
  await first;
});
