import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../../../metrics/metrics.ts";
import type { Cluster } from "../../../cluster/cluster.ts";
import type { MemberReport, MemberStatusPoll } from "../../../cluster/membership/member-status-poll.ts";
import { computeQuorum } from "../../../cluster/membership/quorum.ts";
import { ConditionMonitor } from "./condition-monitor.ts";

type ClusterStub = Pick<Cluster, "engine" | "raftStatus" | "nodes" | "integrity" | "pollMembers">;

function report(name: string, changes: Partial<MemberReport> = {}): MemberReport {
  const member = { id: name, nodeId: name, started: true, learner: false, peerUrls: [], clientUrls: ["x"] };
  return {
    member,
    reachable: true,
    healthy: true,
    leaderId: "node-1",
    term: 3,
    raftIndex: 9_000,
    appliedIndex: 9_000,
    revision: 10,
    sizeBytes: 1_000,
    version: "3.6.5",
    errors: [],
    roundTripMilliseconds: 1,
    error: null,
    ...changes,
  };
}

function createCluster(reports: readonly MemberReport[], leader: string | null = "node-1"): ClusterStub {
  const poll: MemberStatusPoll = {
    at: new Date(),
    clusterId: "1",
    reports,
    leaderId: leader,
    term: 3,
    quorum: computeQuorum(reports.map(({ member, healthy }) => ({ id: member.id, healthy }))),
  };
  return {
    engine: "etcd",
    raftStatus: () => ({ clusterId: "1", role: "leader", leader, term: 3, raftIndex: 9_000, appliedIndex: 9_000 }),
    nodes: () =>
      reports.map(({ member, reachable }) => ({
        nodeId: member.id,
        status: reachable ? "ready" : "unreachable",
        consensusRole: "follower",
        member,
        presence: null,
        admission: null,
      })),
    integrity: { last: null, check: () => Promise.reject(new Error("not asked")) },
    pollMembers: () => Promise.resolve(poll),
  };
}

function createMonitor(cluster: () => ClusterStub) {
  const metrics = new Metrics("coordinator_");
  let now = 1_000_000;
  const monitor = new ConditionMonitor({
    nodeId: "node-1",
    cluster: () => cluster() as Cluster,
    quotaBytes: () => 1_000_000,
    metrics,
    log: { warn: () => undefined, info: () => undefined },
    now: () => now,
  });
  const check = async () => {
    await monitor.round();
    now += 10_000;
    return monitor.findings.map(({ condition, node }) => `${condition} ${node ?? "cluster"}`);
  };
  return { metrics, check };
}

test("the leader reports a persistent condition as a metric and clears it once resolved", async () => {
  let reports = [report("node-1"), report("node-2"), report("node-3")];
  const { metrics, check } = createMonitor(() => createCluster(reports));
  assert.deepEqual(await check(), []);
  reports = [report("node-1", { errors: ["alarm:NOSPACE "] }), report("node-2"), report("node-3", { raftIndex: 10 })];
  assert.deepEqual(await check(), ["resource-exhaustion cluster"]);
  assert.deepEqual(await check(), ["resource-exhaustion cluster", "slow-follower node-3"]);
  const text = await metrics.text();
  assert.match(text, /coordinator_recovery_conditions\{condition="slow-follower"\} 1/);
  assert.match(text, /coordinator_recovery_conditions\{condition="split-brain"\} 0/);
  reports = [report("node-1"), report("node-2"), report("node-3")];
  assert.deepEqual(await check(), []);
});

test("reports a crash for a member that stays down, but not for a restart", async () => {
  const down = report("node-3", { reachable: false, healthy: false, raftIndex: null, appliedIndex: null });
  let reports = [report("node-1"), report("node-2"), down];
  const { check } = createMonitor(() => createCluster(reports));
  assert.deepEqual(await check(), []);
  assert.deepEqual(await check(), []);
  reports = [report("node-1"), report("node-2"), report("node-3")];
  assert.deepEqual(await check(), []);
  reports = [report("node-1"), report("node-2"), down];
  assert.deepEqual([await check(), await check(), await check()], [[], [], ["process-crash node-3"]]);
});

test("without a leader, every node reports the lost quorum; a follower reports nothing else", async () => {
  let cluster = createCluster([report("node-1"), report("node-2", { reachable: false, healthy: false })], null);
  const { check } = createMonitor(() => cluster);
  assert.deepEqual([await check(), await check()], [[], ["quorum-lost cluster"]]);
  cluster = createCluster([report("node-1", { errors: ["NOSPACE"] }), report("node-2")], "node-2");
  assert.deepEqual(await check(), []);
});
