import assert from "node:assert/strict";
import { rename } from "node:fs/promises";
import { test } from "node:test";
import { RunningCluster } from "../../../test/support/running-cluster.ts";
import { until } from "../../../test/support/until.ts";
import { raiseAlarm } from "../../cluster/testing/raise-alarm.ts";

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

test("two of five members lose their volumes and rejoin, and the old volumes never serve again", async (t) => {
  const running = await RunningCluster.start(t, 5);
  const leader = await running.leader();
  const [follower = "", kept = ""] = running.others(leader);
  const lost = [leader, follower];
  const before = await memberIds(running, kept);
  await running.put(leader, "kept", "before");
  const oldVolume = (id: string): string => `${running.setup(id).dataDirectory}-old`;
  await Promise.all(lost.map((id) => running.kill(id)));
  for (const id of lost) await rename(running.setup(id).dataDirectory, oldVolume(id));
  for (const id of lost) running.launch(id);

  // Writes continue while the memberships change.
  await until("a write is acknowledged", 90_000, () => running.put(kept, "count", 0));
  let count = 0;
  await until("both are voters again", 180_000, async () => {
    await running.put(kept, "count", count + 1);
    count += 1;
    const now = await memberIds(running, kept);
    return lost.every((id) => now.has(id) && now.get(id) !== before.get(id)) || undefined;
  });
  await running.ready();
  await running.waitForVoters(kept, running.others());
  for (const id of lost) {
    assert.equal((await running.expectOk(id, "/api/v1/kv/kept"))["value"], "before");
    assert.equal((await running.expectOk(id, "/api/v1/kv/count"))["value"], count);
  }

  const rejoined = await memberIds(running, kept);
  for (const id of lost) {
    await running.kill(id);
    await running.setup(id).remove();
    await rename(oldVolume(id), running.setup(id).dataDirectory);
  }
  for (const id of lost) running.launch(id);
  for (const id of lost) await running.readiness(id, ({ ready, reasons }) => !ready && /removed/.test(reasons.join()));
  await until("a write is acknowledged", 90_000, () => running.put(kept, "after", true));
  assert.equal((await running.expectOk(kept, "/api/v1/kv/count"))["value"], count);
  assert.deepEqual(await memberIds(running, kept), rejoined);
});

test("an empty member rejoins although its CORRUPT alarm blocks all writes and another member is down", async (t) => {
  const running = await RunningCluster.start(t, 5);
  const leader = await running.leader();
  const [corrupted = "", down = ""] = running.others(leader);
  await running.put(leader, "kept", "before");
  const before = await memberIds(running, leader);
  await running.kill(down);
  await raiseAlarm(running.setup(leader).engineUrl, BigInt(`0x${before.get(corrupted) ?? ""}`).toString(), "CORRUPT");
  await running.kill(corrupted);
  await running.setup(corrupted).remove();
  running.launch(corrupted);
  await running.ready([corrupted]);
  await running.put(corrupted, "after", true);

  running.launch(down);
  await running.ready();
  await running.waitForVoters(leader, running.others());
  assert.equal((await running.expectOk(corrupted, "/api/v1/kv/kept"))["value"], "before");
  assert.equal((await memberIds(running, leader)).get(down), before.get(down));
});
