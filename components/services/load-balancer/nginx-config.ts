/** Generates the part of the nginx config that does not change when nodes join or leave. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { suppressedErrorHeader } from "@quorumkit/schema/internal/workloads/routes.ts";
import { countWorkerConnections, poolMaps } from "./pools.ts";
import { cacheZone, credentialMaps, limitZones } from "./limits.ts";
import { type BalancedNode, type BalancerLayout, resolveLayout } from "./topology.ts";
import { webUiMaps, webUiServers, webUiUsers } from "./web-uis.ts";
import { errorPages, problemMaps } from "./problems.ts";
import { proxyDefaults } from "./proxying.ts";
import { keepAliveLimit } from "./regions.ts";
import { routeMaps } from "./routes.ts";
import { servers } from "./servers.ts";
import { block, bytes, milliseconds, quotePath } from "./syntax.ts";
import { traceLogFields, tracingLines } from "./tracing.ts";

/** Numbers are unquoted. */
const accessLogFields: Readonly<Record<string, string>> = {
  time: `"$time_iso8601"`,
  level: `"info"`,
  msg: `"request"`,
  request_id: `"$answer_request_id"`,
  client: `"$remote_addr"`,
  method: `"$request_method"`,
  host: `"$host"`,
  path: `"$request_path"`,
  kind: `"$request_kind"`,
  protocol: `"$server_protocol"`,
  tls: `"$ssl_protocol"`,
  status: "$logged_status",
  bytes_received: "$request_length",
  bytes_sent: "$bytes_sent",
  seconds: "$request_time",
  nodes: `"$upstream_addr"`,
  node_statuses: `"$upstream_status"`,
  node_seconds: `"$upstream_response_time"`,
  limit_requests: `"$limit_req_status"`,
  limit_connections: `"$limit_conn_status"`,
  user_agent: `"$http_user_agent"`,
};

/** The space-separated record for the balancer: kind, route, status, seconds, limits, and each node's status. */
const requestsFormat = "$request_kind $request_route $logged_status $request_time $limit_req_status,$limit_conn_status";

/** Appended for the `adaptive` strategy: the address and the latency of each node that was tried. */
const attemptsFormat = "|$upstream_addr|$upstream_header_time|$upstream_response_time";

const requestsTag = "quorumkit_request";

/** Returns the directives of the access log and of the log for the balancer's metrics. Neither contains credentials. */
function logLines(spec: Pick<ClusterSpec, "loadBalancer" | "monitoring">, layout: BalancerLayout): string[] {
  const { loadBalancer } = spec;
  const line = Object.entries({ ...accessLogFields, ...traceLogFields(spec) }).map(
    ([name, value]) => `"${name}":${value}`,
  );
  return [
    ...block(`map $sent_http_${suppressedErrorHeader.replaceAll("-", "_")} $logged_status`, [
      `"~^(?<suppressed_status>[45][0-9]{2}) " $suppressed_status;`,
      "default $status;",
    ]),
    // Query strings may contain sensitive data, so no log includes them.
    `log_format access escape=json '{${line.join(",")}}';`,
    `log_format requests '${requestsFormat} $upstream_status${loadBalancer.strategy === "adaptive" ? attemptsFormat : ""}';`,
    ...block("map $request_kind $logged", [
      `health ${loadBalancer.healthCheck.logRequests ? "1" : "0"};`,
      "default 1;",
    ]),
    `access_log ${quotePath("the access log", layout.accessLog)} access if=$logged;`,
    `access_log syslog:server=127.0.0.1:${layout.requestsPort},tag=${requestsTag},nohostname requests;`,
  ];
}

/** The number of worker processes. It equals the container's CPU limit, which nginx cannot detect. */
export const workers = 2;

/** Returns the content of nginx.conf. It includes the upstreams file, which the balancer writes. */
export function nginxConfig(
  spec: ClusterSpec,
  nodes: readonly BalancedNode[],
  overrides: Partial<BalancerLayout> = {},
): string {
  const layout = resolveLayout(overrides);
  const lines = [
    "# Made by quorumkit from the spec of the cluster: changes here are lost.",
    "daemon off;",
    `pid ${quotePath("the run directory", `${layout.runDirectory}/nginx.pid`)};`,
    `worker_processes ${workers};`,
    "error_log stderr warn;",
    "pcre_jit on;",
    ...block("events", [`worker_connections ${countWorkerConnections(spec)};`]),
    ...block("http", httpLines(spec, nodes, layout)),
  ];
  return `${lines.join("\n")}\n`;
}

