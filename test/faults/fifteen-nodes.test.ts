/** Fifteen nodes, half of them killed at once. Needs about 3 GB of memory. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Random, testSeed as seed } from "../support/random.ts";
import { describeFifteenNodes, questions, runFifteenNodes, type Phase } from "./fifteen-nodes.ts";

test("fifteen nodes, half of them killed", { timeout: 600_000 }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-faults-"));
  const run = await runFifteenNodes(directory, new Random(seed));
  for (const line of describeFifteenNodes(run)) t.diagnostic(line);
  const [whole, half, minority, back] = run.phases;
  // Half of the nodes still serve requests, because four of seven members are a quorum.
  for (const phase of [whole, half, back]) for (const question of questions) serves(phase, question);
  onlySays(minority, "stale read", "200");
  onlySays(minority, "linearizable read", "503 no-quorum");
  onlySays(minority, "write", "503 no-quorum");
  assert.deepEqual(run.lost, []);
  rmSync(directory, { recursive: true, force: true });
});

/** Fifteen nodes on two cores stall briefly, which triggers elections. The resulting rejections are transient. */
const passing = new Set(["503 overloaded", "503 no-quorum", "503 store-unavailable"]);

/** No response is wrong, and at least three of four requests succeed on the first try. */
function serves(phase: Phase | undefined, question: (typeof questions)[number]): void {
  for (const role of ["member", "gateway"] as const) {
    const where = `${phase?.name ?? ""}: ${question} at a ${role}`;
    const answers = Object.entries(phase?.answers[role][question] ?? {});
    const others = answers.filter(([said]) => said !== "200" && !passing.has(said));
    assert.deepEqual(others, [], where);
    const count = answers.reduce((sum, [, times]) => sum + times, 0);
    const served = answers.find(([said]) => said === "200")?.[1] ?? 0;
    assert.ok(count > 0 && served >= 0.75 * count, `${where}: ${served} of ${count}`);
  }
}

function onlySays(phase: Phase | undefined, question: (typeof questions)[number], said: string): void {
  for (const role of ["member", "gateway"] as const) {
    const answers = Object.keys(phase?.answers[role][question] ?? {});
    assert.deepEqual(answers, [said], `${phase?.name ?? ""}: ${question} at a ${role}`);
  }
}
