/** An unreachable majority may return, so nothing is restarted, replaced or removed in the meantime. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { quickHealing } from "../fault-tolerance/faulty-cluster.ts";
import { until } from "../support/until.ts";
import { RecoveryCluster } from "./recovery-cluster.ts";

/** Returns the voters' etcd member IDs. A replaced member has a new ID. */
async function getVoters(running: RecoveryCluster, nodeId: string): Promise<string[]> {
  const { body } = await running.request(nodeId, "/api/v1/cluster/members");
  const { members } = body as { members: { node_id: string; member_id: string; voter: boolean }[] };
  return members.map(({ node_id: id, member_id: member, voter }) => `${id} ${member} ${voter}`).sort();
}

test("two of three are down: the third is untouched and reports which nodes to bring back, and nothing is lost", async (t) => {
  const running = await RecoveryCluster.start(t, 3, quickHealing);
  await running.writeMany("node-1", "before", 50);
  const [processes, voters] = await Promise.all([running.processes("node-1"), getVoters(running, "node-1")]);
  await Promise.all([running.signal("node-2", "SIGSTOP"), running.kill("node-3")]);

  for (let look = 0; look < 2; look += 1) {
    const { findings, stdout } = await running.recover("node-1", "--act");
    const [lost] = findings;
    assert.equal(lost?.condition, "quorum-lost", stdout);
    assert.match(lost.guide[0] ?? "", /^start 1 of node-2, node-3 with their data/);
    assert.ok(
      findings.every(({ done }) => done === null),
      stdout,
    );
    // Docker and Kubernetes use this endpoint to decide whether a restart would help.
    assert.equal((await running.request("node-1", "/api/v1/health")).status, 200);
  }

  await Promise.all([running.signal("node-2", "SIGCONT"), running.launch("node-3")]);
  await running.ready();
  await running.assertNoDataLoss();
  assert.deepEqual(await running.processes("node-1"), processes);
  assert.deepEqual(await getVoters(running, "node-1"), voters);
});

test("five nodes fail in turn: all stay voters, the third failure stops writes, and one returning node restores them", async (t) => {
  const running = await RecoveryCluster.start(t, 5, quickHealing);
  const voters = await getVoters(running, "node-1");
  for (const id of ["node-5", "node-4"]) {
    await running.kill(id);
    // If it was the leader, writes fail until the next election.
    await until("a write is acknowledged", 90_000, () =>
      running.write("node-1", `without-${id}`, "1").then(() => true),
    );
  }
  assert.deepEqual(await getVoters(running, "node-1"), voters);
  await running.kill("node-3");
  const refused = await running.request("node-1", "/api/v1/kv/lost", { method: "PUT", body: "1", timeout: 30_000 });
  assert.equal(refused.status, 503, JSON.stringify(refused.body));
  await running.recover("node-1", "--act");

  await running.launch("node-4");
  await running.ready(["node-1", "node-2", "node-4"]);
  await running.write("node-2", "back", "1");
  await running.assertNoDataLoss(["node-1", "node-2", "node-4"]);
  assert.deepEqual(await getVoters(running, "node-1"), voters);
});
