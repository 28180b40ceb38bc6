/** How a cluster behaves when its storage quota is exhausted, and how it recovers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { raiseNoSpaceAlarm } from "../support/no-space-alarm.ts";
import { nodeCommand, nodeEnvironment, RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

const large = "x".repeat(200_000);
const quota = { consensus: { quota: "64Mi" } };
/** Self-healing would hide the manual steps. */
const noSelfHealing = { fault_tolerance: { self_healing: { enabled: false } } };

interface Written {
  key: string;
  status: number;
  outcome: string | undefined;
}

/**
 * Creates keys concurrently through all nodes until a write is rejected.
 * @returns the last writes
 */
async function fill(nodes: RunningCluster, prefix: string, concurrency: number): Promise<Written[]> {
  const headers = { "if-none-match": "*" };
  for (let round = 0; round < 500; round += 1) {
    const written = await Promise.all(
      Array.from({ length: concurrency }, async (_, index): Promise<Written> => {
        const key = `${prefix}-${round}-${index}`;
        const id = `node-${(index % 3) + 1}`;
        const { status, body } = await nodes.request(id, `/api/v1/kv/${key}`, { method: "PUT", body: large, headers });
        return { key, status, outcome: (body as { outcome?: string }).outcome };
      }),
    );
    if (written.some(({ status }) => status !== 200)) return written;
  }
  throw new Error("the quota was never used up");
}

test("rewriting the same keys never exhausts the quota", async (t) => {
  const nodes = await RunningCluster.start(t, 3, { ...quota, ...noSelfHealing });
  // Four times the quota.
  for (let count = 0; count < 1_300; count += 1) await nodes.put(`node-${(count % 3) + 1}`, `one-${count % 3}`, large);
  assert.equal((await nodes.readiness("node-1")).reasons.length, 0);
});

test("with a full quota, nodes serve reads, reject writes, restart, and accept writes after free-space", async (t) => {
  const nodes = await RunningCluster.start(t, 3, { ...quota, ...noSelfHealing });
  await nodes.put("node-1", "probe", 1);
  const last = await fill(nodes, "full", 24);
  for (const { key, status, outcome } of last) {
    if (status === 200) continue;
    assert.equal(status, 503);
    const there = (await nodes.request("node-1", `/api/v1/kv/${key}`)).status === 200;
    assert.ok(!there || outcome === "unknown", `${key} is there, and its write was called ${outcome}`);
  }
  await raiseNoSpaceAlarm(nodes);
  // Each node polls its own member for the alarm, and reports rejected writes as `unknown` until it has seen it.
  for (const id of nodes.others()) {
    const full = await nodes.readiness(id, ({ reasons }) => /quota is exhausted/.test(reasons.join()));
    assert.equal(full.status, 200);
  }

  // A single write, then several concurrent ones.
  for (const concurrency of [1, 6]) {
    const rejected = await fill(nodes, `later-${concurrency}`, concurrency);
    assert.deepEqual(
      rejected.map(({ status, outcome }) => [status, outcome]),
      rejected.map(() => [503, "not-applied"]),
    );
  }
  for (const id of nodes.others()) assert.equal((await nodes.expectOk(id, "/api/v1/kv/probe"))["value"], 1);

  await nodes.stop("node-3");
  nodes.launch("node-3");
  await nodes.ready(["node-3"]);
  assert.equal((await nodes.expectOk("node-3", "/api/v1/kv/probe"))["value"], 1);
  await until("node-3 leads", 90_000, async () => {
    const request = { method: "POST", body: { target_node: "node-3" } };
    return (await nodes.request("node-1", "/api/v1/cluster/transfer-leadership", request)).status === 200 || undefined;
  });

  const { entries } = (await nodes.expectOk("node-1", "/api/v1/kv?prefix=full-&limit=1000&keys_only=true")) as {
    entries: { key: string }[];
  };
  for (const { key } of entries) await nodes.expectOk("node-2", `/api/v1/kv/${key}`, { method: "DELETE" });
  const command = ["free-space", "--config", nodes.setup("node-1").file];
  await run(nodeCommand, command, { env: nodeEnvironment() });
  await nodes.put("node-1", "after", large);
  for (const id of nodes.others()) {
    await nodes.readiness(id, ({ status, reasons }) => status === 200 && reasons.length === 0);
  }
  const { members } = (await nodes.expectOk("node-1", "/api/v1/cluster/replication")) as {
    members: { size_bytes: number }[];
  };
  assert.ok(
    members.every(({ size_bytes: size }) => size < 10_000_000),
    JSON.stringify(members),
  );
});
