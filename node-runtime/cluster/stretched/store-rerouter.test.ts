import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreRerouter, leaderlessMilliseconds } from "./store-rerouter.ts";
import { createPoll } from "./testing/member-status.ts";

function setUp() {
  const world = {
    time: 0,
    leaderId: null as string | null | undefined,
    call: createPoll({
      own: { healthy: false },
      far: { roundTripMilliseconds: 90 },
      near: { roundTripMilliseconds: 20 },
    }),
  };
  const used: string[] = [];
  const detour = new StoreRerouter({
    getLocalView: () => (world.leaderId === undefined ? undefined : { memberId: "own", leaderId: world.leaderId }),
    pollMembers: () => Promise.resolve(world.call),
    routeTo: (member) => used.push(member?.id ?? "own"),
    elapsed: () => world.time,
  });
  const checkAfter = (milliseconds: number, changes: Partial<typeof world> = {}) => {
    Object.assign(world, changes, { time: world.time + milliseconds });
    return detour.check();
  };
  return { used, lookAfter: checkAfter };
}

test("routes through the nearest member after 5 s without a leader, and back as soon as there is one", async () => {
  const { used, lookAfter: checkAfter } = setUp();
  await checkAfter(0);
  await checkAfter(leaderlessMilliseconds - 1);
  assert.deepEqual(used, []);
  await checkAfter(1);
  await checkAfter(1, { leaderId: "leader" });
  await checkAfter(1, { leaderId: null });
  assert.deepEqual(used, ["near", "own"]);
});

test("stays with a member while it has a leader, and does not reroute if no member has one", async () => {
  const { used, lookAfter: checkAfter } = setUp();
  await checkAfter(0);
  await checkAfter(leaderlessMilliseconds);
  await checkAfter(1, { call: createPoll({ far: {}, near: { roundTripMilliseconds: 200 } }) });
  assert.deepEqual(used, ["near"]);
  await checkAfter(1, { call: createPoll({ far: {}, near: { healthy: false } }) });
  await checkAfter(1, { call: createPoll({ far: { healthy: false }, near: { healthy: false } }) });
  assert.deepEqual(used, ["near", "far", "own"]);
});

test("does not reroute around an unresponsive member, such as a removed one", async () => {
  const { used, lookAfter: checkAfter } = setUp();
  await checkAfter(0, { leaderId: undefined });
  await checkAfter(leaderlessMilliseconds);
  assert.deepEqual(used, []);
});
