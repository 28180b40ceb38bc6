import assert from "node:assert/strict";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { CheckpointFile, HealingOutcomes } from "./learning.ts";

test("outcomes take effect in the next learning round, and newer ones weigh more", () => {
  const outcomes = new HealingOutcomes();
  assert.equal(outcomes.rate("restart-etcd"), 0.5);
  for (let count = 0; count < 8; count += 1) outcomes.record("restart-etcd", false);
  assert.equal(outcomes.rate("restart-etcd"), 0.5);
  assert.equal(outcomes.learn(), true);
  assert.equal(outcomes.rate("restart-etcd"), 0.1);
  assert.equal(outcomes.learn(), false);
  for (let count = 0; count < 8; count += 1) outcomes.record("restart-etcd", true);
  outcomes.learn();
  assert.ok(outcomes.rate("restart-etcd") > 0.5);
  outcomes.clear();
  assert.equal(outcomes.all().size, 0);
});

test("the checkpoint round-trips, is written only on change, and is rejected if corrupted", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-checkpoint-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const file = new CheckpointFile(directory, () => 0);
  assert.equal(await file.read(), undefined);
  const outcomes = new HealingOutcomes();
  outcomes.record("compact", true);
  outcomes.learn();
  const checkpoint = {
    outcomes: Object.fromEntries(outcomes.all()),
    performance: { latency_p95_ms: 20 },
    signals: { commit_p99_ms: 4 },
  };
  assert.equal(await file.save(checkpoint), true);
  assert.equal(await file.save(checkpoint), false);
  const read = await new CheckpointFile(directory, () => 0).read();
  assert.deepEqual(read, checkpoint);
  const restored = new HealingOutcomes();
  restored.restore(read.outcomes);
  assert.equal(restored.rate("compact"), outcomes.rate("compact"));
  assert.deepEqual(await readdir(directory), ["fault-tolerance.json"]);
  await writeFile(join(directory, "fault-tolerance.json"), '{"format":2}');
  await assert.rejects(file.read());
});
