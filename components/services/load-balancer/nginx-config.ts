/** nginx's configuration, as far as it doesn't change while the nodes come and go. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { cacheZone, credentialMaps, limitZones } from "./limits.ts";
import { type BalancedNode, type BalancerPlace, placeOf } from "./topology.ts";
import { pageMaps, pageServers, pageUsers } from "./pages.ts";
import { errorPages, problemMaps } from "./problems.ts";
import { proxyDefaults } from "./proxying.ts";
import { keptConnections } from "./regions.ts";
import { routeMaps } from "./routes.ts";
import { servers } from "./servers.ts";
import { block, bytes, milliseconds, quotePath } from "./text.ts";

// The access log, for people, and what the balancer counts. Neither holds a credential or a query.

/** Fields of a line of the access log; numbers stand without quotes. */
const fields: Readonly<Record<string, string>> = {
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
  status: "$status",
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

/** What the balancer is told of each request, by words: kind, route, status, seconds, limits, and each node's status. */
const requestsFormat = "$request_kind $request_route $status $request_time $limit_req_status,$limit_conn_status";

/** Stands before it. */
const requestsTag = "quorumkit_request";

/** Lines of the http section. */
function logLines({ loadBalancer }: Pick<ClusterSpec, "loadBalancer">, place: BalancerPlace): string[] {
  const line = Object.entries(fields).map(([name, value]) => `"${name}":${value}`);
  return [
    // A query may hold what is nobody's business: it is left out of every log.
    `log_format access escape=json '{${line.join(",")}}';`,
    `log_format requests '${requestsFormat} $upstream_status';`,
    ...block("map $request_kind $logged", [
      `health ${loadBalancer.healthCheck.logRequests ? "1" : "0"};`,
      "default 1;",
    ]),
    `access_log ${quotePath("the access log", place.accessLog)} access if=$logged;`,
    `access_log syslog:server=127.0.0.1:${place.requestsPort},tag=${requestsTag},nohostname requests;`,
  ];
}

/** Worker processes: as many as a container of ours may use cores, which nginx can't see. */
export const workers = 2;

/** How long streams go on in a worker that has been replaced; each reload leaves one until its streams have ended. */
const oldWorkerSeconds = 300;

/** The text of nginx.conf. It includes the file of the upstreams, which the balancer writes. */
export function nginxConfig(
  spec: ClusterSpec,
  nodes: readonly BalancedNode[],
  given: Partial<BalancerPlace> = {},
): string {
  const place = placeOf(given);
  const lines = [
    "# Made by quorumkit from the spec of the cluster: changes here are lost.",
    "daemon off;",
    `pid ${quotePath("the run directory", `${place.runDirectory}/nginx.pid`)};`,
    `worker_processes ${workers};`,
    `worker_shutdown_timeout ${oldWorkerSeconds}s;`,
    "error_log stderr warn;",
    "pcre_jit on;",
    ...block("events", [`worker_connections ${spec.loadBalancer.connections.perWorker};`]),
    ...block("http", httpLines(spec, nodes, place)),
  ];
  return `${lines.join("\n")}\n`;
}

function httpLines(spec: ClusterSpec, nodes: readonly BalancedNode[], place: BalancerPlace): string[] {
  return [
    ...basics(spec, place),
    ...keptConnections(spec),
    ...clientAddress(spec),
    ...requestIdMap(),
    ...credentialMaps(spec),
    ...routeMaps(spec),
    ...balanceKey(spec),
    ...problemMaps(spec),
    ...logLines(spec, place),
    ...limitZones(spec),
    ...cacheZone(spec),
    ...proxyDefaults(spec, nodes, place),
    // A location that sends on what failed may fail too, and is told so in the same way.
    "recursive_error_pages on;",
    ...errorPages(),
    `include ${quotePath("the run directory", `${place.runDirectory}/upstreams.conf`)};`,
    ...servers(spec, nodes, place),
    ...pageMaps(place.pages),
    ...pageServers(spec, place.pages, place.listenAddress, `${place.nginxDirectory}/${pageUsers}`),
  ];
}

function basics({ loadBalancer }: ClusterSpec, place: BalancerPlace): string[] {
  const temporary = (name: string) => quotePath("the temporary directory", `${place.temporaryDirectory}/${name}`);
  return [
    "server_tokens off;",
    "types {",
    "}",
    "default_type application/octet-stream;",
    "sendfile off;",
    "tcp_nodelay on;",
    "variables_hash_max_size 2048;",
    "map_hash_bucket_size 512;",
    "map_hash_max_size 4096;",
    "server_names_hash_bucket_size 512;",
    "proxy_headers_hash_max_size 1024;",
    ...["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${temporary(name)};`),
    `client_max_body_size ${bytes(loadBalancer.maxBodySize)};`,
    // Slow senders don't keep a connection for long.
    "client_header_timeout 15s;",
    `client_body_timeout ${milliseconds(loadBalancer.timeouts.send)};`,
    `send_timeout ${milliseconds(loadBalancer.timeouts.send)};`,
    "keepalive_timeout 75s;",
    "keepalive_requests 10000;",
    "large_client_header_buffers 4 16k;",
    "reset_timedout_connection on;",
  ];
}

/** Behind proxies that are trusted the client is the last address that none of them has: limits, networks and logs go by it. */
function clientAddress({ loadBalancer: { trustedProxies } }: ClusterSpec): string[] {
  if (trustedProxies.length === 0) return [];
  return [
    ...trustedProxies.map((network) => `set_real_ip_from ${network};`),
    "real_ip_header X-Forwarded-For;",
    "real_ip_recursive on;",
  ];
}

/** The client's id where it is sane, so that logs of several services can be joined; the nodes have the same rule. */
function requestIdMap(): string[] {
  return block("map $http_x_request_id $answer_request_id", [
    `"~^[A-Za-z0-9][A-Za-z0-9._:@/+=-]{0,127}$" $http_x_request_id;`,
    "default $request_id;",
  ]);
}

/** What `consistent_hash` goes by. Whoever shows no credential is told apart by the address. */
function balanceKey({ loadBalancer }: ClusterSpec): string[] {
  const keys = { path: "$request_path", client: "$remote_addr", credential: "$credential_hash" } as const;
  return block(`map ${keys[loadBalancer.hashKey]} $balance_key`, [
    `"" $remote_addr;`,
    `default ${keys[loadBalancer.hashKey]};`,
  ]);
}
