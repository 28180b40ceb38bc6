/** etcd has detected corruption on one member: it rejects all writes, and only that member is unhealthy. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { raiseAlarm } from "../../node-runtime/cluster/testing/raise-alarm.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

interface Member {
  member_id: string;
  node_id: string;
  healthy: boolean;
}

// MAIF and Grape drain a member before they remove it, which needs writes.
for (const system of ["coordinator", "maif", "grape"]) {
  test(`${system}: an alarm affects only its member's health, and clears when the member is removed`, (t) =>
    checkAlarm(t, system));
}

async function checkAlarm(t: TestContext, system: string): Promise<void> {
  const nodes = await RunningCluster.start(t, 3, { system });
  await nodes.put("node-1", "probe", 1);
  const { members } = (await nodes.expectOk("node-1", "/api/v1/cluster/members")) as { members: Member[] };
  const third = members.find((member) => member.node_id === "node-3");
  assert.ok(third !== undefined);
  await raiseAlarm(nodes.setup("node-1").engineUrl, BigInt(`0x${third.member_id}`).toString(), "CORRUPT");

  const refused = await until("writes are refused", 90_000, async () => {
    const { status, body } = await nodes.request("node-1", "/api/v1/kv/a", { method: "PUT", body: 1 });
    return status === 503 ? (body as { outcome: string; detail: string }) : undefined;
  });
  assert.equal(refused.outcome, "not-applied");
  assert.match(refused.detail, /until that member is removed/);
  for (const id of nodes.others()) {
    await nodes.readiness(id, ({ status, reasons }) => status === 200 && /differs/.test(reasons.join()));
    assert.equal((await nodes.request(id, "/api/v1/health")).status, 200, "a restart wouldn't help");
    assert.equal((await nodes.expectOk(id, "/api/v1/kv/probe"))["value"], 1);
    const health = await until("the member poll shows it", 90_000, async () => {
      const { quorum, reason } = (await nodes.expectOk(id, "/api/v1/cluster/health")) as {
        quorum: { healthy: number };
        reason: string | null;
      };
      return quorum.healthy === 2 ? reason : undefined;
    });
    assert.match(health ?? "", /^node-3 has data that differs from the other members/);
  }
  await nodes.expectError("node-1", "/admin/cluster/force-recovery", { method: "POST" });
  const repair = await nodes.expectOk("node-1", "/admin/cluster/repair", { method: "POST" });
  assert.equal(repair["state"], "needed");
  assert.match(JSON.stringify(repair["procedure"]), /recover corrupted --config node\.yaml --node node-3/);

  // A node that is restarted now recovers, and leadership can be transferred to it.
  await nodes.stop("node-2");
  nodes.launch("node-2");
  await nodes.ready(["node-2"]);
  await until("node-2 leads", 90_000, async () => {
    const request = { method: "POST", body: { target_node: "node-2" } };
    return (await nodes.request("node-1", "/api/v1/cluster/transfer-leadership", request)).status === 200 || undefined;
  });

  await until("node-3 is removed", 90_000, async () => {
    const request = { method: "POST", body: { node_id: "node-3" } };
    const { status, body } = await nodes.request("node-1", "/api/v1/cluster/remove-node", request);
    if (status !== 200) t.diagnostic(JSON.stringify(body));
    return status === 200 || undefined;
  });
  await nodes.put("node-1", "after", 1);
  assert.equal((await nodes.expectOk("node-2", "/api/v1/cluster/integrity"))["status"], "consistent");
  await nodes.ready(["node-1", "node-2"]);
}
