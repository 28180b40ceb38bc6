/** Rate and connection limits per client address and per credential (which is never logged), and the search cache. */
import { getRouteClasses } from "@quorumkit/schema/internal/routes.ts";
import type { ClusterSpec } from "@quorumkit/schema";
import { keyHeaders } from "@quorumkit/schema/internal/key-headers.ts";
import { listLongLivedPools } from "./pools.ts";
import { block, bytes, headerVariable, quotePath, seconds } from "./syntax.ts";

type Spec = Pick<ClusterSpec, "loadBalancer">;

/** The highest limit that nginx accepts. */
const maxConnectionLimit = 65_535;

/** containerd waits 30 s for a response. */
const maxDelaySeconds = 20;

/** Returns directives for the http block. nginx rejects a reload that changes a zone's key, so a new key needs a new name. */
export function limitZones(spec: Pick<ClusterSpec, "loadBalancer" | "system">): string[] {
  return [...rateZones(spec), ...connectionZones(spec)];
}

function rateZones({ loadBalancer: { rateLimits } }: Spec): string[] {
  if (!rateLimits.enabled) return [];
  const zone = (name: "api" | "search" | "credential", key: string) =>
    `limit_req_zone ${key} zone=${name}_rate:${bytes(rateLimits.zoneSize)} rate=${rateLimits[name].requestsPerSecond}r/s;`;
  return [
    // An IPv6 client has a whole /64, so the key is the first 8 of the 16 bytes.
    ...block("map $binary_remote_addr $client_network", [
      `"~(?s)^(?<first_half>.{8}).{8}$" $first_half;`,
      "default $binary_remote_addr;",
    ]),
    ...block("map $credential_hash $credential_key", [`"" "";`, "default $request_pool$credential_hash;"]),
    zone("api", "$request_pool$client_network"),
    zone("search", "$client_network"),
    zone("credential", "$credential_key"),
    "limit_req_status 429;",
    // A limited request is not an error, and the access log also records it.
    "limit_req_log_level info;",
  ];
}

/** A request whose key is empty is not counted. */
function connectionZones(spec: Pick<ClusterSpec, "loadBalancer" | "system">): string[] {
  const { rateLimits, connections } = spec.loadBalancer;
  const zone = (name: string, size: string, limit: number): string[] => [
    `limit_conn_zone $${name}_key zone=${name}:${size};`,
    `limit_conn ${name} ${Math.min(limit, maxConnectionLimit)};`,
  ];
  const clientKeys = [`exempt "";`, `delayed "";`, "default $request_pool$binary_remote_addr;"];
  return [
    ...block("map $request_pool $clients_key", clientKeys),
    ...(connections.perClient > 0 ? zone("clients", bytes(rateLimits.zoneSize), connections.perClient) : []),
    ...[...listLongLivedPools(spec)].flatMap(([pool, routes]) => [
      ...block(`map $request_route $${pool}_key`, [...routes.map((route) => `${route} 1;`), `default "";`]),
      ...zone(pool, "512k", connections[pool]),
    ]),
    "limit_conn_status 429;",
    "limit_conn_log_level info;",
  ];
}

/** Returns directives for a location block. */
export function limitLines(
  { loadBalancer, system }: Pick<ClusterSpec, "loadBalancer" | "system">,
  route: string,
): string[] {
  const { rateLimits } = loadBalancer;
  const mode = getRouteClasses(system).get(route)?.rateLimit;
  if (!rateLimits.enabled || mode === "exempt") return [];
  const limit = (name: "api" | "search" | "credential") => {
    const { burst, requestsPerSecond } = rateLimits[name];
    const queue = mode === "delayed" ? maxDelaySeconds * requestsPerSecond : 0;
    const excess = burst + queue > 0 ? ` burst=${burst + queue}` : "";
    return `limit_req zone=${name}_rate${excess}${burst > 0 ? ` delay=${burst}` : ""};`;
  };
  return [limit(route === "search" ? "search" : "api"), limit("credential")];
}

/** One name for each hex digit of the hash. */
const hashDigits = ["a", "b", "c", "d", "e", "f", "g", "h"];

/** Returns the nginx variables of the credential headers. */
function credentialVariables({ security }: Pick<ClusterSpec, "security">): string[] {
  const names = ["authorization", ...keyHeaders(security)];
  return [...new Set(names.map(headerVariable))];
}

/** Defines `$credential` and its short hash `$credential_hash`. Both are empty if the request has no credential. */
export function credentialMaps(spec: Pick<ClusterSpec, "security">): string[] {
  // Headers cannot contain a line break, so different header values never produce the same string.
  const source = credentialVariables(spec).join("\\n");
  return [
    ...block(`map "${source}" $credential`, [`"~^\\n*$" "";`, `default "${source}";`]),
    // nginx has no hash function in its config language, but split_clients hashes: this takes eight digits, each salted. A
    // zone therefore stores no credentials, and its entries have a fixed size.
    ...hashDigits.flatMap((digit) =>
      block(
        `split_clients "${digit}$credential" $credential_hash_${digit}`,
        Array.from({ length: 16 }, (_, value) => `${value < 15 ? "6.25%" : "*"} ${value.toString(16)};`),
      ),
    ),
    ...block("map $credential $credential_hash", [
      `"" "";`,
      `default "${hashDigits.map((digit) => `$credential_hash_${digit}`).join("")}";`,
    ]),
  ];
}

/** Bodies up to this size are part of the cache key. Larger searches are not cached. */
const maxCachedBodySize = "64k";

/** Returns directives for the http block. */
export function cacheZone({ loadBalancer: { cache } }: Spec): string[] {
  if (!cache.enabled) return [];
  const { path, zoneSize, maxSize, inactive } = cache;
  return [
    `proxy_cache_path ${quotePath("load_balancer.cache.path", path)} levels=1:2 keys_zone=searches:${bytes(zoneSize)} ` +
      `max_size=${bytes(maxSize)} inactive=${seconds(inactive)} use_temp_path=off;`,
    // $request_body is empty if the body exceeds the buffer. Different searches would then share a key.
    ...block("map $request_body $search_uncached", [`"" 1;`, "default 0;"]),
  ];
}

/** Returns directives for the search location. */
export function cacheLines({ loadBalancer: { cache } }: Spec): string[] {
  if (!cache.enabled) return [];
  return [
    "proxy_cache searches;",
    "proxy_cache_methods POST;",
    // URLs and headers cannot contain a line break, so different searches never share a key.
    `proxy_cache_key "$request_method $request_uri\\n$http_accept\\n$credential\\n$request_body";`,
    `proxy_cache_valid 200 ${seconds(cache.ttl)};`,
    "proxy_cache_bypass $search_uncached;",
    "proxy_no_cache $search_uncached;",
    "proxy_cache_lock on;",
    "proxy_request_buffering on;",
    `client_body_buffer_size ${maxCachedBodySize};`,
    "client_body_in_single_buffer on;",
    "add_header X-Cache $upstream_cache_status always;",
  ];
}
