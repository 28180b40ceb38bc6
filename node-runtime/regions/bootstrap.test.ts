/** Tests solo mode on a real store, with a fake clock, witnesses, buckets and other regions. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { pino } from "pino";
import { openTestStore } from "../store/testing/test-store.ts";
import { branchTimeline } from "../backup/identity.ts";
import { fencedStore } from "./fenced-store.ts";
import { CallError } from "./http-client.ts";
import type { Evidence } from "./markers.ts";
import { Region, type RegionDeps } from "./region.ts";
import type { PrimaryRecord, RegionStatus } from "./schemas.ts";

const lease = 15_000;
const position = { epoch: 2, life: "other", revision: 9, shift: 1e9, beat: 0 };
const found: Evidence = { kind: "found", detail: "s3://east/marker exists" };

async function setUp(t: TestContext, name = "west") {
  const store = await openTestStore(t);
  const world = {
    now: 0,
    evidence: { kind: "none" } as Evidence,
    others: [] as Partial<RegionStatus>[],
    witnessesUp: 0,
    failsWrites: false,
    record: { value: null as PrimaryRecord | null, revision: 0 },
  };
  const respond = <Value>(get: () => Value, fails = false) =>
    world.witnessesUp < 2 || fails ? Promise.reject(new CallError("no witness responds")) : Promise.resolve(get());
  const write = (value: PrimaryRecord, revision: number) =>
    revision === world.record.revision ? (world.record = { value, revision: revision + 1 }).revision : undefined;
  const createNode = (isLeader: boolean) => {
    const region = new Region({
      store,
      isLeader: () => isLeader,
      log: pino({ enabled: false }),
      clock: () => ({ steady: world.now, wall: world.now }),
      settings: () => ({ region: name, primary: "west", regions: [], lease, round: 1_000 }),
      others: { statuses: () => Promise.resolve(world.others) },
      markers: { findOtherRegions: () => Promise.resolve(world.evidence) },
      witnesses: {
        primary: {
          read: () => respond(() => world.record),
          write: (value: PrimaryRecord, revision: number) => respond(() => write(value, revision), world.failsWrites),
        },
        probe: () => Promise.resolve([0, 1, 2].map((index) => ({ url: `w${index}`, up: index < world.witnessesUp }))),
      },
    } as unknown as RegionDeps);
    const { roleTracker, bootstrap } = region;
    return {
      bootstrap,
      roleTracker,
      put: () => fencedStore(store, roleTracker).txn({ then: [{ operation: "put", key: "kv/a", value: "1" }] }),
      isWritable: () => roleTracker.primaryRevision() !== undefined,
      round: async () => {
        const view = await roleTracker.poll().catch(() => undefined);
        if (roleTracker.record === null) await bootstrap.step(view).catch(() => undefined);
        await roleTracker.renewSolo();
      },
    };
  };
  const nodes = [createNode(false), createNode(true)] as const;
  /** Runs one round per second. */
  const run = async (seconds: number, each = () => undefined) => {
    for (let second = 0; second < seconds; second += 1) {
      world.now += 1_000;
      for (const node of nodes) await node.round();
      each();
    }
  };
  return { store, world, follower: nodes[0], leader: nodes[1], run };
}

test("the first region serves alone, and every node stays writable while it hands over to the witnesses", async (t) => {
  const { world, follower, leader, run } = await setUp(t);
  await follower.round();
  assert.equal((await follower.put()).succeeded, true);
  await run(1);
  const held = follower.roleTracker.primaryRevision();
  const assertWritable = () => {
    assert.deepEqual([follower.roleTracker.primaryRevision(), leader.roleTracker.primaryRevision()], [held, held]);
    return undefined;
  };
  world.witnessesUp = 2;
  await run(20, assertWritable);
  assert.match(leader.bootstrap.reason ?? "", /^it cannot reach the witness w2$/);
  world.witnessesUp = 3;
  await run(20, assertWritable);
  assert.match(leader.bootstrap.reason ?? "", /no other region has written to its backup bucket/);
  assert.equal(world.record.revision, 0);
  world.evidence = found;
  await run(30, assertWritable);
  assert.equal(world.record.value?.region, "west");
  assert.equal(leader.roleTracker.soloPrimary, undefined);
});

test("a node that never sees the first record stops writing before a standby could be promoted", async (t) => {
  const { world, follower, leader } = await setUp(t);
  await follower.round();
  Object.assign(world, { witnessesUp: 3, evidence: found });
  while (world.record.value === null) {
    world.now += 1_000;
    await follower.roleTracker.renewSolo();
    await leader.round();
  }
  world.witnessesUp = 0;
  world.now += lease;
  await follower.round();
  await assert.rejects(follower.put(), { code: "no-primary" });
});

test("a handover that fails to write the record is completed later, and never returns to solo mode", async (t) => {
  const { world, leader, run } = await setUp(t);
  await run(1);
  Object.assign(world, { witnessesUp: 3, evidence: found, failsWrites: true });
  await run(35);
  assert.equal(leader.isWritable(), false);
  world.failsWrites = false;
  await run(2);
  assert.equal(leader.isWritable(), true);
});

test("a solo primary stops writing when the witnesses name another primary", async (t) => {
  const { world, follower, run } = await setUp(t);
  await run(1);
  world.witnessesUp = 3;
  world.record = { value: { ...position, region: "east", lease_ms: lease }, revision: 5 };
  await run(1);
  await assert.rejects(follower.put(), { code: "no-primary" });
});

for (const [about, change, reason] of [
  ["a bucket has a marker", { evidence: found }, /another region has been deployed .*marker exists/],
  ["a bucket cannot be checked", { evidence: { kind: "unknown", detail: "denied" } }, /denied.*regions bootstrap/],
  ["another region has a copy", { others: [{ region: "east", position }] }, /^$/],
] as const) {
  test(`an empty first region waits if ${about}`, async (t) => {
    const { world, leader, run } = await setUp(t);
    Object.assign(world, change);
    await run(3);
    assert.equal(leader.isWritable(), false);
    assert.match(leader.bootstrap.reason ?? "", reason);
  });
}

test("no other region serves alone", async (t) => {
  const { leader, run } = await setUp(t, "east");
  await run(3);
  assert.equal(leader.isWritable(), false);
  await assert.rejects(leader.bootstrap.startSolo(true), /only west, which has role: primary/);
});

for (const [about, steps, serves] of [
  ["was serving without regions", ["write"], true],
  ["was restored and then served without regions", ["restore", "write"], true],
  ["was only restored", ["write", "restore"], false],
] as const) {
  test(`if other regions exist, a store that ${about} ${serves ? "keeps serving" : "waits"}`, async (t) => {
    const { store, world, follower } = await setUp(t);
    world.evidence = found;
    for (const step of steps)
      await (step === "write"
        ? store.txn({ then: [{ operation: "put", key: "kv/b", value: "1" }] })
        : branchTimeline(store));
    await follower.round();
    assert.equal(follower.isWritable(), serves);
  });
}

test("an operator can override the buckets, but not a region that has a copy", async (t) => {
  const { world, leader } = await setUp(t);
  Object.assign(world, { evidence: found, others: [{ region: "east", position }] });
  await assert.rejects(leader.bootstrap.startSolo(true), /already had a primary, and east has its data/);
  world.others = [];
  await assert.rejects(leader.bootstrap.startSolo(false), /another region has been deployed.*--force/);
  await leader.bootstrap.startSolo(true);
  assert.equal(leader.isWritable(), true);
  await assert.rejects(leader.bootstrap.startSolo(true), /west is already the primary/);
});
