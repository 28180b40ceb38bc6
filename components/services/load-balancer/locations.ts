/** The nginx locations, one per route. */
import type { ClusterSpec } from "@quorumkit/schema";
import { getRouteClasses, getRouteTable, type RouteClass } from "@quorumkit/schema/internal/workloads.ts";
import { toConnectHost } from "../../plan/endpoints.ts";
import { chooseUpstream } from "./pools.ts";
import { cacheLines, limitLines } from "./limits.ts";
import type { BalancedNode, BalancerLayout } from "./topology.ts";
import { errorPages, problemLocations } from "./problems.ts";
import {
  largeBuffers,
  responseHeaders,
  proxiedHeaders,
  neverRetry,
  proxyPass,
  retryReads,
  retryUnsent,
  retryWrites,
  requestHeaders,
} from "./proxying.ts";
import { isStandby } from "./regions.ts";
import { block, bytes, milliseconds, quotePath } from "./syntax.ts";

const streamIdleTimeout = "1h";

/** Health checks from outside must fail if no node is ready, although other requests are still routed. */
const requireReadyNode = block("if ($ready_nodes = 0)", ["return 503;"]);

/** Forwards the request to its route's named location. */
const toRoute = [
  ...block("if ($routed_nodes = 0)", ["return 503;"]),
  // The file does not exist, so nginx falls through to the named location.
  "root /var/empty;",
  "try_files /nothing @$request_route;",
];

/** Returns the locations of a server that serves the API. */
export function locations(spec: ClusterSpec, nodes: readonly BalancedNode[], layout: BalancerLayout): string[] {
  const readers = proxyPass("readers", nodes);
  const leader = proxyPass("leader", nodes);
  const unlimitedReaders = proxyPass("$group_unlimited_readers", nodes);
  const admin = proxyPass("$group_admin", nodes);
  const searchTimeout = spec.loadBalancer.timeouts.search;
  return [
    ...block("location /", toRoute),
    ...bodyLimitLocations(spec),
    ...healthLocation(spec, unlimitedReaders),
    ...metricsLocation(spec, layout),
    ...route(spec, "read", [...retryReads(spec), readers]),
    ...route(spec, "stream", [
      ...retryReads(spec),
      "proxy_buffering off;",
      `proxy_read_timeout ${milliseconds(streamIdleTimeout)};`,
      unlimitedReaders,
    ]),
    ...route(spec, "search", [...retryWrites(spec), ...idleTimeouts(searchTimeout), ...cacheLines(spec), readers]),
    ...[...getRouteClasses(spec.system)].flatMap(([name, routeClass]) =>
      route(spec, name, [...classLines(spec, routeClass), proxyPass(chooseUpstream(routeClass), nodes)]),
    ),
    ...route(spec, "write", [...retryWrites(spec), leader]),
    ...route(spec, "once", [...onceLines(spec), leader]),
    ...route(spec, "admin", [...adminLines(spec), ...onceLines(spec), admin]),
    ...regionLocations(spec, unlimitedReaders, admin),
    ...block("location @other", [...limitLines(spec, "other"), "return 405;"]),
    ...unsentLocation(spec, nodes),
    ...problemLocations(responseHeaders(spec), spec),
  ];
}

/** Proxies to a node if one is ready. Not rate-limited, because monitors poll often. */
export function healthLocation(spec: ClusterSpec, readers: string): string[] {
  return block("location = /health", [...requireReadyNode, ...retryReads(spec), ...proxiedHeaders(spec), readers]);
}

function route(spec: ClusterSpec, name: string, lines: readonly string[]): string[] {
  return block(`location @${name}`, [...limitLines(spec, name), ...proxiedHeaders(spec), ...lines]);
}

/**
 * Neither location checks networks or a password. DNS health checkers have none, and the node requires the admin token from
 * other regions.
 */
