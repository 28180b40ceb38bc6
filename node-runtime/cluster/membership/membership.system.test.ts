import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiProblem } from "../../http/problem.ts";
import { until } from "../testing/etcd-members.ts";
import { startTestCluster, type TestCluster } from "../testing/in-process-cluster.ts";

/** Matches a rejection with this code and message. */
function isRejection(code: string, pattern: RegExp) {
  return (error: unknown): boolean => {
    assert.ok(error instanceof ApiProblem, String(error));
    assert.equal(error.code, code, error.message);
    assert.match(error.message, pattern);
    return true;
  };
}

async function listVoters(cluster: TestCluster, via: string): Promise<string[]> {
  const { reports } = await cluster.node(via).pollMembers();
  return reports.filter(({ member }) => !member.learner).map(({ member }) => member.nodeId ?? "?");
}

function findFollower(cluster: TestCluster, leader: string): string {
  const follower = [...cluster.nodes.keys()].find((name) => name !== leader);
  if (follower === undefined) throw new Error("there is no follower");
  return follower;
}

test("transfers leadership to the named node through any node, and all nodes see it", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const target = findFollower(cluster, leader);
  const via = [...cluster.nodes.keys()].find((name) => name !== leader && name !== target) ?? "";
  const move = await cluster.node(via).membership.transferLeadership(target);
  assert.deepEqual([move.moved, move.leader.nodeId, move.previous.nodeId], [true, target, leader]);
  assert.equal(await cluster.leader(), target);
  const again = await cluster.node(via).membership.transferLeadership(target);
  assert.equal(again.moved, false);
  await assert.rejects(
    cluster.node(via).membership.transferLeadership("node-9"),
    isRejection("not-a-member", /node-9.*node-1, node-2, node-3/),
  );
  await until(async () => (await cluster.node(via).events({ limit: 10, types: ["election"] })).length >= 1);
});

test("an admitted node becomes a learner and is promoted, and a replaced node is removed automatically", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const via = findFollower(cluster, leader);
  const { membership } = cluster.node(via);
  const member = await cluster.members.reserve("node-4");
  const address = new URL(member.peerUrl).host;
  const old = [...cluster.nodes.keys()].find((name) => name !== via && name !== leader) ?? "";
  const { admission } = await membership.replaceNode(old, { nodeId: "node-4", address, role: "member" });
  assert.equal(admission.replaces, old);
  assert.equal(cluster.node(via).nodes().length >= 3, true);
  const added = await membership.addLearner([member.peerUrl]);
  assert.deepEqual([added.member.nodeId, added.member.learner, added.member.started], ["node-4", true, false]);
  await assert.rejects(membership.addLearner(["http://127.0.0.1:1"]), isRejection("join-busy", /remove it/));
  const joining = cluster
    .node(via)
    .nodes()
    .find(({ nodeId }) => nodeId === "node-4");
  assert.equal(joining?.status, "joining");
  cluster.members.run("node-4", cluster.members.all, "existing");
  await until(async () => {
    const voters = await listVoters(cluster, via);
    return voters.includes("node-4") && !voters.includes(old) && voters.length === 3;
  });
  await cluster.members.waitForExit(old);
  await cluster.join("node-4");
  const events = async (type: "member-added" | "member-promoted" | "member-removed") =>
    (await cluster.node(via).events({ limit: 20, types: [type] })).map(({ event }) => "node" in event && event.node);
  await until(async () => (await events("member-removed")).length > 0);
  assert.deepEqual(await events("member-added"), ["node-4"]);
  assert.deepEqual(await events("member-promoted"), ["node-4"]);
  assert.deepEqual(await events("member-removed"), [old]);
});

test("removes a learner that never started and that nothing names, so that it blocks no join", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = cluster.node(await cluster.leader());
  const { member } = await leader.membership.addLearner(["http://127.0.0.1:1"]);
  assert.equal(member.nodeId, null);
  await until(async () => (await leader.pollMembers()).reports.length === 3);
  await leader.membership.addLearner([(await cluster.members.reserve("node-4")).peerUrl]);
});

test("a leaving leader transfers leadership first, and the last member cannot leave", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const { warnings } = await cluster.node(leader).membership.leave();
  assert.match(warnings.join(), /2 voters tolerate no failure/);
  await cluster.members.waitForExit(leader);
  const rest = [...cluster.nodes.keys()].filter((name) => name !== leader);
  const second = await cluster.leader(rest);
  assert.deepEqual(await listVoters(cluster, second), rest);
  await until(async () => {
    const elections = await cluster.node(second).events({ limit: 10, types: ["election"] });
    return elections.some(
      ({ event }) => event.type === "election" && event.leader === second && event.cause === "transfer",
    );
  });
  const third = rest.find((name) => name !== second) ?? "";
  const result = await cluster.node(third).membership.removeNode(second, { force: false });
  assert.equal(result.removed?.nodeId, second);
  await cluster.leader([third]);
  await assert.rejects(cluster.node(third).membership.leave(), isRejection("quorum-would-be-lost", /last member/));
  await assert.rejects(
    cluster.node(third).membership.removeNode(third, { force: true }),
    isRejection("quorum-would-be-lost", /last member/),
  );
  await assert.rejects(
    cluster.node(third).membership.removeNode(second, { force: false }),
    isRejection("not-a-member", /node-/),
  );
});

test("rejects a change that would lose quorum, but removes a dead member", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const dead = findFollower(cluster, leader);
  const other = [...cluster.nodes.keys()].find((name) => name !== leader && name !== dead) ?? "";
  await cluster.members.kill(dead);
  await until(() => cluster.node(other).quorumCheck().status === "degraded");
  await assert.rejects(
    cluster.node(leader).membership.removeNode(other, { force: false }),
    isRejection("quorum-would-be-lost", /1 of the remaining 2 voters would be healthy/),
  );
  await assert.rejects(
    cluster.node(other).membership.transferLeadership(dead),
    isRejection("conflict", /cannot become the leader now/),
  );
  const { members, warnings } = await cluster.node(other).membership.removeNode(dead, { force: false });
  assert.equal(members.members.length, 2);
  assert.match(warnings.join(), /2 voters tolerate no failure/);
});

test("without a quorum, rejects changes immediately and reports unhealthy", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const [first, second] = [...cluster.nodes.keys()].filter((name) => name !== leader);
  await Promise.all([cluster.members.kill(first ?? ""), cluster.members.kill(second ?? "")]);
  const isolated = cluster.node(leader);
  await until(() => isolated.quorumCheck().status === "unhealthy");
  for (const change of [
    () => isolated.membership.removeNode(first ?? "", { force: false }),
    () => isolated.membership.transferLeadership(),
    () => isolated.membership.addNode({ nodeId: "node-4", address: "127.0.0.1:1", role: "member" }),
  ]) {
    await assert.rejects(change(), (error) => error instanceof ApiProblem && error.code === "no-quorum");
  }
  assert.equal(isolated.raftStatus().role, "candidate");
  assert.equal(isolated.stats().quorumOk, false);
  // On a busy host, its own presence record may have expired before quorum was lost.
  const getStatus = (id: string | undefined) => isolated.nodes().find(({ nodeId }) => nodeId === id)?.status;
  await until(() => getStatus(first) === "unreachable" && getStatus(second) === "unreachable");
});
