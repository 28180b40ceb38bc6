/** Runs a scenario from an empty folder to the verdict. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { checkHistory, type CheckerReport, type Verdict } from "./checker.ts";
import { recordFinalReads, runClient } from "./clients.ts";
import { Cluster } from "./cluster.ts";
import type { Member } from "./configs.ts";
import type { Fault } from "./faults.ts";
import { History } from "./history.ts";
import { QueueLoad } from "./queue-load.ts";
import { Random } from "../support/random.ts";
import type { Scenario } from "./scenarios.ts";
import { KeyPool } from "./workloads.ts";

/** Fault-free time before the first fault and after each fault. */
const quietMilliseconds = 1_500;

export interface ScenarioSummary {
  verdict: Verdict;
  report: CheckerReport;
  /** In order of occurrence, with the number of writes acknowledged during each. */
  faults: { name: string; seconds: number; acknowledged: number; notes: string[] }[];
  /** Acknowledged writes of the whole run. */
  acknowledged: number;
  /** The longest time without an acknowledged write, in seconds. */
  longestGap: number;
  reasons: Record<string, number>;
  results: Record<string, number>;
  /** The members' integrity report at the end. */
  integrity: unknown;
}

export interface RunOptions {
  /** Holds the history and the members' files. */
  directory: string;
  seed: number;
  /** How long to inject faults, in seconds. Each fault occurs at least once regardless. */
  seconds: number;
  /** The node executable, if not this repository's. */
  entry?: string;
}

/** Runs a scenario. All processes are stopped when it returns; the folder is kept. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<ScenarioSummary> {
  const cluster = await Cluster.start(options.directory, {
    ...scenario.cluster,
    members: scenario.members,
    ...(options.entry === undefined ? {} : { entry: options.entry }),
  });
  const history = new History(join(options.directory, "history.jsonl"));
  let ended: Pick<ScenarioSummary, "faults" | "integrity">;
  try {
    const load = createLoad(scenario, cluster.members, history);
    const faults = await underLoad(scenario, load, cluster, history, new Random(options.seed), options.seconds);
    // At the end, every member must return the same data, including all acknowledged writes.
    await cluster.waitUntilReady();
    for (const [index, member] of cluster.members.entries()) {
      await load.recordFinalState(scenario.clients + index, member);
    }
    ended = { faults, integrity: await cluster.integrity() };
  } finally {
    await history.close();
    await cluster.remove();
  }
  const { verdict, report } = await checkHistory(history.file, { seconds: 120, pages: options.directory });
  const reasons = Object.fromEntries(history.counts.reasons);
  return {
    verdict,
    report,
    ...ended,
    acknowledged: history.acknowledged.length,
    longestGap: history.longestGap(),
    reasons,
    results: Object.fromEntries(history.counts.results),
  };
}

/** The clients of a run. */
interface Load {
  runClient: (number: number, stop: AbortSignal, random: Random) => Promise<void>;
  /** Runs for each member after the clients have stopped, so that the checker detects lost writes. */
  recordFinalState: (client: number, member: Member) => Promise<void>;
}

function createLoad({ workload, consistency }: Scenario, members: readonly Member[], history: History): Load {
  if (workload === "tasks") return new QueueLoad(members, history);
  const prefix = "faults/";
  const keys = new KeyPool(prefix, workload.keys);
  return {
    runClient: (number, stop, random) =>
      runClient(number, { members, workload, keys, history, consistency, stop }, random),
    recordFinalState: (client, member) => recordFinalReads(client, member, prefix, history),
  };
}

/** Runs the clients while injecting the faults in sequence. */
async function underLoad(
  scenario: Scenario,
  load: Load,
  cluster: Cluster,
  history: History,
  random: Random,
  seconds: number,
): Promise<ScenarioSummary["faults"]> {
  const stop = new AbortController();
  const clients = Promise.all(
    Array.from({ length: scenario.clients }, (_, number) => load.runClient(number, stop.signal, random.fork())),
  );
  // A failing client ends the run immediately.
  const failure = clients.then(() => new Promise<never>(() => undefined));
  try {
    return await Promise.race([injectAll(scenario.faults, cluster, history, random, seconds), failure]);
  } finally {
    stop.abort();
    await clients;
  }
}

async function injectAll(
  faults: readonly Fault[],
  cluster: Cluster,
  history: History,
  random: Random,
  seconds: number,
): Promise<ScenarioSummary["faults"]> {
  const injected: ScenarioSummary["faults"] = [];
  const end = performance.now() + seconds * 1000;
  await delay(quietMilliseconds);
  do {
    for (const fault of random.shuffle(faults)) {
      if (injected.length >= faults.length && performance.now() >= end) break;
      const from = history.now();
      const heal = await fault.inject(cluster, random);
      await delay(fault.seconds * 1000);
      const to = history.now();
      await heal();
      await cluster.waitUntilReady();
      await delay(quietMilliseconds);
      injected.push({
        name: fault.name,
        seconds: (to - from) / 1e9,
        acknowledged: history.acknowledgedBetween(from, to),
        notes: cluster.notes.splice(0),
      });
    }
  } while (performance.now() < end);
  return injected;
}
