/** `--only overload`: a cluster under too much load, and the most expensive single requests. */
import { type Cost, searchCosts, weigh } from "../../overload/search.ts";
import { type System, systems } from "../../overload/systems.ts";
import { testSeed } from "../../support/random.ts";
import { toCleanupScope } from "../../support/temporary.ts";
import { measureCluster } from "./cluster.ts";

export interface OverloadReport extends Awaited<ReturnType<typeof measureCluster>> {
  seed: number;
  /** The five most expensive of each system. */
  requests: (Cost & { system: System })[];
}

export async function measureOverload(seconds: number, command: string): Promise<OverloadReport> {
  const requests: OverloadReport["requests"] = [];
  await using resources = new AsyncDisposableStack();
  for (const system of systems) {
    const costs = await searchCosts(toCleanupScope(resources), system, { command, seed: testSeed, finalists: 3 });
    requests.push(...costs.slice(0, 5).map((cost) => ({ ...cost, system })));
  }
  return { ...(await measureCluster(toCleanupScope(resources), command, seconds)), seed: testSeed, requests };
}

export function describeOverload({ phases, restarts, leaderChanges, seed, requests }: OverloadReport): string {
  const row = (cells: readonly (string | number)[], name: string): string =>
    `${cells.map((cell) => String(cell).padStart(9)).join("")}  ${name}`;
  return [
    row(["sent/s", "ok/s", "shed", "failed", "p99 ms", "ratio"], "phase"),
    ...phases.map(({ name, sentPerSecond, perSecond, shed, failed, p99Milliseconds, ratio, target }) => {
      const failures = Object.values(failed).reduce((sum, count) => sum + count, 0);
      const notes = (target ? ` (target: ${target})` : "") + (failures > 0 ? ` ${JSON.stringify(failed)}` : "");
      return row([sentPerSecond, perSecond, shed, failures, p99Milliseconds, ratio?.toFixed(2) ?? ""], name + notes);
    }),
    `${restarts} restarts, ${leaderChanges} leader changes`,
    "",
    row(["status", "CPU ms", "stall ms", "MB"], `request (TEST_SEED=${seed}; target: 1,000 ms and 200 MB)`),
    ...requests.map((cost) => {
      const verdict = cost.fault ?? (weigh(cost) < 1 ? "ok" : "above the target");
      return row(
        [cost.status, cost.cpuMilliseconds, cost.stallMilliseconds, cost.megabytes],
        `${cost.system} ${cost.name}: ${verdict}`,
      );
    }),
  ].join("\n");
}
