/** Benchmarks three members against plain etcd in the same run: load, failover and memory. */
import { setTimeout as delay } from "node:timers/promises";
import { TestCluster } from "../../node-runtime/store/etcd/testing/etcd-cluster.ts";
import {
  createCluster,
  type MemberSetup,
  type SpawnedNode,
  spawnNode,
  startMembers,
} from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { type BareServer, startBareServer } from "./bare-server.ts";
import { fillRaw, fillThroughApi } from "./fill.ts";
import { getChildPids, percentile, readRssMegabytes, type Kind } from "./measure.ts";
import {
  describeRounds,
  runRounds,
  manyClients,
  medianRatio,
  type Rounds,
  type Scenario,
  sumCpuSeconds,
  warmUp,
} from "./rounds.ts";

/** Targets. `rate` and `cost` (CPU time) are ratios to plain etcd with many clients. */
const aims = {
  write: { rate: 2, cost: 1 },
  read: { rate: 2, cost: 0.5 },
  failoverMilliseconds: 2_000,
  rssMegabytes: 140,
} as const;

const kinds = ["write", "read"] as const;

/** The timing of the coordinator preset. */
const presetTiming = { election_timeout: "300ms", heartbeat_interval: "50ms" };

interface Member {
  place: MemberSetup;
  node: SpawnedNode;
}

export interface ClusterReport {
  loads: Rounds[];
  ratio: Record<Kind, { rate: number; cost: number }>;
  /** The cost of reads with bare fastify instead of the nodes. */
  least_read_cost: number;
  /** Idle CPU usage of three members, in percent of one core. */
  rest: { members: number; plain: number };
  /** Milliseconds from killing the leader until a write is acknowledged again. */
  failover: { kills: number; p50: number; p95: number; longest: number };
  rss_megabytes: { node: number[]; etcd: number[] };
  aims: typeof aims;
}

/**
 * Measures a three-member cluster.
 * @param command the node executable
 */
export async function measureCluster(seconds: number, kills: number, command: string): Promise<ClusterReport> {
  const cluster = await createCluster(3, { consensus: presetTiming });
  const setups = cluster.members.map((location) => ({ ...location, command }));
  const members: Member[] = [];
  try {
    const nodes = await startMembers(setups);
    for (const [index, location] of setups.entries())
      members.push({ place: location, node: nodes[index] as SpawnedNode });
    const compared = await compareWithPlainEtcd(members, seconds);
    const times: number[] = [];
    for (let kill = 0; kill < kills; kill += 1) times.push(await killLeader(members));
    const failover = {
      kills,
      p50: percentile(times, 0.5),
      p95: percentile(times, 0.95),
      longest: Math.max(0, ...times),
    };
    return { ...compared, failover, aims };
  } finally {
    for (const { node } of members) node.process.kill("SIGTERM");
    await Promise.all(members.map(({ node }) => node.ended));
    await cluster.remove();
  }
}

/** Plain etcd runs as a separate cluster, because the nodes' etcd members also serve the nodes' watches. */
async function compareWithPlainEtcd(
  members: readonly Member[],
  seconds: number,
): Promise<Omit<ClusterReport, "failover" | "aims">> {
  const etcd = await TestCluster.start({ members: 3, durable: true });
  try {
    const api = {
      generator: "load.ts",
      addresses: members.map(({ place: location }) => location.url),
      pids: members.map(({ node }) => node.process.pid ?? 0),
    } as const;
    const plain = {
      generator: "raw-load.ts",
      addresses: etcd.endpoints,
      pids: etcd.members.map(({ pid }) => pid ?? 0),
    } as const;
    await fillThroughApi(api.addresses[0] ?? "");
    await fillRaw(plain.addresses[0] ?? "");
    const sides = kinds.flatMap((kind): Scenario[] => [
      { ...plain, name: `plain etcd ${kind}`, kind },
      { ...api, name: kind, kind },
    ]);
    await warmUp(sides);
    const many = await runRounds(sides, manyClients, seconds, 5);
    const rss = await measureMemory(members);
    const ratio = (kind: Kind): { rate: number; cost: number } => ({
      rate: medianRatio(many, "perSecond", kind, `plain etcd ${kind}`),
      cost: medianRatio(many, "serverMicroseconds", kind, `plain etcd ${kind}`),
    });
    const loads = [await runRounds(sides, 1, seconds, 1), many];
    const [ofMembers, ofPlain] = await Promise.all([measureIdleCpu(api.pids), measureIdleCpu(plain.pids)]);
    return {
      loads,
      ratio: { write: ratio("write"), read: ratio("read") },
      least_read_cost: await measureMinReadCost(members, { ...plain, name: "plain", kind: "read" }, seconds),
      rest: { members: ofMembers, plain: ofPlain },
      rss_megabytes: rss,
    };
  } finally {
    await etcd.stop();
  }
}

