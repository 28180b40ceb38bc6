import assert from "node:assert/strict";
import { test } from "node:test";
import { Detour, leaderlessMilliseconds } from "./detour.ts";
import { callOf } from "./testing/member-status.ts";

function scene() {
  const world = {
    time: 0,
    leaderId: null as string | null | undefined,
    call: callOf({ own: { healthy: false }, far: { roundTripMilliseconds: 90 }, near: { roundTripMilliseconds: 20 } }),
  };
  const used: string[] = [];
  const detour = new Detour({
    own: () => (world.leaderId === undefined ? undefined : { memberId: "own", leaderId: world.leaderId }),
    rollCall: () => Promise.resolve(world.call),
    use: (member) => used.push(member?.id ?? "own"),
    elapsed: () => world.time,
  });
  const lookAfter = (milliseconds: number, changes: Partial<typeof world> = {}) => {
    Object.assign(world, changes, { time: world.time + milliseconds });
    return detour.look();
  };
  return { used, lookAfter };
}

test("routes through the nearest member after 5 s without a leader, and back as soon as there is one", async () => {
  const { used, lookAfter } = scene();
  await lookAfter(0);
  await lookAfter(leaderlessMilliseconds - 1);
  assert.deepEqual(used, []);
  await lookAfter(1);
  await lookAfter(1, { leaderId: "leader" });
  await lookAfter(1, { leaderId: null });
  assert.deepEqual(used, ["near", "own"]);
});

test("stays with a member while it has a leader, and does not reroute if no member has one", async () => {
  const { used, lookAfter } = scene();
  await lookAfter(0);
  await lookAfter(leaderlessMilliseconds);
  await lookAfter(1, { call: callOf({ far: {}, near: { roundTripMilliseconds: 200 } }) });
  assert.deepEqual(used, ["near"]);
  await lookAfter(1, { call: callOf({ far: {}, near: { healthy: false } }) });
  await lookAfter(1, { call: callOf({ far: { healthy: false }, near: { healthy: false } }) });
  assert.deepEqual(used, ["near", "far", "own"]);
});

test("does not reroute around an unresponsive member, such as a removed one", async () => {
  const { used, lookAfter } = scene();
  await lookAfter(0, { leaderId: undefined });
  await lookAfter(leaderlessMilliseconds);
  assert.deepEqual(used, []);
});
