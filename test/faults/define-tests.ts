/**
 * Defines a test for each scenario. TEST_SEED repeats a run's random choices, FAULTS_SECONDS lengthens each
 * scenario, and FAULTS_SCENARIO selects scenarios by substring.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { testSeed as seed } from "../support/random.ts";
import { runScenario, type ScenarioSummary } from "./run-scenario.ts";
import type { Scenario } from "./scenarios.ts";

const seconds = readEnvNumber("FAULTS_SECONDS", () => 10);
const only = process.env["FAULTS_SCENARIO"] ?? "";

/** @param assertMore additional assertions for this scenario */
export function defineTest(scenario: Scenario, assertMore?: (summary: ScenarioSummary) => void): void {
  if (!scenario.name.includes(only)) return;
  test(scenario.name, { timeout: (seconds + 600) * 1000 }, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), "quorumkit-faults-"));
    try {
      const summary = await runScenario(scenario, { directory, seed, seconds });
      for (const line of describeSummary(summary)) t.diagnostic(line);
      assertSummary(scenario, summary);
      assertMore?.(summary);
    } catch (error) {
      const again = `TEST_SEED=${seed} FAULTS_SECONDS=${seconds} FAULTS_SCENARIO='${scenario.name}'`;
      throw new Error(
        `history, logs and pages are kept in ${directory}; again: ${again} npm run test:system -- faults`,
        {
          cause: error,
        },
      );
    }
    rmSync(directory, { recursive: true, force: true });
  });
}

function assertSummary({ consistency }: Scenario, { verdict, report, faults, integrity }: ScenarioSummary): void {
  if (consistency === "stale") {
    assert.equal(verdict, "violated", "stale reads through a partition have to be found out");
    return;
  }
  assert.equal(verdict, "linearizable", JSON.stringify(report.violations ?? report.undecided, null, 2));
  for (const { name, acknowledged } of faults) {
    assert.ok(acknowledged > 0, `no write was acknowledged during "${name}", though a majority was there`);
  }
  assert.equal((integrity as { status?: unknown }).status, "consistent", JSON.stringify(integrity));
}

function describeSummary({ report, faults, acknowledged, longestGap, reasons, results }: ScenarioSummary): string[] {
  const list = faults.map(({ name, acknowledged }) => `${name} (${acknowledged} writes meanwhile)`).join(", ");
  return [
    `${report.operations} calls on ${report.keys} keys, ${report.failed} failed, ${report.unknown} unknown; judged in ${report.seconds.toFixed(1)} s`,
    `${acknowledged} acknowledged writes; longest time without one: ${longestGap.toFixed(1)} s`,
    `faults: ${list}`,
    `ok: ${formatCounts(results)}`,
    `not ok: ${formatCounts(reasons)}`,
    ...faults.flatMap(({ name, notes }) => notes.map((note) => `${name}: ${note}`)),
  ];
}

function formatCounts(counts: Record<string, number>): string {
  return Object.entries(counts)
    .map(([name, count]) => `${name} ${count}`)
    .join(", ");
}

function readEnvNumber(name: string, fallback: () => number): number {
  const text = process.env[name] ?? "";
  if (text === "") return fallback();
  if (!/^\d{1,10}$/.test(text)) throw new Error(`${name} must be a whole number, got ${JSON.stringify(text)}`);
  return Number(text);
}
