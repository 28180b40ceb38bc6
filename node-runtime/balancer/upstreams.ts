/** Renders nginx's upstream groups. Pure and deterministic. */
import { parseDuration } from "@quorumkit/schema";
import { adapt, type LatencyLevels } from "./adaptive.ts";
import type { BalancerConfig } from "./config.ts";
import type { Routing, ReadyNode } from "./routing.ts";

type Settings = Pick<BalancerConfig, "upstreams" | "healthCheck">;
type Strategy = Exclude<BalancerConfig["upstreams"]["strategy"], "adaptive">;

/** The load-balancing directive for each strategy. Round robin is nginx's default. */
const methods: Readonly<Record<Strategy, string | undefined>> = {
  least_connections: "least_conn;",
  round_robin: undefined,
  ip_hash: "ip_hash;",
  consistent_hash: "hash $balance_key consistent;",
};

const maxTries = 3;
const maxLeaderPolls = 200;

/** nginx does not allow backup servers with these strategies. */
const hashStrategies: ReadonlySet<Strategy> = new Set(["ip_hash", "consistent_hash"]);

/** How reads are spread across the nodes. */
export interface ReadPlan {
  /** The active strategy. For `adaptive`, it is the primary or the fallback. */
  strategy: Strategy | "latency_aware";
  method: Strategy;
  /** The nodes that serve reads. A reduced weight may be a fraction. */
  nodes: readonly ReadyNode[];
}

export function planReads({ ready }: Routing, { upstreams }: Settings, levels: LatencyLevels): ReadPlan {
  const { strategy, adaptive } = upstreams;
  if (strategy !== "adaptive") return { strategy, method: strategy, nodes: ready };
  const gateways = ready.filter(({ role }) => role === "gateway");
  const nodes = gateways.length > 0 ? gateways : ready;
  // Earlier versions generate config files without these settings.
  if (adaptive === undefined) return { strategy: "least_connections", method: "least_connections", nodes };
  const { factors, ...choice } = adapt(
    nodes.map((node) => levels.get(formatAddress(node))),
    adaptive,
  );
  return { ...choice, nodes: nodes.map((node, index) => ({ ...node, weight: node.weight * (factors[index] ?? 1) })) };
}

export function renderUpstreams(routing: Routing, settings: Settings, levels: LatencyLevels = new Map()): string {
  const { ready, leader } = routing;
  const leaders = ready.filter(({ id }) => id === leader);
  const followers = ready.filter(({ id }) => id !== leader);
  const { strategy } = settings.upstreams;
  const reads = planReads(routing, settings, levels);
  // Any ready node can forward a write to the leader, so hashing would have no benefit.
  const forwarding = strategy === "round_robin" ? strategy : "least_connections";
  const limit = settings.upstreams.connectionsPerNode;
  const others = followers.length > 0 ? followers : ready;
  const limits = { limit, backupLimit: limit };
  const readers = { strategy: reads.method, nodes: withIntegerWeights(reads.nodes), backups: ready, ...limits };
  const writers: Group = {
    strategy: forwarding,
    nodes: leaders.length > 0 ? leaders : ready,
    backups: others,
    ...limits,
  };
  // Each group counts its own connections. nginx.conf limits the long-lived requests that use the unlimited groups.
  const added: Record<string, Group> = {
    unlimited_readers: { ...readers, limit: 0, backupLimit: 0 },
    // Claims on one node do not conflict, so they are spread only if there are many.
    unlimited_leader: { ...writers, backups: ready, limit: maxLeaderPolls, backupLimit: 0 },
    uploads: writers,
    admin: writers,
  };
  const groups = { readers, leader: writers, followers: { ...writers, nodes: others, backups: ready }, ...added };
  const define = (name: string, value: string | number): string[] => [
    `map "" $${name} {`,
    `    default ${value};`,
    "}",
  ];
  return [
    "# Written by the balancer.",
    ...define("ready_nodes", routing.isLastResort === true ? 0 : ready.length),
    ...define("routed_nodes", ready.length),
    ...Object.keys(added).flatMap((name) => define(`group_${name}`, name)),
    // At most one try per node. Otherwise nginx would return 502 instead of the last node's response.
    `proxy_next_upstream_tries ${Math.min(maxTries, Math.max(1, ready.length))};`,
    ...Object.entries(groups).flatMap(([name, group]) => upstreamBlock(name, group, settings)),
    "",
  ].join("\n");
}

interface Group {
  strategy: Strategy;
  nodes: readonly ReadyNode[];
  backups: readonly ReadyNode[];
  /** Connections per node. 0 means no limit. */
  limit: number;
  backupLimit: number;
}

/**
 * nginx disables a server after repeated failures, and a client can provoke failures, for example with a slow search. To
 * prevent a client from disabling all nodes, the ready nodes are also listed as backups whose failures do not count. A
 * hashing group cannot have backups, so it counts no failures and relies only on the balancer's health checks.
 */
function upstreamBlock(
  name: string,
  { strategy, nodes, backups, limit, backupLimit }: Group,
  { upstreams, healthCheck }: Settings,
): string[] {
  const { keepAlive, keepAliveTimeout } = upstreams;
  const { failureThreshold, failTimeout } = healthCheck;
  const method = methods[strategy];
  const hashes = hashStrategies.has(strategy);
  const maxConns = (count: number): string => (count > 0 ? ` max_conns=${count}` : "");
  const failures = hashes
    ? "max_fails=0"
    : `max_fails=${failureThreshold} fail_timeout=${Math.max(1, Math.ceil(parseDuration(failTimeout) / 1_000))}s`;
  const lines = [
    `zone ${name} 256k;`,
    ...(method === undefined ? [] : [method]),
    ...nodes.map((node) => `server ${formatAddress(node)} weight=${node.weight} ${failures}${maxConns(limit)};`),
    ...(hashes
      ? []
      : backups.map((node) => `server ${formatAddress(node)} backup max_fails=0${maxConns(backupLimit)};`)),
    // A group must not be empty. It is never used while no node is ready.
    ...(nodes.length === 0 ? ["server 127.0.0.1:1 down;"] : []),
    ...(keepAlive > 0
      ? [`keepalive ${keepAlive};`, `keepalive_timeout ${Math.round(parseDuration(keepAliveTimeout))}ms;`]
      : []),
  ];
  return [`upstream ${name} {`, ...lines.map((line) => `    ${line}`), "}"];
}

/** nginx accepts only integer weights. Weights are reduced by powers of two, so doubling them ends. */
function withIntegerWeights(nodes: readonly ReadyNode[]): readonly ReadyNode[] {
  if (nodes.every(({ weight }) => Number.isInteger(weight))) return nodes;
  return withIntegerWeights(nodes.map((node) => ({ ...node, weight: node.weight * 2 })));
}

function formatAddress({ address, port }: ReadyNode): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}
