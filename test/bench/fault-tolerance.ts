/**
 * What fault tolerance and backups cost while nothing fails: nodes with everything on and nodes with
 * everything off are loaded at the same time, so that what the machine does falls on both alike (one after the other, two
 * processes of the same config differ by 9 %). Only the config differs: they are the program as it is shipped, and until
 * all is measured neither side is asked anything that the other isn't. The first request to another route has V8 compile
 * much of the way of all requests anew, which takes a tenth of the next seconds.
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

/** What they may cost. */
const aims = { costPercent: 5, rssMegabytes: 20 } as const;

const clients = 64;
/** The aims are for the loads of all benches; unique values show what compressing and encrypting add. */
const judged = ["write", "read"] as const;
const kinds = ["write", "unique", "read"] as const;
type Kind = (typeof kinds)[number];
const kindNames = { write: "writes", unique: "writes of unique values (not judged)", read: "reads" } as const;
/** Between backups of changes, the shortest that the config allows. */
const backupSeconds = 5;
/**
 * Loads that are not counted, in seconds. V8 compiles for half a minute, and again after the first clients have hung up.
 * Writes come last, so that each second of their measurement has a second's work for backups in it.
 */
const warmUp = [
  ["read", 5],
  ["write", 10],
  ["unique", 10],
  ["read", 5],
  ["write", 10],
] as const;

/** Nodes that answer in one of two ways. */
type Mode = "on" | "off";
const modes = ["on", "off"] as const;

/** One node or the members of a cluster, stopped. */
interface Site {
  places: readonly NodePlace[];
  remove: () => Promise<void>;
}

interface Setup {
  make: (config: Config, command: string) => Promise<Site>;
  /** Nodes are started so often: two processes of the same program differ, too. Each start gives one pair of each kind. */
  starts: number;
  /** Whether all nodes are measured on one core, and the clients on another. */
  onOneCore: boolean;
}

/**
 * A busy process stays on its core, and those of a virtual machine differ in speed: lone nodes on a core each seem to differ by
 * up to a tenth, on the same one by a few hundredths. With half a core, what a node does by the clock counts twice. The
 * many processes of members mix by themselves.
 */
const setups = {
  lone: { make: makeLone, starts: 4, onOneCore: true },
  members: { make: makeMembers, starts: 6, onOneCore: false },
} satisfies Record<string, Setup>;

/** At the same time. */
type Pair = Record<Mode, Load>;

interface Load {
  perSecond: number;
  refused: number;
  /** Processor time for an answered request: of all nodes with their etcd, and of the clients. */
  nodeMicroseconds: number;
  clientMicroseconds: number;
}

/** Percent, below 0 where there is none. `low` and `high` are the quartiles of pairs. */
interface Cost {
  median: number;
  low: number;
  high: number;
}

interface Comparison {
  pairs: Record<Kind, Pair[]>;
  /** Medians, of nodes that share the machine. */
  perSecond: Record<Mode, Record<Kind, number>>;
  nodeMicroseconds: Record<Mode, Record<Kind, number>>;
  /** Of the throughput of a machine that nodes and clients use up, by the processor time that goes into a request. */
  cost: Record<Kind, Cost>;
  /** The same without the time of the clients: for nodes that use up a machine of their own. */
  nodeCost: Record<Kind, Cost>;
  /** Megabytes of a node after the load, the median; of a cluster the largest, since one member makes the backups. */
  rssMegabytes: Record<Mode, number>;
  rssCost: number;
  /** Percent of a core that all nodes of a mode take with their etcd while nobody asks them anything, the median. */
  restPercent: Record<Mode, number>;
}

export interface FaultToleranceReport {
  lone_node: Comparison;
  cluster: Comparison;
  aims: typeof aims;
  /** Whether all figures are within the aims. */
  within: boolean;
}

/** Measures a lone node, then three members. @param seconds a quarter of each measurement */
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

/** With refusals something has failed, and the figures are those of another case. */
function refusedIn(pairs: Comparison["pairs"]): number {
  return kinds.flatMap((kind) => pairs[kind]).reduce((sum, { on, off }) => sum + on.refused + off.refused, 0);
}

type Config = Readonly<Record<string, unknown>>;

/** Every switch of fault tolerance, checkpoints, backups and drills, against none of them. */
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
    // What comes first is a little slower (measured: 1.4 % between nodes of one config), so they take turns.
    for (let start = 0; start < starts; start += 1) {
      const order = start % 2 === 0 ? modes : modes.toReversed();
      rounds.push(await round(sites, seconds, { isFirst: start === 0, order, onOneCore }));
    }
    return summarize(rounds);
  } finally {
    await Promise.all(modes.map((mode) => sites[mode].remove()));
  }
}

/** From a start of all nodes to their end. */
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
    // Meanwhile the last of the writes go into a backup.
    await loadBoth("read", 2 * backupSeconds);
    const read = await loadBoth("read", length);
    const rss = await ofBoth((mode) => largestRss(nodes[mode]));
    const rest = await ofBoth((mode) => restOf(nodes[mode]));
    const [writer] = sites.on.places;
    // Nodes whose backups fail would have cost little.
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

/** Of all of them with their etcd, in seconds. */
function processorTimeOf(nodes: readonly SpawnedNode[]): Promise<number> {
  return usedBy(nodes.map(({ process: { pid } }) => pid ?? 0));
}

/** Percent of a core that nodes and their etcd take at rest. */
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

/** Not `percentile`, which takes the lower of the two in the middle: that would flatter. */
function medianOf(values: readonly number[]): number {
  return tenths(median(values));
}

/** Writes once more, and waits until that is in a backup. */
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

/** For people. */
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
