import assert from "node:assert/strict";
import { test } from "node:test";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

/** The default consensus.request_timeout, in ms. */
const requestTimeout = 5_000;

test("members report a missing member and bootstrap the cluster once it starts", async (t) => {
  const nodes = await RunningCluster.create(t, 3);
  nodes.launch("node-1");
  nodes.launch("node-2");
  const waiting = await nodes.readiness("node-1", ({ reasons }) => /^waits for node-3: /m.test(reasons.join("\n")));
  assert.equal(waiting.status, 503);
  assert.equal(waiting.waiting_for_members, true);
  const refused = await nodes.expectError("node-1", "/api/v1/kv/a", { method: "PUT", body: 1 });
  assert.equal(refused.code, "not-ready");
  nodes.launch("node-3");
  await nodes.ready();
  assert.equal((await nodes.readiness("node-1")).waiting_for_members, false);
  await nodes.put("node-1", "a", 1);
  assert.equal((await nodes.expectOk("node-3", "/api/v1/kv/a"))["value"], 1);
  await nodes.waitForVoters("node-2", ["node-1", "node-2", "node-3"]);
});

test("transfers leadership on shutdown without losing acknowledged writes, and to a requested member", async (t) => {
  const nodes = await RunningCluster.start(t, 3);
  const first = await nodes.leader();
  const [through = "", third = ""] = nodes.others(first);
  const transferred = new AbortController();
  const writes = (async () => {
    const responses: { status: number; outcome: unknown }[] = [];
    while (!transferred.signal.aborted) {
      const { status, body } = await nodes.request(through, "/api/v1/kv/during", {
        method: "PUT",
        body: responses.length,
      });
      responses.push({ status, outcome: (body as { outcome?: unknown }).outcome });
    }
    return responses;
  })();
  assert.equal(await nodes.stop(first), 0);
  const second = await nodes.leader([through, third]);
  transferred.abort();
  const responses = await writes;
  t.diagnostic(`${responses.length} writes while the leader stopped`);
  // etcd silently drops a write that a follower forwards during the transfer, so that write is "unknown". On a busy host the
  // follower may learn of the new leader late; writes until then are rejected and not applied.
  const failed = JSON.stringify(responses.filter(({ status }) => status !== 200));
  const outcomes = responses.map(({ status, outcome }) => (status === 200 ? "done" : `${status} ${String(outcome)}`));
  assert.ok(
    outcomes.every((one) => one === "done" || one === "503 unknown" || one === "503 not-applied"),
    failed,
  );
  const unclear = outcomes.indexOf("503 unknown");
  assert.equal(unclear, outcomes.lastIndexOf("503 unknown"), failed);
  const acknowledged = outcomes.lastIndexOf("done");
  const kept = (await nodes.expectOk(third, "/api/v1/kv/during"))["value"];
  assert.ok(kept === acknowledged || (unclear > acknowledged && kept === unclear), `${String(kept)}: ${failed}`);
  assert.deepEqual(await waitForElectionEvent(nodes, through, second), { cause: "leader-stopped", previous: first });

  nodes.launch(first);
  await nodes.ready();
  const body = { target_node: first };
  const path = "/api/v1/cluster/transfer-leadership";
  // Retry until the restarted member is eligible to lead.
  const moved = await until("the leadership moves", 90_000, async () => {
    const response = await nodes.request(through, path, { method: "POST", body });
    if (response.status === 200) return response.body as Record<string, unknown>;
    assert.equal((response.body as { code: string }).code, "conflict", JSON.stringify(response.body));
    return undefined;
  });
  assert.equal(moved["leader"], first);
  assert.equal(await nodes.leader(), first);
  assert.deepEqual(await waitForElectionEvent(nodes, through, first), { cause: "transfer", previous: second });
  const unknown = await nodes.expectError(through, path, { method: "POST", body: { target_node: "node-9" } });
  assert.equal(unknown.code, "not-a-member");
  assert.match(unknown.detail, /node-9.*node-1/);
});

/** Returns the latest election that a node won, from the event history. */
function waitForElectionEvent(nodes: RunningCluster, through: string, leader: string) {
  return until(`the election of ${leader} is written down`, 60_000, async () => {
    const { elections } = await nodes.expectOk(through, "/admin/cluster/election-history");
    const [latest] = elections as { leader: string; cause: string; previous: string | null }[];
    return latest?.leader === leader ? { cause: latest.cause, previous: latest.previous } : undefined;
  });
}

test("without a quorum, a member rejects requests that need one immediately, serves stale reads and recovers automatically", async (t) => {
  const nodes = await RunningCluster.start(t, 3);
  await nodes.put("node-1", "kept", "before");
  assert.equal((await nodes.expectOk("node-3", "/api/v1/kv/kept"))["value"], "before");
  await nodes.kill("node-1");
  await nodes.kill("node-2");
  const lost = await nodes.readiness("node-3", ({ status }) => status === 503);
  assert.match(lost.reasons.join("\n"), /majority/);
  for (const method of ["PUT", "GET"]) {
    const timeout = requestTimeout;
    const question = method === "PUT" ? { method, body: "minority", timeout } : { method, timeout };
    const { code, status, outcome, detail } = await nodes.expectError("node-3", "/api/v1/kv/kept", question);
    assert.deepEqual({ code, status, outcome }, { code: "no-quorum", status: 503, outcome: "not-applied" });
    assert.match(detail, /majority.*consistency=stale/s);
  }
  const stale = await nodes.request("node-3", "/api/v1/kv/kept?consistency=stale");
  assert.equal(stale.status, 200);
  assert.equal(stale.headers["x-quorumkit-consistency"], "stale");
  assert.equal((stale.body as { value: unknown }).value, "before");

  nodes.launch("node-1");
  nodes.launch("node-2");
  await nodes.ready();
  const read = await nodes.request("node-3", "/api/v1/kv/kept");
  assert.equal(read.headers["x-quorumkit-consistency"], "linearizable");
  assert.equal((read.body as { value: unknown }).value, "before");
  await nodes.put("node-3", "kept", "after");
  for (const id of nodes.others()) assert.equal((await nodes.expectOk(id, "/api/v1/kv/kept"))["value"], "after");
});