function regionLocations(spec: ClusterSpec, readers: string, leader: string): string[] {
  if (!isStandby(spec)) return [];
  return [
    // Not rate-limited, like /health. Here a healthy node may respond with 503.
    ...block("location @check", [...requireReadyNode, ...proxiedHeaders(spec), ...retryUnsent(spec), readers]),
    // A switchover must not be retried and streams its progress for minutes. The replication stream never ends.
    ...route(spec, "regions", [neverRetry, "proxy_buffering off;", ...idleTimeouts(streamIdleTimeout), leader]),
  ];
}

function idleTimeouts(duration: string): string[] {
  return [`proxy_send_timeout ${milliseconds(duration)};`, `proxy_read_timeout ${milliseconds(duration)};`];
}

/** nginx checks Content-Length before it has chosen a route, so a class with its own body limit needs a location by path. */
function bodyLimitLocations(spec: ClusterSpec): string[] {
  const { classes, matches } = getRouteTable(spec.system);
  return [...new Set(matches.flatMap((match) => classes[match.class]?.maxBody ?? []))].flatMap(({ path, size }) =>
    block(`location ~ ^${path}`, [bodyLimit(size(spec)), ...toRoute]),
  );
}

function classLines(spec: ClusterSpec, { retry, maxBody, streaming, largeResponses, timeout }: RouteClass): string[] {
  // `never` does not fall back to `@unsent`, which cannot resume a streamed body.
  const retries = {
    never: [neverRetry],
    unsent: retryUnsent(spec),
    idempotent: retryWrites(spec),
    always: retryAlways,
  };
  return [
    ...retries[retry],
    ...(maxBody === undefined ? [] : [bodyLimit(maxBody.size(spec))]),
    ...(streaming === "both" ? ["proxy_request_buffering off;"] : []),
    ...(timeout === undefined ? [] : idleTimeouts(timeout(spec))),
    ...(streaming === undefined ? [] : ["proxy_buffering off;"]),
    ...(largeResponses ? largeBuffers : []),
  ];
}

/** For a body without Content-Length, nginx enforces the limit while it receives the body. */
function bodyLimit(size: string): string {
  return `client_max_body_size ${bytes(size)};`;
}

const retryAlways = ["proxy_next_upstream error timeout http_503 non_idempotent;", "proxy_next_upstream_timeout 0;"];

function onceLines(spec: ClusterSpec): string[] {
  return [neverRetry, ...errorPages(spec, [502, 504]), "error_page 502 504 = @unsent;"];
}

/** Requires an allowed network and the password. The node then checks its own credential. */
function adminLines(spec: ClusterSpec): string[] {
  const { adminNetworks, adminPasswordFile } = spec.loadBalancer.access;
  return [
    ...(adminNetworks.length > 0 ? [...adminNetworks.map((network) => `allow ${network};`), "deny all;"] : []),
    ...(adminPasswordFile === undefined
      ? []
      : [
          `auth_basic "admin";`,
          `auth_basic_user_file ${quotePath("load_balancer.access.admin_password_file", adminPasswordFile)};`,
          ...requestHeaders(spec),
          // The password is the load balancer's own, so the node must not receive it.
          `proxy_set_header Authorization "";`,
        ]),
  ];
}

/** Handles a non-retryable write of which no node has received any bytes. */
function unsentLocation(spec: ClusterSpec, nodes: readonly BalancedNode[]): string[] {
  return block("location @unsent", [
    ...block("if ($outcome = unknown)", ["return 502;"]),
    neverRetry,
    ...proxiedHeaders(spec),
    proxyPass("followers", nodes),
  ]);
}

/** Serves the load balancer's own metrics. Proxied node metrics would come from a different node on each request. */
function metricsLocation({ loadBalancer: { access } }: ClusterSpec, layout: BalancerLayout): string[] {
  const { metricsNetworks } = access;
  if (metricsNetworks.length === 0) return block("location = /metrics", ["return 404;"]);
  return block("location = /metrics", [
    ...metricsNetworks.map((network) => `allow ${network};`),
    "deny all;",
    `proxy_pass http://${toConnectHost(layout.metrics.address)}:${layout.metrics.port};`,
  ]);
}
