/** Fifteen nodes, half of them killed at once. Needs about 3 GB of memory. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Random, testSeed as seed } from "../support/random.ts";
import { describeFifteenNodes, requestKinds, runFifteenNodes, type Phase } from "./fifteen-nodes.ts";

test("fifteen nodes, half of them killed", { timeout: 600_000 }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "quorumkit-faults-"));
  const run = await runFifteenNodes(directory, new Random(seed));
  for (const line of describeFifteenNodes(run)) t.diagnostic(line);
  const [healthy, half, minority, recovered] = run.phases;
  // Half of the nodes still serve requests, because four of seven members are a quorum.
  for (const phase of [healthy, half, recovered]) for (const kind of requestKinds) assertServes(phase, kind);
  assertOnlyResponse(minority, "stale read", "200");
  assertOnlyResponse(minority, "linearizable read", "503 no-quorum");
  assertOnlyResponse(minority, "write", "503 no-quorum");
  assert.deepEqual(run.lost, []);
  rmSync(directory, { recursive: true, force: true });
});

/** Fifteen nodes on two cores stall briefly, which triggers elections. The resulting rejections are transient. */
const transient = new Set(["503 overloaded", "503 no-quorum", "503 store-unavailable"]);

/** No response is wrong, and at least three of four requests succeed on the first try. */
function assertServes(phase: Phase | undefined, kind: (typeof requestKinds)[number]): void {
  for (const role of ["member", "gateway"] as const) {
    const where = `${phase?.name ?? ""}: ${kind} at a ${role}`;
    const responses = Object.entries(phase?.answers[role][kind] ?? {});
    const others = responses.filter(([expected]) => expected !== "200" && !transient.has(expected));
    assert.deepEqual(others, [], where);
    const count = responses.reduce((sum, [, times]) => sum + times, 0);
    const served = responses.find(([expected]) => expected === "200")?.[1] ?? 0;
    assert.ok(count > 0 && served >= 0.75 * count, `${where}: ${served} of ${count}`);
  }
}

function assertOnlyResponse(phase: Phase | undefined, kind: (typeof requestKinds)[number], expected: string): void {
  for (const role of ["member", "gateway"] as const) {
    const responses = Object.keys(phase?.answers[role][kind] ?? {});
    assert.deepEqual(responses, [expected], `${phase?.name ?? ""}: ${kind} at a ${role}`);
  }
}
