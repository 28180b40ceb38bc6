import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiProblem } from "../../http/problem.ts";
import { until } from "../testing/etcd-members.ts";
import { quickTiming, startTestCluster, type TestCluster } from "../testing/in-process-cluster.ts";
import { raiseAlarm } from "../testing/raise-alarm.ts";
import type { Member } from "./members.ts";

/** Presence expires before the member counts as lost. */
const timing = {
  ...quickTiming,
  presenceTtlMilliseconds: 1_500,
  lost: { unresponsiveMilliseconds: 2_500, cooldownMilliseconds: 60_000 },
};

async function fetchMember(cluster: TestCluster, via: string, nodeId: string): Promise<Member> {
  const { members } = await cluster.node(via).membership.members();
  const member = members.find((each) => each.nodeId === nodeId);
  assert.ok(member !== undefined, `${nodeId} is no member`);
  return member;
}

/** Returns why a lost member was not removed, or undefined if it was. */
async function tryRemove(
  cluster: TestCluster,
  via: string,
  nodeId: string,
  member: Member,
): Promise<string | undefined> {
  try {
    await cluster.node(via).lostMembers.remove(nodeId, member);
    return undefined;
  } catch (error) {
    assert.ok(error instanceof ApiProblem, String(error));
    return `${error.code}: ${error.message}`;
  }
}

/** Stops a node as if its host had failed. */
async function lose(cluster: TestCluster, name: string): Promise<void> {
  await cluster.members.kill(name);
  await cluster.nodes.get(name)?.close();
}

test("never removes a member that is up, and removes an unresponsive one at most once a minute", async (t) => {
  const cluster = await startTestCluster(t, 3, { timing });
  const leader = await cluster.leader();
  const [lost = "", other = ""] = [...cluster.nodes.keys()].filter((name) => name !== leader);
  const member = await fetchMember(cluster, leader, lost);
  assert.match((await tryRemove(cluster, other, lost, member)) ?? "", /^not-leader/);
  assert.match(
    (await tryRemove(cluster, leader, lost, member)) ?? "",
    /^node-id-taken: .* is running: its etcd is responding/,
  );

  await lose(cluster, lost);
  const output = new Set<string>();
  await until(async () => {
    const reason = await tryRemove(cluster, leader, lost, member);
    if (reason !== undefined) output.add(reason.replace(/for \d+ s/, "for n s"));
    return reason === undefined;
  });
  assert.ok(
    [...output].some((reason) => reason.includes("is a member and has been unresponsive for n s")),
    [...output].join(),
  );
  const { members } = await cluster.node(leader).membership.members();
  assert.deepEqual(members.map(({ nodeId }) => nodeId).sort(), [leader, other].sort());

  const events = (type: "member-data-lost" | "member-removed") =>
    cluster.node(other).events({ limit: 10, types: [type] });
  await until(
    async () => (await events("member-data-lost")).length === 1 && (await events("member-removed")).length === 1,
  );
  const [event] = (await events("member-data-lost")).map((each) => each.event);
  assert.ok(event?.type === "member-data-lost");
  assert.deepEqual([event.node, event.written_by, event.member_id], [lost, leader, BigInt(member.id).toString(16)]);

  // Its successor also starts without data, which must not be allowed to repeat.
  const reserved = await cluster.members.reserve(`${lost}-again`);
  const { member: second } = await cluster.node(leader).membership.addLearner([reserved.peerUrl]);
  await until(async () => (await tryRemove(cluster, leader, lost, second))?.includes("less than 60 s ago") === true);
  assert.equal((await cluster.node(leader).membership.members()).members.length, 3);
});

test("removes no member and changes nothing while the leader's own data is corrupted", async (t) => {
  const cluster = await startTestCluster(t, 5, { timing });
  const leader = await cluster.leader();
  const [lost = ""] = [...cluster.nodes.keys()].filter((name) => name !== leader);
  const member = await fetchMember(cluster, leader, lost);
  await lose(cluster, lost);
  for (const { id } of [member, await fetchMember(cluster, leader, leader)]) {
    await raiseAlarm(cluster.members.member(leader).clientUrl, id, "CORRUPT");
  }
  await until(
    async () =>
      (await tryRemove(cluster, leader, lost, member)) ===
      `conflict: cannot replace ${lost} now (also unhealthy: ${leader}): the leader is unhealthy, so its data must not be copied`,
  );
  assert.equal((await cluster.node(leader).membership.members()).members.length, 5);
});
