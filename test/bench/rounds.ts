/**
 * Compares servers on a host whose speed varies from minute to minute. They take the same load in turn over several rounds,
 * and ratios are computed only within a round.
 */
import { readFile } from "node:fs/promises";
import { cpuSeconds } from "./processes.ts";
import { type Generator, type Kind, measure, type Measurement, percentile } from "./measure.ts";

/** One load on one set of servers. */
export interface Scenario {
  name: string;
  generator: Generator;
  addresses: readonly string[];
  kind: Kind;
  /** The server processes. Their children count too. */
  pids: readonly number[];
}

/** A scenario that runs its own load generator. */
export interface CustomScenario extends Pick<Scenario, "name" | "pids"> {
  measure: () => Promise<Measurement>;
}

export interface LoadStats {
  perSecond: number;
  p50Milliseconds: number;
  p99Milliseconds: number;
  /** CPU time per successful request. */
  serverMicroseconds: number;
  clientMicroseconds: number;
  refused: number;
}

/** Each round has one measurement per scenario, in the order of `names`. */
export interface Rounds {
  clients: number;
  names: string[];
  rounds: LoadStats[][];
  /** Number of rounds discarded because of host noise. */
  disturbed: number;
  /** True if every round was disturbed, in which case `rounds` holds those. */
  onlyDisturbed: boolean;
}

/** The number of clients at which the targets are evaluated. */
export const manyClients = 64;
/** Reads get cheaper for several seconds while V8 compiles them. */
const warmUpSeconds = 10;
/** A round is disturbed if other programs and CPU steal took more than this share of the host. */
const disturbedShare = 0.1;

export async function warmUp(scenarios: readonly Scenario[]): Promise<void> {
  for (const { generator, addresses, kind } of scenarios)
    await measure(generator, addresses, kind, manyClients, warmUpSeconds);
}

/** Runs `count` rounds, and replaces disturbed ones until `maxCount` have run. */
export async function runRounds(
  scenarios: readonly (Scenario | CustomScenario)[],
  clients: number,
  seconds: number,
  count: number,
  maxCount = 2 * count,
): Promise<Rounds> {
  const all = [...new Set(scenarios.flatMap(({ pids }) => pids))];
  const clean: LoadStats[][] = [];
  const disturbed: LoadStats[][] = [];
  for (let round = 0; clean.length < count && round < maxCount; round += 1) {
    const stats = new Map<Scenario | CustomScenario, LoadStats>();
    let worst = 0;
    // Alternate the order, because the first is slightly slower.
    for (const scenario of round % 2 === 0 ? scenarios : scenarios.toReversed()) {
      const { foreignShare, ...own } = await load(scenario, all, clients, seconds);
      stats.set(scenario, own);
      worst = Math.max(worst, foreignShare);
    }
    (worst > disturbedShare ? disturbed : clean).push(scenarios.flatMap((scenario) => stats.get(scenario) ?? []));
  }
  const onlyDisturbed = clean.length === 0;
  const names = scenarios.map(({ name }) => name);
  return { clients, names, rounds: onlyDisturbed ? disturbed : clean, disturbed: disturbed.length, onlyDisturbed };
}

async function load(
  scenario: Scenario | CustomScenario,
  all: readonly number[],
  clients: number,
  seconds: number,
): Promise<LoadStats & { foreignShare: number }> {
  const sampleCpu = () => Promise.all([sumCpuSeconds(scenario.pids), sumCpuSeconds(all), readHostCpuTime()]);
  const [ownBefore, allBefore, before] = await sampleCpu();
  const measured = await ("measure" in scenario
    ? scenario.measure()
    : measure(scenario.generator, scenario.addresses, scenario.kind, clients, seconds));
  const [ownAfter, allAfter, after] = await sampleCpu();
  const {
    answered: responded,
    perSecond,
    p50Milliseconds,
    p99Milliseconds,
    clientMicroseconds,
    refused,
    lifeSeconds,
    serverSeconds = ownAfter - ownBefore,
  } = measured;
  const foreign = after.taken - before.taken - (allAfter - allBefore) - lifeSeconds;
  return {
    perSecond,
    p50Milliseconds,
    p99Milliseconds,
    clientMicroseconds,
    refused,
    serverMicroseconds: Math.round((1e6 * serverSeconds) / Math.max(1, responded)),
    foreignShare: foreign / (after.total - before.total),
  };
}

/** Returns the total CPU time of these processes and their children. */
export async function sumCpuSeconds(pids: readonly number[]): Promise<number> {
  return (await Promise.all(pids.map(cpuSeconds))).reduce((sum, seconds) => sum + seconds, 0);
}

/** Returns the CPU time of all cores in seconds. Steal time counts as taken. */
async function readHostCpuTime(): Promise<{ total: number; taken: number }> {
  const ticks = (await readFile("/proc/stat", "utf8")).split(/\s+/, 9).slice(1).map(Number);
  const total = ticks.reduce((sum, value) => sum + value, 0);
  const [, , , idle = 0, waiting = 0] = ticks;
  return { total: total / 100, taken: (total - idle - waiting) / 100 };
}

/** Returns the median over all rounds of a metric's ratio between two scenarios. */
export function medianRatio({ names, rounds }: Rounds, metric: keyof LoadStats, of: string, to: string): number {
  const valueIn = (round: LoadStats[], name: string): number => round[names.indexOf(name)]?.[metric] ?? Number.NaN;
  const ratios = rounds.map((round) => valueIn(round, of) / valueIn(round, to));
  return Number(percentile(ratios, 0.5).toFixed(2));
}

/** Formats the medians as a table. */
export function describeRounds(all: readonly Rounds[]): string {
  const shown = [
    "perSecond",
    "p50Milliseconds",
    "p99Milliseconds",
    "serverMicroseconds",
    "clientMicroseconds",
  ] as const;
  return [
    formatRow(["", "clients", "per s", "p50 ms", "p99 ms", "server µs", "client µs", "refused"]),
    ...all.flatMap(({ clients, names, rounds, disturbed, onlyDisturbed }) => [
      ...names.map((name, scenario) => {
        const values = (metric: keyof LoadStats): number[] => rounds.map((round) => round[scenario]?.[metric] ?? 0);
        const refused = values("refused").reduce((sum, count) => sum + count, 0);
        return formatRow([name, clients, ...shown.map((metric) => percentile(values(metric), 0.5)), refused]);
      }),
      describeDisturbance({ rounds, disturbed, onlyDisturbed }),
    ]),
  ].join("\n");
}

export function formatRow([name = "", ...cells]: readonly (string | number)[]): string {
  return [String(name).padEnd(18), ...cells.map((cell) => String(cell).padStart(11))].join("");
}

export function describeDisturbance({ rounds, disturbed, onlyDisturbed }: Omit<Rounds, "clients" | "names">): string {
  return onlyDisturbed
    ? `  all ${disturbed} rounds were disturbed by other programs: these figures say little`
    : `  medians of ${rounds.length} rounds; ${disturbed} disturbed by other programs are left out`;
}