function httpLines(spec: ClusterSpec, nodes: readonly BalancedNode[], layout: BalancerLayout): string[] {
  return [
    ...baseDirectives(spec, layout),
    ...keepAliveLimit(spec),
    ...clientAddress(spec),
    ...requestIdMap(),
    // An ingress may have terminated TLS. A client that lies about it misleads only itself.
    ...block("map $http_x_forwarded_proto $client_scheme", ["https https;", "default $scheme;"]),
    ...credentialMaps(spec),
    ...routeMaps(spec),
    ...poolMaps(spec),
    ...balanceKey(spec),
    ...problemMaps(spec),
    ...tracingLines(spec, layout),
    ...logLines(spec, layout),
    ...limitZones(spec),
    ...cacheZone(spec),
    ...proxyDefaults(spec, nodes, layout),
    // A location that retries a failed request may fail too, and must produce the same error documents.
    "recursive_error_pages on;",
    ...errorPages(spec),
    `include ${quotePath("the run directory", `${layout.runDirectory}/upstreams.conf`)};`,
    ...servers(spec, nodes, layout),
    ...webUiMaps(layout.pages),
    ...webUiServers(spec, layout.pages, layout.listenAddress, `${layout.nginxDirectory}/${webUiUsers}`),
  ];
}

function baseDirectives({ loadBalancer }: ClusterSpec, layout: BalancerLayout): string[] {
  const temporary = (name: string) => quotePath("the temporary directory", `${layout.temporaryDirectory}/${name}`);
  return [
    "server_tokens off;",
    "types {",
    "}",
    "default_type application/octet-stream;",
    "sendfile off;",
    "tcp_nodelay on;",
    "variables_hash_max_size 2048;",
    "variables_hash_bucket_size 128;",
    "map_hash_bucket_size 512;",
    "map_hash_max_size 4096;",
    "server_names_hash_bucket_size 512;",
    "proxy_headers_hash_max_size 1024;",
    ...["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${temporary(name)};`),
    `client_max_body_size ${bytes(loadBalancer.maxBodySize)};`,
    // Prevents slow clients from holding a connection.
    "client_header_timeout 15s;",
    `client_body_timeout ${milliseconds(loadBalancer.timeouts.send)};`,
    `send_timeout ${milliseconds(loadBalancer.timeouts.send)};`,
    "keepalive_timeout 75s;",
    "keepalive_requests 10000;",
    "large_client_header_buffers 4 16k;",
    "reset_timedout_connection on;",
  ];
}

/** Behind trusted proxies, the client is the last untrusted address. Limits, network checks and logs use it. */
function clientAddress({ loadBalancer: { trustedProxies } }: ClusterSpec): string[] {
  if (trustedProxies.length === 0) return [];
  return [
    ...trustedProxies.map((network) => `set_real_ip_from ${network};`),
    "real_ip_header X-Forwarded-For;",
    "real_ip_recursive on;",
  ];
}

/** Keeps a valid client request ID so that logs of several services can be correlated. The nodes use the same rule. */
function requestIdMap(): string[] {
  return block("map $http_x_request_id $answer_request_id", [
    `"~^[A-Za-z0-9][A-Za-z0-9._:@/+=-]{0,127}$" $http_x_request_id;`,
    "default $request_id;",
  ]);
}

/** Defines the key for `consistent_hash`. Requests without a credential fall back to the client address. */
function balanceKey({ loadBalancer }: ClusterSpec): string[] {
  const keys = { path: "$request_path", client: "$remote_addr", credential: "$credential_hash" } as const;
  return block(`map ${keys[loadBalancer.hashKey]} $balance_key`, [
    `"" $remote_addr;`,
    `default ${keys[loadBalancer.hashKey]};`,
  ]);
}
