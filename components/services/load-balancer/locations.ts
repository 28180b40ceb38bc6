/** What becomes of requests: a location for each route. */
import type { ClusterSpec } from "@quorumkit/schema";
import { getRouteClasses, getRouteTable, type RouteClass } from "@quorumkit/schema/internal/workloads.ts";
import { cacheLines, limitLines } from "./limits.ts";
import type { BalancedNode, BalancerPlace } from "./topology.ts";
import { errorPages, problemLocations } from "./problems.ts";
import {
  answerHeaders,
  hiddenHeaders,
  neverRepeat,
  passTo,
  repeatReads,
  repeatUnsent,
  repeatWrites,
  requestHeaders,
  withoutBasicAuth,
} from "./proxying.ts";
import { isStandby } from "./regions.ts";
import { block, bytes, milliseconds, quotePath } from "./text.ts";

/** How long a stream may be silent. */
const streamSilence = "1h";

/** Goes on to the location of the route. */
const toRoute = [
  // The balancer sets it, in the same file as the nodes.
  "if ($ready_nodes = 0) {",
  "    return 503;",
  "}",
  // Nothing is there, so that nginx goes on.
  "root /var/empty;",
  "try_files /nothing @$request_route;",
];

/** The locations of a server that answers requests. */
export function locations(spec: ClusterSpec, nodes: readonly BalancedNode[], place: BalancerPlace): string[] {
  const readers = passTo("readers", nodes);
  const leader = passTo("leader", nodes);
  return [
    ...block("location /", toRoute),
    ...bodyLimitLocations(spec),
    ...healthLocation(spec, readers),
    ...metricsLocation(spec, place),
    ...route(spec, "read", [...repeatReads(spec), readers]),
    ...route(spec, "stream", [
      ...repeatReads(spec),
      "proxy_buffering off;",
      `proxy_read_timeout ${milliseconds(streamSilence)};`,
      readers,
    ]),
    ...route(spec, "search", searchLines(spec, readers)),
    ...[...getRouteClasses(spec.system)].flatMap(([name, routeClass]) =>
      route(spec, name, [...classLines(spec, routeClass), routeClass.upstream === "leader" ? leader : readers]),
    ),
    ...route(spec, "write", [...repeatWrites(spec), leader]),
    ...route(spec, "once", [...onceLines(), leader]),
    ...route(spec, "admin", [...adminLines(spec), ...onceLines(), leader]),
    ...regionLocations(spec, readers, leader),
    ...block("location @other", [...limitLines(spec, "other"), "return 405;"]),
    ...unsentLocation(spec, nodes),
    ...problemLocations(answerHeaders(spec), spec),
  ];
}

/** Asks a node, as long as one is ready (ruling ollamamax.lb_health_static). It is never limited: monitors ask often. */
export function healthLocation(spec: ClusterSpec, readers: string): string[] {
  return block("location = /health", [
    "if ($ready_nodes = 0) {",
    "    return 503;",
    "}",
    ...repeatReads(spec),
    ...hiddenHeaders(spec),
    ...answerHeaders(spec),
    readers,
  ]);
}

function route(spec: ClusterSpec, name: string, lines: readonly string[]): string[] {
  return block(`location @${name}`, [
    ...limitLines(spec, name),
    ...hiddenHeaders(spec),
    ...answerHeaders(spec),
    ...lines,
  ]);
}

/** Neither asks for a network or a password: checkers of DNS have none, and the node asks regions for the admin token. */
function regionLocations(spec: ClusterSpec, readers: string, leader: string): string[] {
  if (!isStandby(spec)) return [];
  const silence = milliseconds(streamSilence);
  return [
    // Never limited, as /health; and 503 is the answer of a node that is well.
    ...block("location @check", [...hiddenHeaders(spec), ...answerHeaders(spec), ...repeatUnsent(spec), readers]),
    // A switch is done once, and says for minutes how it goes; the stream never ends.
    ...route(spec, "regions", [
      ...neverRepeat(),
      "proxy_buffering off;",
      `proxy_send_timeout ${silence};`,
      `proxy_read_timeout ${silence};`,
      leader,
    ]),
  ];
}

function searchLines(spec: ClusterSpec, readers: string): string[] {
  const timeout = milliseconds(spec.loadBalancer.timeouts.search);
  return [
    ...repeatWrites(spec),
    `proxy_send_timeout ${timeout};`,
    `proxy_read_timeout ${timeout};`,
    ...cacheLines(spec),
    readers,
  ];
}

/** nginx checks Content-Length before it has chosen a route, so a class with its own body limit needs a location by path. */
function bodyLimitLocations(spec: ClusterSpec): string[] {
  const { classes, matches } = getRouteTable(spec.system);
  return [...new Set(matches.flatMap((match) => classes[match.class]?.maxBody ?? []))].flatMap(({ path, size }) =>
    block(`location ~ ^${path}`, [bodyLimit(size(spec)), ...toRoute]),
  );
}

function classLines(spec: ClusterSpec, { retry, maxBody, streaming, timeout }: RouteClass): string[] {
  const pause = timeout && milliseconds(timeout(spec));
  return [
    ...(retry === "unsent" ? repeatUnsent(spec) : repeatWrites(spec)),
    ...(maxBody === undefined ? [] : [bodyLimit(maxBody.size(spec))]),
    ...(streaming === "both" ? ["proxy_request_buffering off;"] : []),
    ...(pause === undefined ? [] : [`proxy_send_timeout ${pause};`, `proxy_read_timeout ${pause};`]),
    ...(streaming === undefined ? [] : ["proxy_buffering off;"]),
  ];
}

/** Counts what a body without a length has while it comes. */
function bodyLimit(size: string): string {
  return `client_max_body_size ${bytes(size)};`;
}

function onceLines(): string[] {
  return [...neverRepeat(), ...errorPages([502, 504]), "error_page 502 504 = @unsent;"];
}

/** Whoever is in the networks, and knows the password, may ask; the node then asks for its own credential. */
function adminLines(spec: ClusterSpec): string[] {
  const { adminNetworks, adminPasswordFile } = spec.loadBalancer.access;
  return [
    ...(adminNetworks.length > 0 ? [...adminNetworks.map((network) => `allow ${network};`), "deny all;"] : []),
    ...(adminPasswordFile === undefined
      ? []
      : [
          `auth_basic "admin";`,
          `auth_basic_user_file ${quotePath("load_balancer.access.admin_password_file", adminPasswordFile)};`,
          ...requestHeaders(withoutBasicAuth(spec)),
        ]),
  ];
}

/** Where a write that must not be repeated goes when no node has got any of it. */
function unsentLocation(spec: ClusterSpec, nodes: readonly BalancedNode[]): string[] {
  return block("location @unsent", [
    "if ($outcome = unknown) {",
    "    return 502;",
    "}",
    ...neverRepeat(),
    ...hiddenHeaders(spec),
    ...answerHeaders(spec),
    passTo("followers", nodes),
  ]);
}

/** The load balancer's own metrics: a node's would be another node's at the next request. */
function metricsLocation({ loadBalancer: { access } }: ClusterSpec, place: BalancerPlace): string[] {
  const { metricsNetworks } = access;
  if (metricsNetworks.length === 0) return block("location = /metrics", ["return 404;"]);
  return block("location = /metrics", [
    ...metricsNetworks.map((network) => `allow ${network};`),
    "deny all;",
    `proxy_pass http://127.0.0.1:${place.metrics.port};`,
  ]);
}
