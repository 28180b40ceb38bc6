/**
 * Measures the overhead of fault tolerance and backups while nothing fails. Nodes with all features on and all off are
 * loaded at the same time, so that host noise affects both equally (run in sequence, two processes with the same config
 * differ by 9 %). Both run the shipped program and differ only in config. Both get the same requests until the measurement
 * ends, because the first request to another route causes V8 to recompile much of the request path, which costs a tenth of
 * the following seconds.
 */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { median } from "../../node-runtime/fault-tolerance/detection/statistics.ts";
import {
  createCluster,
  createNodeSetup,
  nodeCommand,
  type NodeSetup,
  type SpawnedNode,
  startMembers,
} from "../support/running-cluster.ts";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { pinToCore, pickTwoCores } from "./cores.ts";
import { fillThroughApi } from "./fill.ts";
import { measure, percentile, readRssMegabytes } from "./measure.ts";
import { sumCpuSeconds } from "./rounds.ts";

/** The allowed overhead. */
const aims = { costPercent: 5, rssMegabytes: 20 } as const;

const clients = 64;
/** The targets apply to the standard benchmark loads. Unique values show the added cost of compression and encryption. */
const evaluatedKinds = ["write", "read"] as const;
const kinds = ["write", "unique", "read"] as const;
type Kind = (typeof kinds)[number];
const kindNames = { write: "writes", unique: "writes of unique values (not judged)", read: "reads" } as const;
/** The shortest incremental backup interval that the config allows. */
const backupSeconds = 5;
/**
 * Warm-up loads, in seconds. V8 compiles for half a minute, and again after the first clients disconnect. Writes come last,
 * so that each measured second of writes includes a second of backup work.
 */
const warmUp = [
  ["read", 5],
  ["write", 10],
  ["unique", 10],
  ["read", 5],
  ["write", 10],
] as const;

/** Whether the features are enabled. */
type Mode = "on" | "off";
const modes = ["on", "off"] as const;

/** A single node or the members of a cluster, not yet started. */
interface Deployment {
  places: readonly NodeSetup[];
  remove: () => Promise<void>;
}

interface Setup {
  create: (config: Config, command: string) => Promise<Deployment>;
  /** How often the nodes are started, since two processes of one program also differ. Each start yields one pair per kind. */
  starts: number;
  /** Whether all nodes are pinned to one core and the clients to another. */
  onOneCore: boolean;
}

/**
 * A busy process stays on its core, and a VM's cores differ in speed: single nodes differ by up to 10 % on separate cores,
 * and by a few percent on the same core. With half a core, a node's timer-driven work counts twice. The many processes of a
 * cluster spread over the cores without help.
 */
const setups = {
  lone: { create: createSingleNode, starts: 4, onOneCore: true },
  members: { create: createMembers, starts: 6, onOneCore: false },
} satisfies Record<string, Setup>;

/** Two loads measured at the same time. */
type Pair = Record<Mode, Load>;

interface Load {
  perSecond: number;
  refused: number;
  /** CPU time per successful request: of all nodes including their etcd, and of the clients. */
  nodeMicroseconds: number;
  clientMicroseconds: number;
}

/** Overhead in percent; negative if there is none. `low` and `high` are the quartiles over the pairs. */
interface Cost {
  median: number;
  low: number;
  high: number;
}

interface Comparison {
  pairs: Record<Kind, Pair[]>;
  /** Medians, with the nodes sharing the host. */
  perSecond: Record<Mode, Record<Kind, number>>;
  nodeMicroseconds: Record<Mode, Record<Kind, number>>;
  /** Throughput lost on a host that nodes and clients saturate, derived from the CPU time per request. */
  cost: Record<Kind, Cost>;
  /** The same without the clients' CPU time, for nodes that saturate a dedicated host. */
  nodeCost: Record<Kind, Cost>;
  /** Median RSS of a node after the load. For a cluster it is the largest, since one member writes the backups. */
  rssMegabytes: Record<Mode, number>;
  rssCost: number;
  /** Median idle CPU usage of all nodes of a mode, including their etcd, in percent of a core. */
  restPercent: Record<Mode, number>;
}

