/** Self-healing on three real nodes: faults are injected externally, and the tests never repair them. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { test } from "node:test";
import { raiseNoSpaceAlarm } from "../support/no-space-alarm.ts";
import { until } from "../support/until.ts";
import { FaultyCluster } from "./faulty-cluster.ts";

const completed = "Healing attempt completed";

test(
  "a killed or hung etcd is healed and counted, one at a time, unless self-healing is off",
  { timeout: 900_000 },
  async (t) => {
    const faulty = await FaultyCluster.start(t);
    const { nodes } = faulty;
    const [leader, follower, other] = await faulty.byRole();

    await t.test("killed: its supervisor restarts it", async () => {
      const from = faulty.logLength(follower);
      process.kill(await faulty.etcdPid(follower), "SIGKILL");
      await faulty.waitForLog(follower, completed, from);
      await faulty.waitForEvent(leader, { node: follower, target: "etcd", outcome: "succeeded" });
      assert.equal(await faulty.metric(follower, 'fault_tolerance_healing_attempts_total{target="etcd"}'), 1);
      assert.equal(await faulty.metric(follower, 'fault_tolerance_healing_successes_total{target="etcd"}'), 1);
    });

    await t.test("hung: it is restarted after the other members grant the disruption budget", async () => {
      await nodes.ready();
      const from = faulty.logLength(follower);
      const pid = await faulty.etcdPid(follower);
      process.kill(pid, "SIGSTOP");
      const line = await faulty.waitForLog(follower, `${completed}: etcd is responding again`, from);
      assert.equal(line["action"], "restart-etcd");
      assert.notEqual(await faulty.etcdPid(follower), pid);
      await nodes.ready();
      const event = await faulty.waitForEvent(leader, {
        node: follower,
        reason: String(line["because"]),
        outcome: "succeeded",
      });
      assert.equal(event.strategy, "service_restart");
      assert.equal(await faulty.metric(follower, 'fault_tolerance_healing_attempts_total{target="etcd"}'), 2);
      assert.ok(((await faulty.metric(follower, "fault_tolerance_healing_success_rate")) ?? 0) > 0);
      t.diagnostic(
        `a hung etcd answered again after ${String(line["took_ms"])} ms of healing: ${String(line["because"])}`,
      );
    });

    await t.test("two hang: neither is restarted without a quorum, and then only one", async () => {
      await faulty.waitForFreeBudget(leader);
      const first = await faulty.etcdPid(follower);
      const second = await faulty.etcdPid(other);
      const from = new Map(nodes.others().map((id) => [id, faulty.logLength(id)]));
      process.kill(first, "SIGSTOP");
      process.kill(second, "SIGSTOP");
      for (const id of [follower, other]) await faulty.waitForLog(id, "Healing attempt skipped", from.get(id));
      assert.deepEqual([await faulty.etcdPid(follower), await faulty.etcdPid(other)], [first, second]);
      process.kill(first, "SIGCONT");
      await faulty.waitForLog(other, `${completed}: etcd is responding again`, from.get(other));
      assert.equal(await faulty.etcdPid(follower), first, "the one that came back by itself was left alone");
      assert.notEqual(await faulty.etcdPid(other), second);
      await nodes.ready();
      assert.ok(((await faulty.metric(other, 'fault_tolerance_healing_refused_total{reason="quorum"}')) ?? 0) > 0);
    });

    await t.test("a leader with a stalled event loop transfers leadership", async () => {
      await faulty.waitForFreeBudget(leader);
      const stalled = await nodes.leader();
      const from = faulty.logLength(stalled);
      process.kill(faulty.nodePid(stalled), "SIGSTOP");
      await delay(5_500);
      process.kill(faulty.nodePid(stalled), "SIGCONT");
      const line = await faulty.waitForLog(stalled, completed, from);
      assert.equal(line["target"], "leadership");
      await until("another node leads", 180_000, async () => ((await nodes.leader()) === stalled ? undefined : true));
      t.diagnostic(String(line["because"]));
    });

    await t.test("nothing happens if self-healing is disabled", async () => {
      const [now, victim] = await faulty.byRole();
      await faulty.waitForFreeBudget(now);
      for (const id of nodes.others()) {
        const { enabled } = await nodes.expectOk(id, "/api/v1/config/fault-tolerance/disable", { method: "POST" });
        assert.equal(enabled, false);
      }
      const before = await faulty.healingEvents(now);
      const attempts = await faulty.metric(victim, 'fault_tolerance_healing_attempts_total{target="etcd"}');
      const pid = await faulty.etcdPid(victim);
      process.kill(pid, "SIGSTOP");
      // Three times as long as detection took before.
      await delay(15_000);
      assert.equal(await faulty.etcdPid(victim), pid);
      assert.equal(await faulty.metric(victim, 'fault_tolerance_healing_attempts_total{target="etcd"}'), attempts);
      assert.equal(await faulty.metric(victim, "fault_tolerance_health_score"), undefined);
      assert.equal(await faulty.metric(victim, 'fault_tolerance_enabled{feature="self_healing"}'), 0);
      process.kill(pid, "SIGCONT");
      await nodes.ready();
      assert.equal((await faulty.healingEvents(now)).length, before.length);
      await nodes.expectOk(victim, "/api/v1/config/fault-tolerance/enable", { method: "POST" });
      await until("its health is looked at again", 60_000, async () =>
        faulty.metric(victim, "fault_tolerance_health_score"),
      );
    });
  },
);

test("the quota alarm clears once space is available again", { timeout: 600_000 }, async (t) => {
  const consensus = { quota: "64Mi" };
  const faulty = await FaultyCluster.start(t, { consensus });
  const { nodes } = faulty;
  const leader = await nodes.leader();
  const value = "x".repeat(200_000);
  let written = 0;
  for (let full = false; !full; written += 1) {
    const { status, body } = await nodes.request(leader, `/api/v1/kv/filling/${written}`, {
      method: "PUT",
      body: value,
    });
    full = status === 503 && /quota/.test(JSON.stringify(body));
    assert.ok(full || status < 300, `${status} ${JSON.stringify(body)}`);
    assert.ok(written < 1_000, "the quota holds nothing back");
  }
  const from = faulty.logLength(leader);
  for (let key = 0; key < written; key += 1)
    await nodes.request(leader, `/api/v1/kv/filling/${key}`, { method: "DELETE" });
  await raiseNoSpaceAlarm(nodes);
  const healed = await until("a leader has taken the alarm away", 720_000, () =>
    Promise.resolve(
      nodes
        .others()
        .flatMap((id) =>
          faulty.findLogs(id, completed, id === leader ? from : 0).filter(({ target }) => target === "space"),
        )[0],
    ),
  );
  t.diagnostic(`${written} values filled it; ${String(healed["msg"])} in ${String(healed["took_ms"])} ms`);
  await nodes.put(leader, "after", 1);
  await nodes.ready();
});

test("the leader stays if all members stall", { timeout: 300_000 }, async (t) => {
  const faulty = await FaultyCluster.start(t);
  const [leader] = await faulty.byRole();
  const pids = faulty.nodes.others().map((id) => faulty.nodePid(id));
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  await delay(5_500);
  for (const pid of pids) process.kill(pid, "SIGCONT");
  // Twice as long as a transfer takes to start.
  await delay(25_000);
  assert.deepEqual(faulty.findLogs(leader, completed), []);
  assert.equal(await faulty.nodes.leader(), leader);
});
