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
  return [
    "# Written by the balancer.",
    `map "" $ready_nodes {`,
    `    default ${ready.length};`,
    "}",
    // At most one try per node. Otherwise nginx would return 502 instead of the last node's response.
    `proxy_next_upstream_tries ${Math.min(maxTries, Math.max(1, ready.length))};`,
    ...upstreamBlock("readers", reads.method, withIntegerWeights(reads.nodes), ready, settings),
    ...upstreamBlock(
      "leader",
      forwarding,
      leaders.length > 0 ? leaders : ready,
      followers.length > 0 ? followers : ready,
      settings,
    ),
    ...upstreamBlock("followers", forwarding, followers.length > 0 ? followers : ready, ready, settings),
    "",
  ].join("\n");
}

/**
 * nginx disables a server after repeated failures, and a client can provoke failures, for example with a slow search. To
 * prevent a client from disabling all nodes, the ready nodes are also listed as backups whose failures do not count. A
 * hashing group cannot have backups, so it counts no failures and relies only on the balancer's health checks.
 */
function upstreamBlock(
  name: string,
  strategy: Strategy,
  nodes: readonly ReadyNode[],
  backups: readonly ReadyNode[],
  { upstreams, healthCheck }: Settings,
): string[] {
  const { keepAlive, keepAliveTimeout, connectionsPerNode } = upstreams;
  const { failureThreshold, failTimeout } = healthCheck;
  const method = methods[strategy];
  const hashes = hashStrategies.has(strategy);
  const maxConns = connectionsPerNode > 0 ? ` max_conns=${connectionsPerNode}` : "";
  const failures = hashes
    ? "max_fails=0"
    : `max_fails=${failureThreshold} fail_timeout=${Math.max(1, Math.ceil(parseDuration(failTimeout) / 1_000))}s`;
  const lines = [
    `zone ${name} 256k;`,
    ...(method === undefined ? [] : [method]),
    ...nodes.map((node) => `server ${formatAddress(node)} weight=${node.weight} ${failures}${maxConns};`),
    ...(hashes ? [] : backups.map((node) => `server ${formatAddress(node)} backup max_fails=0${maxConns};`)),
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