export interface FaultToleranceReport {
  lone_node: Comparison;
  cluster: Comparison;
  aims: typeof aims;
  /** Whether all results meet the targets. */
  within: boolean;
}

/**
 * Measures a single node, then three members.
 * @param seconds a quarter of each measurement's duration
 */
export async function measureFaultTolerance(seconds: number, program: string): Promise<FaultToleranceReport> {
  const folder = await mkdtemp(join(tmpdir(), "quorumkit-backups-"));
  try {
    const passwordFile = join(folder, "password");
    await writeFile(passwordFile, "the password of the backups of a bench", { mode: 0o600 });
    const singleBackups = join(folder, "lone");
    const clusterBackups = join(folder, "cluster");
    for (const backups of [singleBackups, clusterBackups]) await mkdir(backups);
    const single = await compare(setups.lone, seconds, createConfigs(singleBackups, passwordFile), program);
    const cluster = await compare(setups.members, seconds, createConfigs(clusterBackups, passwordFile), program);
    return { lone_node: single, cluster, aims, within: [single, cluster].every(meetsTargets) };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function meetsTargets({ pairs, cost, rssCost }: Comparison): boolean {
  const isCheap = evaluatedKinds.every((kind) => cost[kind].median <= aims.costPercent);
  return isCheap && rssCost <= aims.rssMegabytes && countRejected(pairs) === 0;
}

/** Rejected requests mean that something failed, which invalidates the measurement. */
function countRejected(pairs: Comparison["pairs"]): number {
  return kinds.flatMap((kind) => pairs[kind]).reduce((sum, { on, off }) => sum + on.refused + off.refused, 0);
}

type Config = Readonly<Record<string, unknown>>;

/** Returns configs with all of fault tolerance, checkpoints, backups and drills on, and all off. */
function createConfigs(backups: string, passwordFile: string): Record<Mode, Config> {
  const parts = ["predictive_detection", "self_healing", "redundancy", "performance_tracking", "config_adaptation"];
  const faultTolerance = (enabled: boolean): Config => ({
    enabled,
    circuit_breaker_enabled: enabled,
    ...Object.fromEntries(parts.map((part) => [part, { enabled }])),
  });
  return {
    on: {
      fault_tolerance: faultTolerance(true),
      recovery: { enabled: true },
      backup: {
        enabled: true,
        drill: { enabled: true },
        delta: { enabled: true, interval: `${backupSeconds}s` },
        storage: { type: "filesystem", path: backups, encryption: true, password_file: passwordFile },
      },
    },
    off: { fault_tolerance: faultTolerance(false), recovery: { enabled: false }, backup: { enabled: false } },
  };
}

async function createSingleNode(config: Config, command: string): Promise<Deployment> {
  const location = await createNodeSetup(config);
  return { places: [{ ...location, command }], remove: location.remove };
}

async function createMembers(config: Config, command: string): Promise<Deployment> {
  const { members, remove } = await createCluster(3);
  for (const member of members) await member.write(config);
  return { places: members.map((member) => ({ ...member, command })), remove };
}

async function compare(
  { create, starts, onOneCore }: Setup,
  seconds: number,
  config: Record<Mode, Config>,
  command: string,
): Promise<Comparison> {
  const sites = { on: await create(config.on, command), off: await create(config.off, command) };
  try {
    const rounds: Round[] = [];
    // Alternate the order: the first is slightly slower (measured: 1.4 % between nodes with the same config).
    for (let start = 0; start < starts; start += 1) {
      const order = start % 2 === 0 ? modes : modes.toReversed();
      rounds.push(await runRound(sites, seconds, { isFirst: start === 0, order, onOneCore }));
    }
    return summarize(rounds);
  } finally {
    await Promise.all(modes.map((mode) => sites[mode].remove()));
  }
}

/** Results of one start of all nodes. */
interface Round {
  pairs: Record<Kind, Pair>;
  rss: Record<Mode, number>;
  rest: Record<Mode, number>;
}

async function runRound(
  sites: Record<Mode, Deployment>,
  seconds: number,
  { isFirst, order, onOneCore }: { isFirst: boolean; order: readonly Mode[]; onOneCore: boolean },
): Promise<Round> {
  const nodes: Record<Mode, SpawnedNode[]> = { on: [], off: [] };
  for (const mode of order) nodes[mode] = await startMembers(sites[mode].places);
  const forBothModes = async <Value>(take: (mode: Mode) => Promise<Value>): Promise<Record<Mode, Value>> => {
    const values = await Promise.all(order.map(async (mode) => [mode, await take(mode)] as const));
    return Object.fromEntries(values) as Record<Mode, Value>;
  };
  const cores = onOneCore ? pickTwoCores() : undefined;
  const loadBoth = (kind: Kind, length: number) =>
    forBothModes((mode) => load(sites[mode], nodes[mode], kind, length, cores?.clients));
  try {
    if (isFirst) for (const mode of modes) await fillThroughApi(sites[mode].places[0]?.url ?? "");
    for (const [kind, length] of warmUp) await forBothModes((mode) => load(sites[mode], nodes[mode], kind, length));
    if (cores !== undefined)
      for (const { process } of [...nodes.on, ...nodes.off]) await pinToCore(process.pid, cores.servers);
    const length = backupSeconds * Math.ceil((4 * seconds) / backupSeconds);
    const write = await loadBoth("write", length);
    await loadBoth("unique", backupSeconds);
    const unique = await loadBoth("unique", length);
    // Meanwhile, the last writes are backed up.
    await loadBoth("read", 2 * backupSeconds);
    const read = await loadBoth("read", length);
    const rss = await forBothModes((mode) => largestRss(nodes[mode]));
    const rest = await forBothModes((mode) => measureIdleCpu(nodes[mode]));
    const [writer] = sites.on.places;
    // Failing backups would make the overhead look low.
    if (writer !== undefined) await waitForBackup(writer);
    return { pairs: { write, unique, read }, rss, rest };
  } finally {
    const all = [...nodes.on, ...nodes.off];
    for (const { process } of all) process.kill("SIGTERM");
    await Promise.all(all.map(({ ended }) => ended));
  }
}

async function load(
  { places: locations }: Deployment,
  nodes: readonly SpawnedNode[],
  kind: Kind,
  seconds: number,
  core?: string,
): Promise<Load> {
  const urls = locations.map(({ url }) => url);
  const before = await getTotalCpuSeconds(nodes);
  const { perSecond, clientMicroseconds, refused } = await measure("load.ts", urls, kind, clients, seconds, core);
  const used = (await getTotalCpuSeconds(nodes)) - before;
  return {
    perSecond,
    refused,
    nodeMicroseconds: roundToTenths((1e6 * used) / (perSecond * seconds)),
    clientMicroseconds,
  };
}

function roundToTenths(value: number): number {
  return Number(value.toFixed(1));
}

async function largestRss(nodes: readonly SpawnedNode[]): Promise<number> {
  return Math.max(...(await Promise.all(nodes.map(({ process }) => readRssMegabytes(process.pid)))));
}

/** Includes the nodes' etcd processes. */
function getTotalCpuSeconds(nodes: readonly SpawnedNode[]): Promise<number> {
  return sumCpuSeconds(nodes.map(({ process: { pid } }) => pid ?? 0));
}

/** Measures the idle CPU usage of nodes and their etcd, in percent of a core. */
async function measureIdleCpu(nodes: readonly SpawnedNode[]): Promise<number> {
  const before = await getTotalCpuSeconds(nodes);
  await delay(2 * backupSeconds * 1_000);
  return roundToTenths((100 * ((await getTotalCpuSeconds(nodes)) - before)) / (2 * backupSeconds));
}

function summarize(rounds: readonly Round[]): Comparison {
  const byKind = <Value>(of: (pairs: Pair[]) => Value): Record<Kind, Value> => ({
    write: of(rounds.map(({ pairs }) => pairs.write)),
    unique: of(rounds.map(({ pairs }) => pairs.unique)),
    read: of(rounds.map(({ pairs }) => pairs.read)),
  });
  const byMode = <Value>(of: (mode: Mode) => Value): Record<Mode, Value> => ({ on: of("on"), off: of("off") });
  const medians = (metric: keyof Load) =>
    byMode((mode) => byKind((pairs) => roundedMedian(pairs.map((pair) => pair[mode][metric]))));
  const rssMegabytes = byMode((mode) => roundedMedian(rounds.map(({ rss }) => rss[mode])));
  return {
    pairs: byKind((pairs) => pairs),
    perSecond: medians("perSecond"),
    nodeMicroseconds: medians("nodeMicroseconds"),
    cost: byKind((pairs) => computeCost(pairs, (load) => load.nodeMicroseconds + load.clientMicroseconds)),
    nodeCost: byKind((pairs) => computeCost(pairs, (load) => load.nodeMicroseconds)),
    rssMegabytes,
    rssCost: rssMegabytes.on - rssMegabytes.off,
    restPercent: byMode((mode) => roundedMedian(rounds.map(({ rest }) => rest[mode]))),
  };
}

function computeCost(pairs: readonly Pair[], getTime: (load: Load) => number): Cost {
  const costs = pairs.map(({ on, off }) => 100 * (1 - getTime(off) / getTime(on)));
  return {
    median: roundedMedian(costs),
    low: roundToTenths(percentile(costs, 0.25)),
    high: roundToTenths(percentile(costs, 0.75)),
  };
}

/** Not `percentile`, which picks the lower of the two middle values and would understate the cost. */
function roundedMedian(values: readonly number[]): number {
  return roundToTenths(median(values));
}

/** Writes one more key and waits until it is in a backup. */
async function waitForBackup({ url, file }: NodeSetup): Promise<void> {
  const init = { method: "PUT", headers: { "content-type": "application/json" }, body: "true" };
  const response = await fetch(`${url}/api/v1/kv/backed-up`, init);
  const { mod_revision: revision } = (await response.json()) as { mod_revision: number };
  await until("the last change is in a backup", 360_000, async () => {
    const listing = await run(nodeCommand, ["backups", "--config", file, "--json"]);
    const { backups } = JSON.parse(listing) as { backups: { kind: string; to_revision: number }[] };
    const isIn = backups.some(({ kind, to_revision: last }) => kind === "delta" && last >= revision);
    return isIn ? true : undefined;
  });
}

export function describeFaultTolerance({ lone_node: single, cluster, within }: FaultToleranceReport): string {
  const spread = (cost: Cost): string => `${cost.median} % (half of the starts: ${cost.low} to ${cost.high})`;
  const lines = (name: string, { perSecond, nodeMicroseconds, cost, pairs, ...rest }: Comparison): string[] => [
    `${name}, ${clients} clients, the median of ${pairs.write.length} starts, ${countRejected(pairs)} requests refused:`,
    ...kinds.flatMap((kind) => [
      `  ${kindNames[kind]}: ${Math.round(perSecond.off[kind])}/s off and ${Math.round(perSecond.on[kind])}/s on at the same time, ` +
        `${nodeMicroseconds.off[kind]} and ${nodeMicroseconds.on[kind]} µs of a core each`,
      `    throughput lost on this machine: ${spread(cost[kind])}; without the clients' time: ${spread(rest.nodeCost[kind])}`,
    ]),
    `  resident memory of a node: ${rest.rssMegabytes.off} MB off, ${rest.rssMegabytes.on} MB on: ${rest.rssCost} MB more`,
    `  at rest: ${rest.restPercent.off} % of a core off, ${rest.restPercent.on} % on`,
  ];
  return [
    `fault tolerance with every switch on, checkpoints, backups with changes every ${backupSeconds} s, against all of it off:`,
    ...lines("a lone node", single),
    ...lines("three members", cluster),
    `the cost is ${within ? "" : "not "}within ${aims.costPercent} % of throughput and ${aims.rssMegabytes} MB`,
  ].join("\n");
}
