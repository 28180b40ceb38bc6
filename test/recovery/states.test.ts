/** Members whose state differs from the others' although every process is healthy: one lags, and one has diverged. */
import assert from "node:assert/strict";
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { raiseAlarm } from "../../node-runtime/cluster/testing/raise-alarm.ts";
import { slowSyncs } from "../support/disk.ts";
import { until } from "../support/until.ts";
import { findingNames, RecoveryCluster, type Diagnosis } from "./recovery-cluster.ts";

function getActionResult({ findings }: Diagnosis, condition: string) {
  return findings.find((finding) => finding.condition === condition)?.done;
}

/** Long enough that nothing reaches the disk while recovery runs its checks. */
const stallMilliseconds = 60_000;

test("a follower with a stalled disk is reported as a slow follower, is left untouched, and catches up", async (t) => {
  if (process.getuid?.() !== 0) {
    t.skip("needs root");
    return;
  }
  const running = await RecoveryCluster.start(t, 3);
  const leader = await running.leader();
  const [slow = ""] = running.others(leader);
  const [engine = 0] = await running.processes(slow, "engine");
  // Stall only its WAL: stalling the database would hang all of etcd.
  const log = join(running.setup(slow).dataDirectory, "etcd", "member", "wal");
  const [segment = ""] = (await readdir(log)).filter((name) => name.endsWith(".wal"));
  const end = await slowSyncs(engine, stallMilliseconds, join(log, segment));
  t.after(end);
  // Only a lag of more than 100 log entries is reported, and concurrent writes would share entries.
  for (let index = 0; index < 150; index += 1) await running.write(leader, `while-slow-${index}`, "1");

  const seen = await running.recover(slow);
  assert.ok(findingNames(seen).includes(`slow-follower ${slow}`), seen.stdout);
  const { evidence } = seen.findings.find(({ condition }) => condition === "slow-follower") ?? { evidence: [] };
  t.diagnostic(evidence.join("; "));
  assert.match(evidence.join(), /is \d+ log entries behind \(\d+ at the previous check\) and is not catching up/);

  const before = await running.processes(slow);
  const acted = await running.recover(slow, "--act");
  assert.equal(getActionResult(acted, "slow-follower"), null, acted.stdout + acted.stderr);
  await end();
  await running.ready();
  await running.assertNoDataLoss();
  assert.deepEqual(await running.processes(slow), before);
  const after = await running.recover(slow);
  assert.deepEqual(findingNames(after), [], after.stdout);
});

test("a diverged follower is detected by its hash, and its data is replaced with the others' data", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  const leader = await running.leader();
  const [other = ""] = running.others(leader);
  await corruptState(running, other);

  const seen = await running.recover(other);
  assert.deepEqual(findingNames(seen), [`state-divergence ${other}`], seen.stdout);
  const acted = await running.recover(other, "--act");
  assert.equal(getActionResult(acted, "state-divergence")?.ok, true, acted.stdout + acted.stderr);
  await running.ready();
  await running.assertNoDataLoss();
  const healed = await running.recover(other);
  assert.deepEqual(findingNames(healed), [], healed.stdout);
});

test("a diverged leader blames a correct member: that member is left untouched, and the leader is replaced", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  const leader = await running.leader();
  const [accused = ""] = running.others(leader);
  await corruptState(running, leader);
  const { body } = await running.request(accused, "/api/v1/cluster/members");
  const { members } = body as { members: { node_id: string; member_id: string }[] };
  const id = members.find((member) => member.node_id === accused)?.member_id ?? "";
  await raiseAlarm(running.setup(leader).engineUrl, BigInt(`0x${id}`).toString(), "CORRUPT");

  const moved = await running.recover(accused, "--act");
  assert.deepEqual(findingNames(moved), [`state-divergence ${leader}`], moved.stdout);
  assert.equal(moved.findings[0]?.action, "move-leadership", moved.stdout);
  const replaced = await running.recover(leader, "--act");
  assert.equal(replaced.findings[0]?.action, "replace-data", replaced.stdout);
  assert.equal(getActionResult(replaced, "state-divergence")?.ok, true, replaced.stdout + replaced.stderr);
  await running.ready();
  await running.write(accused, "after", "1");
  await running.assertNoDataLoss();
});

test("an alarm without a member is left to the operator, and clears when the operator replaces a member", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  await running.write("node-1", "before", "1");
  await raiseAlarm(running.setup("node-1").engineUrl, "0", "CORRUPT");
  const acted = await running.recover("node-3", "--act");
  assert.deepEqual(findingNames(acted), ["state-divergence cluster"], acted.stdout);
  const [finding] = acted.findings;
  assert.deepEqual([finding?.action, finding?.done], [null, null]);
  assert.match(finding?.guide.join() ?? "", /recover replace --config node.yaml --node <its id> --force --yes/);

  const config = running.setup("node-3").file;
  const replaced = await running.command(
    "recover",
    "replace",
    "--config",
    config,
    "--node",
    "node-3",
    "--force",
    "--yes",
  );
  assert.equal(replaced.code, 0, replaced.stdout + replaced.stderr);
  await running.ready();
  await running.write("node-2", "after", "1");
  await running.assertNoDataLoss();
});

/** Corrupts one member's data under a running etcd, as a bad disk would. Only a comparison can detect it. */
async function corruptState(running: RecoveryCluster, id: string): Promise<void> {
  const marker = "the-value-before";
  await running.write(id, "altered", marker);
  await running.writeMany(id, "more", 100);
  const database = join(running.setup(id).dataDirectory, "etcd", "member", "snap", "db");
  // A page write that was in flight may overwrite the change, so repeat it.
  await until("the states differ", 90_000, async () => {
    await replaceInFile(database, marker, "the-value-altred");
    const { body } = await running.request(id, "/api/v1/cluster/integrity");
    assert.equal((body as { status: string }).status, "divergent", JSON.stringify(body));
    return true;
  });
}

/** Overwrites every occurrence of a string in a file with a string of the same length, in place. */
async function replaceInFile(path: string, text: string, by: string): Promise<void> {
  const file = await open(path, "r+");
  try {
    const content = await file.readFile();
    for (let at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
      // etcd may have reused the page in the meantime.
      const { buffer } = await file.read(Buffer.alloc(text.length), 0, text.length, at);
      if (buffer.toString() === text) await file.write(by, at, "utf8");
    }
  } finally {
    await file.close();
  }
}
