/** Permanent loss of a majority and its disks, and the commands that recover the cluster. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Random, testSeed as seed } from "../support/random.ts";
import { describeLostQuorum, runLostQuorum, type RecoveryMethod } from "./lost-quorum.ts";

const runs: readonly { members: 3 | 5; way: RecoveryMethod }[] = [
  { members: 3, way: "restore-data" },
  { members: 3, way: "force-single" },
  { members: 5, way: "restore-data" },
];

for (const { members, way } of runs) {
  test(`${members} members, a majority lost permanently, ${way}`, { timeout: 400_000 }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), "quorumkit-faults-"));
    const run = await runLostQuorum(directory, members, way, new Random(seed));
    for (const line of describeLostQuorum(run)) t.diagnostic(line);
    assert.equal(run.refused, "503 no-quorum");
    assert.equal(run.stale, "200 true");
    assert.ok(run.acknowledged.length > 0, "nothing was written");
    assert.ok(Number.isSafeInteger(run.covered) && run.covered > 0, "the command does not say what came back");
    assert.deepEqual(run.missing, [], "acknowledged writes that the command says came back are not there");
    assert.deepEqual(run.surplus, [], "there is what came after the revision that the command names");
    const lost = run.acknowledged.filter(({ revision }) => revision > run.covered);
    // A survivor may have been part of every majority, in which case it has all writes.
    if (way === "restore-data")
      assert.ok(lost.length > 0, "nothing was lost: the run does not show that it would be said");
    const highest = run.acknowledged.at(-1)?.revision ?? 0;
    assert.ok(run.next > highest, `revision ${run.next} was given again: ${highest} was acknowledged before the loss`);
    rmSync(directory, { recursive: true, force: true });
  });
}
