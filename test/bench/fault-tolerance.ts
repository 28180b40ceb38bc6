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
import { bundleRuntime } from "../../toolchain/release/bundle.ts";
import {
  makeCluster,
  makePlace,
  nodeCommand,
  type NodePlace,
  type SpawnedNode,
  startMembers,
} from "../support/running-cluster.ts";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { pin, twoCores } from "./cores.ts";
import { fillThroughApi } from "./fill.ts";
import { measure, percentile, rssOf } from "./measure.ts";
import { usedBy } from "./rounds.ts";

/** The allowed overhead. */
const aims = { costPercent: 5, rssMegabytes: 20 } as const;

const clients = 64;
/** The targets apply to the standard benchmark loads. Unique values show the added cost of compression and encryption. */
const judged = ["write", "read"] as const;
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
interface Site {
  places: readonly NodePlace[];
  remove: () => Promise<void>;
}

interface Setup {
  make: (config: Config, command: string) => Promise<Site>;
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
  lone: { make: makeLone, starts: 4, onOneCore: true },
  members: { make: makeMembers, starts: 6, onOneCore: false },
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

/** Measures a single node, then three members. @param seconds a quarter of each measurement's duration */
export async function measureFaultTolerance(seconds: number): Promise<FaultToleranceReport> {
  const folder = await mkdtemp(join(tmpdir(), "quorumkit-backups-"));
  try {
    const passwordFile = join(folder, "password");
    await writeFile(passwordFile, "the password of the backups of a bench", { mode: 0o600 });
    const [loneBackups, clusterBackups] = [join(folder, "lone"), join(folder, "cluster")];
    for (const backups of [loneBackups, clusterBackups]) await mkdir(backups);
    const { entry } = await bundleRuntime(join(folder, "runtime"));
    const lone = await compare(setups.lone, seconds, configs(loneBackups, passwordFile), entry);
    const cluster = await compare(setups.members, seconds, configs(clusterBackups, passwordFile), entry);
    return { lone_node: lone, cluster, aims, within: [lone, cluster].every(isWithin) };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

function isWithin({ pairs, cost, rssCost }: Comparison): boolean {
  const isCheap = judged.every((kind) => cost[kind].median <= aims.costPercent);
  return isCheap && rssCost <= aims.rssMegabytes && refusedIn(pairs) === 0;
}

/** Rejected requests mean that something failed, which invalidates the measurement. */
function refusedIn(pairs: Comparison["pairs"]): number {
  return kinds.flatMap((kind) => pairs[kind]).reduce((sum, { on, off }) => sum + on.refused + off.refused, 0);
}

type Config = Readonly<Record<string, unknown>>;

/** Returns configs with all of fault tolerance, checkpoints, backups and drills on, and all off. */
function configs(backups: string, passwordFile: string): Record<Mode, Config> {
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

async function makeLone(config: Config, command: string): Promise<Site> {
  const place = await makePlace(config);
  return { places: [{ ...place, command }], remove: place.remove };
}

async function makeMembers(config: Config, command: string): Promise<Site> {
  const { members, remove } = await makeCluster(3);
  for (const member of members) await member.write(config);
  return { places: members.map((member) => ({ ...member, command })), remove };
}

async function compare(
  { make, starts, onOneCore }: Setup,
  seconds: number,
  config: Record<Mode, Config>,
  command: string,
): Promise<Comparison> {
  const sites = { on: await make(config.on, command), off: await make(config.off, command) };
  try {
    const rounds: Round[] = [];
    // Alternate the order: the first is slightly slower (measured: 1.4 % between nodes with the same config).
    for (let start = 0; start < starts; start += 1) {
      const order = start % 2 === 0 ? modes : modes.toReversed();
      rounds.push(await round(sites, seconds, { isFirst: start === 0, order, onOneCore }));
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

async function round(
  sites: Record<Mode, Site>,
  seconds: number,
  { isFirst, order, onOneCore }: { isFirst: boolean; order: readonly Mode[]; onOneCore: boolean },
): Promise<Round> {
  const nodes: Record<Mode, SpawnedNode[]> = { on: [], off: [] };
  for (const mode of order) nodes[mode] = await startMembers(sites[mode].places);
  const ofBoth = async <Figure>(take: (mode: Mode) => Promise<Figure>): Promise<Record<Mode, Figure>> => {
    const figures = await Promise.all(order.map(async (mode) => [mode, await take(mode)] as const));
    return Object.fromEntries(figures) as Record<Mode, Figure>;
  };
  const cores = onOneCore ? twoCores() : undefined;
  const loadBoth = (kind: Kind, length: number) =>
    ofBoth((mode) => load(sites[mode], nodes[mode], kind, length, cores?.clients));
  try {
    if (isFirst) for (const mode of modes) await fillThroughApi(sites[mode].places[0]?.url ?? "");
    for (const [kind, length] of warmUp) await ofBoth((mode) => load(sites[mode], nodes[mode], kind, length));
    if (cores !== undefined)
      for (const { process } of [...nodes.on, ...nodes.off]) await pin(process.pid, cores.servers);
    const length = backupSeconds * Math.ceil((4 * seconds) / backupSeconds);
    const write = await loadBoth("write", length);
    await loadBoth("unique", backupSeconds);
    const unique = await loadBoth("unique", length);
    // Meanwhile, the last writes are backed up.
    await loadBoth("read", 2 * backupSeconds);
    const read = await loadBoth("read", length);
    const rss = await ofBoth((mode) => largestRss(nodes[mode]));
    const rest = await ofBoth((mode) => restOf(nodes[mode]));
    const [writer] = sites.on.places;
    // Failing backups would make the overhead look low.
    if (writer !== undefined) await untilBackedUp(writer);
    return { pairs: { write, unique, read }, rss, rest };
  } finally {
    const all = [...nodes.on, ...nodes.off];
    for (const { process } of all) process.kill("SIGTERM");
    await Promise.all(all.map(({ ended }) => ended));
  }
}

async function load(
  { places }: Site,
  nodes: readonly SpawnedNode[],
  kind: Kind,
  seconds: number,
  core?: string,
): Promise<Load> {
  const urls = places.map(({ url }) => url);
  const before = await processorTimeOf(nodes);
  const { perSecond, clientMicroseconds, refused } = await measure("load.ts", urls, kind, clients, seconds, core);
  const used = (await processorTimeOf(nodes)) - before;
  return { perSecond, refused, nodeMicroseconds: tenths((1e6 * used) / (perSecond * seconds)), clientMicroseconds };
}

function tenths(value: number): number {
  return Number(value.toFixed(1));
}

async function largestRss(nodes: readonly SpawnedNode[]): Promise<number> {
  return Math.max(...(await Promise.all(nodes.map(({ process }) => rssOf(process.pid)))));
}

/** Includes the nodes' etcd processes. */
function processorTimeOf(nodes: readonly SpawnedNode[]): Promise<number> {
  return usedBy(nodes.map(({ process: { pid } }) => pid ?? 0));
}

/** Measures the idle CPU usage of nodes and their etcd, in percent of a core. */
async function restOf(nodes: readonly SpawnedNode[]): Promise<number> {
  const before = await processorTimeOf(nodes);
  await delay(2 * backupSeconds * 1_000);
  return tenths((100 * ((await processorTimeOf(nodes)) - before)) / (2 * backupSeconds));
}

function summarize(rounds: readonly Round[]): Comparison {
  const byKind = <Figure>(of: (pairs: Pair[]) => Figure): Record<Kind, Figure> => ({
    write: of(rounds.map(({ pairs }) => pairs.write)),
    unique: of(rounds.map(({ pairs }) => pairs.unique)),
    read: of(rounds.map(({ pairs }) => pairs.read)),
  });
  const byMode = <Figure>(of: (mode: Mode) => Figure): Record<Mode, Figure> => ({ on: of("on"), off: of("off") });
  const medians = (figure: keyof Load) =>
    byMode((mode) => byKind((pairs) => medianOf(pairs.map((pair) => pair[mode][figure]))));
  const rssMegabytes = byMode((mode) => medianOf(rounds.map(({ rss }) => rss[mode])));
  return {
    pairs: byKind((pairs) => pairs),
    perSecond: medians("perSecond"),
    nodeMicroseconds: medians("nodeMicroseconds"),
    cost: byKind((pairs) => costOf(pairs, (load) => load.nodeMicroseconds + load.clientMicroseconds)),
    nodeCost: byKind((pairs) => costOf(pairs, (load) => load.nodeMicroseconds)),
    rssMegabytes,
    rssCost: rssMegabytes.on - rssMegabytes.off,
    restPercent: byMode((mode) => medianOf(rounds.map(({ rest }) => rest[mode]))),
  };
}

function costOf(pairs: readonly Pair[], timeOf: (load: Load) => number): Cost {
  const costs = pairs.map(({ on, off }) => 100 * (1 - timeOf(off) / timeOf(on)));
  return { median: medianOf(costs), low: tenths(percentile(costs, 0.25)), high: tenths(percentile(costs, 0.75)) };
}

/** Not `percentile`, which picks the lower of the two middle values and would understate the cost. */
function medianOf(values: readonly number[]): number {
  return tenths(median(values));
}

/** Writes one more key and waits until it is in a backup. */
async function untilBackedUp({ url, file }: NodePlace): Promise<void> {
  const init = { method: "PUT", headers: { "content-type": "application/json" }, body: "true" };
  const answer = await fetch(`${url}/api/v1/kv/backed-up`, init);
  const { mod_revision: revision } = (await answer.json()) as { mod_revision: number };
  await until("the last change is in a backup", 120_000, async () => {
    const listing = await run(nodeCommand, ["backups", "--config", file, "--json"]);
    const { backups } = JSON.parse(listing) as { backups: { kind: string; to_revision: number }[] };
    const isIn = backups.some(({ kind, to_revision: last }) => kind === "delta" && last >= revision);
    return isIn ? true : undefined;
  });
}

export function describeFaultTolerance({ lone_node: lone, cluster, within }: FaultToleranceReport): string {
  const spread = (cost: Cost): string => `${cost.median} % (half of the starts: ${cost.low} to ${cost.high})`;
  const lines = (name: string, { perSecond, nodeMicroseconds, cost, pairs, ...rest }: Comparison): string[] => [
    `${name}, ${clients} clients, the median of ${pairs.write.length} starts, ${refusedIn(pairs)} requests refused:`,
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
    ...lines("a lone node", lone),
    ...lines("three members", cluster),
    `the cost is ${within ? "" : "not "}within ${aims.costPercent} % of throughput and ${aims.rssMegabytes} MB`,
  ].join("\n");
}
