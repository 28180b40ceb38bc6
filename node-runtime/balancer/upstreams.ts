/** Renders nginx's upstream groups. Pure and deterministic. */
import { parseDuration } from "@quorumkit/schema";
import type { BalancerConfig } from "./config.ts";
import type { Routing, ReadyNode } from "./routing.ts";

type Settings = Pick<BalancerConfig, "upstreams" | "healthCheck">;
type Strategy = BalancerConfig["upstreams"]["strategy"];

/** The load-balancing directive for each strategy. Round robin is nginx's default. */
const methods: Readonly<Record<Strategy, string | undefined>> = {
  least_connections: "least_conn;",
  // The gateways do the adaptive routing; nginx balances across them by connections.
  adaptive: "least_conn;",
  round_robin: undefined,
  ip_hash: "ip_hash;",
  consistent_hash: "hash $balance_key consistent;",
};

const maxTries = 3;

/** nginx does not allow backup servers with these strategies. */
const hashStrategies: ReadonlySet<Strategy> = new Set(["ip_hash", "consistent_hash"]);

export function renderUpstreams({ ready, leader }: Routing, settings: Settings): string {
  const leaders = ready.filter(({ id }) => id === leader);
  const followers = ready.filter(({ id }) => id !== leader);
  const { strategy } = settings.upstreams;
  const gateways = ready.filter(({ role }) => role === "gateway");
  const readers = strategy === "adaptive" && gateways.length > 0 ? gateways : ready;
  // Any ready node can forward a write to the leader, so hashing would have no benefit.
  const forwarding = hashStrategies.has(strategy) ? "least_connections" : strategy;
  return [
    "# Written by the balancer.",
    `map "" $ready_nodes {`,
    `    default ${ready.length};`,
    "}",
    // At most one try per node. Otherwise nginx would return 502 instead of the last node's response.
    `proxy_next_upstream_tries ${Math.min(maxTries, Math.max(1, ready.length))};`,
    ...upstreamBlock("readers", strategy, readers, ready, settings),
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

function formatAddress({ address, port }: ReadyNode): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}