/** Measures a linearizable read that consists only of the read barrier, on the members' own etcd. */
async function measureMinReadCost(members: readonly Member[], plain: Scenario, seconds: number): Promise<number> {
  const servers: BareServer[] = [];
  try {
    for (const { place: location } of members) servers.push(await startBareServer(location.engineUrl));
    const engines = await Promise.all(members.map(({ node }) => getChildPids(node.process.pid ?? 0)));
    const pids = [...servers.map(({ pid }) => pid), ...engines.flat()];
    const bare: Scenario = {
      name: "bare",
      generator: "load.ts",
      kind: "read",
      addresses: servers.map(({ url }) => url),
      pids,
    };
    await warmUp([bare]);
    return medianRatio(
      await runRounds([plain, bare], manyClients, seconds, 5),
      "serverMicroseconds",
      bare.name,
      plain.name,
    );
  } finally {
    for (const server of servers) server.stop();
  }
}

async function measureIdleCpu(pids: readonly number[]): Promise<number> {
  const seconds = 10;
  const before = await sumCpuSeconds(pids);
  await delay(seconds * 1_000);
  return Number(((100 * ((await sumCpuSeconds(pids)) - before)) / seconds).toFixed(1));
}

async function measureMemory(members: readonly Member[]): Promise<ClusterReport["rss_megabytes"]> {
  const node: number[] = [];
  const etcd: number[] = [];
  for (const { node: spawned } of members) {
    node.push(await readRssMegabytes(spawned.process.pid));
    for (const child of await getChildPids(spawned.process.pid ?? 0)) etcd.push(await readRssMegabytes(child));
  }
  return { node, etcd };
}

/**
 * Kills the leader node and its etcd, then writes to the other members.
 * @returns milliseconds until a write that began after the kill was acknowledged
 */
async function killLeader(members: Member[]): Promise<number> {
  const leader = await findLeader(members);
  const { pid = 0 } = leader.node.process;
  const children = await getChildPids(pid);
  const killed = performance.now();
  for (const victim of [pid, ...children]) process.kill(victim, "SIGKILL");
  await leader.node.ended;
  const others = members.filter((member) => member !== leader);
  await until("a write is acknowledged again", 90_000, async () => {
    for (const { place: location } of others) if (await tryWrite(location)) return true;
    return undefined;
  });
  const took = performance.now() - killed;
  leader.node = await spawnNode(leader.place);
  // Let followers catch up, so that the next kill does not break the quorum.
  await delay(500);
  return Math.round(took);
}

async function findLeader(members: readonly Member[]): Promise<Member> {
  return until("a leader is known", 90_000, async () => {
    for (const { place: location } of members) {
      const response = await fetch(`${location.url}/api/status`);
      const { current_leader: id } = (await response.json()) as { current_leader: string | null };
      const found = members.find((member) => member.place.id === id);
      if (found !== undefined) return found;
    }
    return undefined;
  });
}

async function tryWrite({ url }: MemberSetup): Promise<boolean> {
  try {
    const response = await fetch(`${url}/api/v1/kv/failover`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: "1",
      signal: AbortSignal.timeout(1_000),
    });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}

export function describeCluster(report: ClusterReport): string {
  const { loads, ratio, rest, failover, rss_megabytes: rss } = report;
  return [
    "three members on this machine, the clients spread over them, beside three of plain etcd with one call for each operation:",
    describeRounds(loads),
    ...kinds.map(
      (kind) =>
        `${kind}s: ${ratio[kind].rate} times the rate of plain etcd (aim ${aims[kind].rate}), for ${ratio[kind].cost} of its servers' processor time (aim ${aims[kind].cost})`,
    ),
    `reads with bare fastify in the place of the nodes: ${report.least_read_cost} of that processor time`,
    `at rest: ${rest.members} % of a core, plain etcd ${rest.plain} %`,
    `leader killed ${failover.kills} times: writes again after ${failover.p50} ms at the median, ${failover.p95} ms at p95, ${failover.longest} ms at most (aim p95 < ${aims.failoverMilliseconds} ms)`,
    `resident memory: nodes ${rss.node.join(", ")} MB (aim ${aims.rssMegabytes} MB), their etcd ${rss.etcd.join(", ")} MB`,
  ].join("\n");
}
