import assert from "node:assert/strict";
import { test } from "node:test";
import type { DisruptionRecord } from "../disruption-budget.ts";
import type { NodeEntry } from "../presence/node-table.ts";
import type { PresenceRecord } from "../presence/records.ts";
import { stabilizationMilliseconds as calm, LeaderRegionAffinity } from "./leader-region-affinity.ts";
import { createPoll, createMember } from "./testing/member-status.ts";

const recoveryMilliseconds = 300_000;

/** Creates a ready follower in the region that prefixes its id. */
function node(
  id: string,
  changes: Partial<NodeEntry> = {},
  presenceOverrides: Partial<PresenceRecord> = {},
): NodeEntry {
  const presence = { region: id.split("-")[0], started_at: "first", ...presenceOverrides } as PresenceRecord;
  const usual = { status: "ready", consensusRole: "follower", admission: null } as const;
  return { nodeId: id, member: createMember(id), presence, ...usual, ...changes };
}

const leader = node("west-1", { consensusRole: "leader" });

/** Sets up the view of `west-1` after its first check. */
async function setUp(start: { nodes?: NodeEntry[]; region?: string } = {}) {
  const world = {
    time: 0,
    region: "east",
    nodes: [leader, node("east-1"), node("east-2")],
    call: createPoll({ "west-1": {}, "east-1": {}, "east-2": {} }),
    disruption: null as DisruptionRecord | null,
    transfer: (): Promise<void> => Promise.resolve(),
    ...start,
  };
  const home = new LeaderRegionAffinity({
    nodeId: "west-1",
    settings: () => ({ region: world.region, recoveryMilliseconds }),
    nodes: () => world.nodes,
    pollMembers: () => Promise.resolve(world.call),
    disruption: () => Promise.resolve(world.disruption),
    transfer: () => world.transfer(),
    elapsed: () => world.time,
  });
  await home.reconcile();
  return (milliseconds: number, changes: Partial<typeof world> = {}) => {
    Object.assign(world, changes, { time: world.time + milliseconds });
    return home.reconcile();
  };
}

test("transfers leadership once the region has been stable for long enough", async () => {
  const after = await setUp();
  assert.deepEqual([await after(calm - 1), await after(1)], [undefined, "east-1"]);
});

for (const [what, start] of Object.entries({
  "a leader in its region": { region: "west", nodes: [node("west-2"), leader] },
  "a follower": { nodes: [node("west-1"), node("east-1")] },
  "a region without members": { nodes: [leader, node("east-1", { member: null })] },
  "a region with a learner alone": { nodes: [leader, node("east-1", { status: "learner" })] },
  "a region whose member isn't ready": { nodes: [leader, node("east-1", { status: "not-ready" })] },
  "a region where a member is to be stopped": {
    nodes: [leader, node("east-1"), node("east-2", {}, { stopping: true })],
  },
})) {
  test(`does not transfer leadership for ${what}`, async () => {
    assert.equal(await (await setUp(start))(10 * calm), undefined);
  });
}

test("each rollout step in the region restarts the wait, but changes elsewhere do not", async () => {
  const after = await setUp();
  const nodes = [leader, node("east-1"), node("east-2", {}, { started_at: "again" })];
  assert.deepEqual([await after(calm, { nodes }), await after(calm - 1)], [undefined, undefined]);
  assert.equal(await after(1, { nodes: [...nodes, node("eu-1", { status: "unreachable" })] }), "east-1");
});

test("skips a member that lags or has no leader", async () => {
  for (const unfit of [{ appliedIndex: 3_999 }, { healthy: false }]) {
    assert.equal(await (await setUp())(calm, { call: createPoll({ "east-1": unfit, "east-2": {} }) }), "east-2");
  }
});

test("a node that gave up leadership to self-heal gets it back only after recovery_timeout", async () => {
  const after = await setUp({ nodes: [leader, node("east-1")] });
  await after(calm, { disruption: { state: "resting", node: "east-1", target: "leadership", since: "" } });
  await after(0, { disruption: null });
  assert.deepEqual([await after(recoveryMilliseconds - 1), await after(1)], [undefined, "east-1"]);
});

test("does not retry a failed transfer immediately", async () => {
  const after = await setUp();
  await assert.rejects(after(calm, { transfer: () => Promise.reject(new Error("refused")) }), /refused/);
  assert.deepEqual([await after(1, { transfer: () => Promise.resolve() }), await after(calm)], [undefined, "east-1"]);
});
