import assert from "node:assert/strict";
import { test } from "node:test";
import { RunningCluster } from "../../../test/support/running-cluster.ts";

interface Members {
  members: { node_id: string; member_id: string; voter: boolean }[];
}

async function memberIds(running: RunningCluster, through: string): Promise<Map<string, string>> {
  const { members } = (await running.expectOk(through, "/api/v1/cluster/members")) as unknown as Members;
  return new Map(members.map(({ node_id, member_id }) => [node_id, member_id]));
}

test("a node that lost its volume rejoins as a new member with all data; if two are lost, no member is removed", async (t) => {
  const running = await RunningCluster.start(t, 3);
  await running.put("node-1", "kept", "before");
  const before = await memberIds(running, "node-1");
  const leader = await running.leader();
  const [lost = "", other = ""] = running.others(leader);

  // The leader's host fails, so the others first elect a new leader.
  await running.kill(leader);
  await running.setup(leader).remove();
  running.launch(leader);
  await running.ready([leader]);
  await running.waitForVoters(other, running.others());
  const after = await memberIds(running, other);
  assert.notEqual(after.get(leader), before.get(leader));
  assert.deepEqual([after.get(lost), after.get(other)], [before.get(lost), before.get(other)]);
  assert.equal((await running.expectOk(leader, "/api/v1/kv/kept"))["value"], "before");
  const { events } = (await running.expectOk(other, "/api/v1/cluster/events?type=member-data-lost")) as {
    events: { node: string; member_id: string }[];
  };
  assert.deepEqual(
    events.map(({ node, member_id }) => [node, member_id]),
    [[leader, before.get(leader)]],
  );

  // Two disks fail together. The remaining copy is not a quorum, so the membership must not change.
  await Promise.all([running.kill(lost), running.kill(other)]);
  await Promise.all([running.setup(lost).remove(), running.setup(other).remove()]);
  running.launch(lost);
  running.launch(other);
  // The first attempts may time out, because only then does the survivor detect that it is alone.
  const waiting = await running.readiness(lost, ({ reasons }) =>
    /cannot join.*(no-quorum|not-ready)/s.test(reasons.join()),
  );
  assert.equal(waiting.ready, false);
  const [one, two] = await Promise.all([running.readiness(lost), running.readiness(other)]);
  assert.deepEqual([one.ready, two.ready], [false, false]);
});
