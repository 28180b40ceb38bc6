import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "./testing/etcd-members.ts";
import { startTestCluster } from "./testing/in-process-cluster.ts";

const value = "the-value-that-a-bad-disk-will-change";

test("identifies the member whose database file was corrupted", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const [victim = "", third = ""] = [...cluster.nodes.keys()].filter((name) => name !== leader);
  const client = cluster.members.client(leader);
  t.after(() => {
    client.close();
  });
  await client.txn({ success: [{ request_put: { key: Buffer.from("kv/a"), value: Buffer.from(value) } }] });
  const requested = cluster.node(third);
  await until(async () => (await requested.integrity.check()).members.every(({ state }) => state === "equal"));
  assert.equal(requested.integrity.last?.status, "consistent");

  const file = join(cluster.members.member(victim).dataDirectory, "member", "snap", "db");
  await until(async () => (await readFile(file)).includes(value));
  await cluster.members.kill(victim);
  const without = await requested.integrity.check();
  assert.equal(without.members.find(({ name }) => name === victim)?.state, "unreachable");
  assert.equal(without.status, "consistent");

  const bytes = await readFile(file);
  for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value, at + 1)) bytes.write("THE", at);
  await writeFile(file, bytes);
  cluster.members.run(victim, cluster.members.all, "existing");
  await cluster.members.waitForLeader({ name: victim });

  const report = await requested.integrity.check();
  assert.equal(report.status, "divergent");
  assert.deepEqual(report.differing, [victim]);
  assert.equal(requested.integrity.last, report);
  assert.equal(requested.stats().integrityOk, false);
  await requested.integrity.check();
  await until(async () => (await requested.events({ limit: 10, types: ["integrity-failure"] })).length > 0);
  const failures = await requested.events({ limit: 10, types: ["integrity-failure"] });
  assert.equal(failures.length, 1);
  const [failure] = failures;
  assert.deepEqual(failure?.event.type === "integrity-failure" && failure.event.nodes, [victim]);

  // etcd's leader assumes that its own data is correct, so its alarm may name any member or none.
  const { members } = await requested.membership.members();
  const idOf = (name: string) => members.find(({ nodeId }) => nodeId === name)?.id ?? "";
  for (const id of ["0", idOf(third)]) await client.activateAlarm(id, "CORRUPT");
  assert.deepEqual((await requested.integrity.check()).differing, [victim]);
  const { alarms } = await client.alarms();
  assert.deepEqual(
    alarms.map(({ memberID }) => memberID),
    [idOf(victim)],
    "the alarm is with the one that differs",
  );
  await cluster.node(leader).membership.removeNode(victim, { force: false });
  assert.deepEqual((await client.alarms()).alarms, []);
});

test("does not report divergence if a compaction runs between the hash requests", async (t) => {
  const cluster = await startTestCluster(t, 3);
  const leader = await cluster.leader();
  const client = cluster.members.client(leader);
  t.after(() => {
    client.close();
  });
  const put = { request_put: { key: Buffer.from("kv/a"), value: Buffer.from("1") } };
  for (let round = 0; round < 10; round += 1) {
    const { header } = await client.txn({ success: [put] });
    const [report] = await Promise.all([
      cluster.node(leader).integrity.check(),
      client.compact(Number(header.revision)),
    ]);
    assert.notEqual(report.status, "divergent", report.reason ?? "");
  }
});
