import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeploymentRecord, Permit } from "@quorumkit/schema/internal/identity.ts";
import { decideIdentity, type IdentityRequest } from "./decide.ts";
import type { MemberFacts } from "./members.ts";

const state = { identity: "data-old", owner: "owner-01" };
const newOwner = "owner-aaaaaaaaaaaa";
const newIdentity = "data-bbbbbbbbbbbb";

function record(changes: { owner?: string; identity?: string; permit?: Permit } = {}): DeploymentRecord {
  const { owner: id = state.owner, identity = state.identity, permit } = changes;
  return {
    identity,
    permit,
    owner: { id, urn: "urn:pulumi:prod::shop::type::name", user: "ops@laptop", since: "then" },
  };
}

/** Each is `none`, `unknown`, `some` for unmarked data, or an identity. */
function members(...disks: string[]): MemberFacts[] {
  return disks.map((disk, index) => {
    const id = `orders-${index + 1}`;
    return disk.startsWith("data-") ? { id, data: "some", identity: disk } : { id, data: disk as MemberFacts["data"] };
  });
}

function decide(request: Partial<IdentityRequest>) {
  const random = "a".repeat(12) + "b".repeat(12);
  const deployer = record().owner;
  const defaults = {
    cluster: "orders",
    deployer,
    state,
    records: [record()],
    members: [],
    mayBeElsewhere: false,
    hasContainers: false,
    random,
  };
  return decideIdentity({ ...defaults, ...request });
}

function refuse(request: Partial<IdentityRequest>): string {
  const decision = decide(request);
  return "refusal" in decision ? decision.refusal : assert.fail(JSON.stringify(decision));
}

const unchanged = { ...state, permit: undefined, isGranted: false };
const first = { state: undefined, records: [] };
const firstPermit: Permit = { allows: "any", restore: undefined, replaces: [] };
const empty = members("none", "none", "none");

test("a first deployment may start empty, and adopts kept data with its identity", () => {
  const granted = { owner: newOwner, permit: firstPermit, isGranted: true };
  assert.deepEqual(decide({ ...first, members: empty }), { ...granted, identity: newIdentity });
  assert.deepEqual(decide({ ...first, members: members("some", "some") }), { ...granted, identity: newIdentity });
  assert.deepEqual(decide({ ...first, members: members("none", "data-old") }), { ...granted, identity: "data-old" });
  assert.match(refuse({ ...first, members: members("data-old", "data-x") }), /^orders-2 has the data of a different/);
});

test("a first deployment that failed can be repeated", () => {
  const records = [record({ permit: firstPermit })];
  assert.deepEqual(decide({ records, members: empty }), { ...unchanged, permit: firstPermit });
  assert.match(refuse({ records: [...records, record()], members: empty }), /is missing/);
});

test("a first deployment that has started all members is not repeated on empty disks", () => {
  const records = [record({ permit: firstPermit })];
  const installed = empty.map((member) => ({ ...member, isInstalled: true }));
  assert.match(refuse({ records, members: installed }), /is missing/);
  assert.ok(!("refusal" in decide({ records, members: [...installed, ...members("none")] })));
});

test("an expired permit is renewed only if a member has been waiting under it", () => {
  const records = [record({ permit: { ...firstPermit, expires: "2027-01-01T00:00:00Z" } })];
  const respond = (member: MemberFacts, data?: object) => ({ ...member, response: { ready: false, data } as never });
  const restarted = empty.map((member) => respond(member, { status: "missing" }));
  assert.match(refuse({ records, members: restarted }), /is missing/);
  const waiting = members("unknown").map((member) => respond(member));
  assert.deepEqual(decide({ records, members: [...restarted, ...waiting] }), { ...unchanged, permit: firstPermit });
});

test("missing data is refused if the state, a record or an installed node knows of it", () => {
  const advice = /is missing.* back; 2\. restore .* 3\. to start empty, set target\.accept_data_loss to data-old\./;
  assert.match(refuse({ records: [], members: empty }), advice);
  assert.match(refuse({ state: undefined, members: empty }), advice);
  const installed = { ...first, members: empty.map((member) => ({ ...member, isInstalled: true })) };
  assert.match(refuse(installed), /accept_data_loss to data-unmarked/);
  assert.partialDeepStrictEqual(decide({ ...installed, acceptDataLoss: "data-unmarked" }), { identity: newIdentity });
});

test("an update continues, without a permit, if any member may have the data", () => {
  for (const disk of ["data-old", "some", "unknown"])
    assert.deepEqual(decide({ members: members("none", "none", disk) }), unchanged);
  assert.deepEqual(decide({ members: empty, mayBeElsewhere: true }), unchanged);
});

test("accepting the loss gives the data a new identity, so it works once", () => {
  const permit: Permit = { allows: "any", restore: undefined, replaces: ["data-old"] };
  const request = { members: empty, acceptDataLoss: "data-old" };
  assert.deepEqual(decide(request), { ...state, identity: newIdentity, permit, isGranted: true });
  const later = { state: { ...state, identity: newIdentity }, records: [record({ identity: newIdentity })] };
  assert.match(refuse({ ...request, ...later }), new RegExp(`accept_data_loss to ${newIdentity}`));
  assert.match(refuse({ ...request, members: members("none", "data-old") }), /is not lost: it is on orders-2/);
});

test("a new restore may fill empty disks, but a leftover one may not", () => {
  const permit: Permit = { allows: "restore", restore: "key", replaces: ["data-old"] };
  assert.deepEqual(decide({ members: empty, restore: "key" }), {
    ...state,
    identity: newIdentity,
    permit,
    isGranted: true,
  });
  assert.deepEqual(decide({ members: members("data-old"), restore: "key" }), unchanged);
  assert.match(refuse({ members: empty, restore: "key", state: { ...state, restore: "key" } }), /left over/);
});

test("after a failed restore, it can be corrected or the disk can return, but the cluster does not start empty", () => {
  const permit: Permit = { allows: "restore", restore: "wrong", replaces: ["data-earlier"] };
  const failed = { state: { ...state, restore: "wrong" }, records: [record({ permit })] };
  const corrected = { ...unchanged, permit: { ...permit, restore: "right" } };
  assert.deepEqual(decide({ ...failed, members: empty, restore: "right" }), corrected);
  assert.ok(!("refusal" in decide({ ...failed, members: members("data-earlier") })));
  assert.match(refuse({ ...failed, members: empty }), /is missing/);
});

test("another cluster's disk is refused, also with a restore, unless the own data is given up", () => {
  const advice = /^orders-2 has .*\(data-x instead of data-old\).*accept_data_loss to data-old$/;
  assert.match(refuse({ members: members("data-old", "data-x") }), advice);
  assert.match(refuse({ members: members("none", "data-x"), restore: "key" }), advice);
  const accepted = decide({ members: members("data-x", "data-x"), acceptDataLoss: "data-old" });
  assert.partialDeepStrictEqual(accepted, { identity: "data-x", permit: { allows: "any" } });
});

test("another state is refused until it takes over, which keeps the identity and works once", () => {
  const running = { members: members("data-old") };
  assert.match(refuse({ ...running, state: undefined }), /ops@laptop .* shop\/prod\..*take_over to owner-01:/);
  assert.deepEqual(decide({ ...running, state: undefined, takeOver: "owner-01" }), { ...unchanged, owner: newOwner });
  assert.match(refuse({ ...running, records: [record({ owner: "owner-02" })], takeOver: "owner-01" }), /to owner-02:/);
  assert.match(refuse({ members: empty, state: undefined, takeOver: "owner-01" }), /is missing/);
});

test("a component that is renamed without an alias adopts its cluster, but not from another stack or laptop", () => {
  const renamed = { urn: "urn:pulumi:prod::shop::type::renamed", user: "ops@laptop" };
  const request = { members: members("data-old"), state: undefined };
  assert.deepEqual(decide({ ...request, deployer: renamed }), { ...unchanged, owner: newOwner });
  for (const change of [{ user: "ops@other" }, { urn: "urn:pulumi:staging::shop::type::renamed" }])
    assert.match(refuse({ ...request, deployer: { ...renamed, ...change } }), /take_over/);
});

test("a stack that is pointed at another stack's data directory is refused", () => {
  const used: MemberFacts[] = [
    { id: "orders-1", data: "some", identity: "data-old", otherRecord: record({ owner: "owner-02" }) },
  ];
  for (const request of [first, {}]) assert.match(refuse({ ...request, members: used }), /take_over to owner-02:/);
  assert.deepEqual(decide({ ...first, members: used, takeOver: "owner-02" }), { ...unchanged, owner: newOwner });
});

test("running containers cannot be taken over", () => {
  const request = { members: members("data-old"), state: undefined, takeOver: "owner-01", hasContainers: true };
  assert.match(refuse(request), /remove its containers and its network, and set target\.take_over/);
});
