/** Rate and connection limits per client address and per credential (which is never logged), and the search cache. */
import type { ClusterSpec } from "@quorumkit/schema";
import { block, bytes, quotePath, seconds } from "./syntax.ts";

type Spec = Pick<ClusterSpec, "loadBalancer">;

/** The highest limit that nginx accepts. */
const maxConnectionLimit = 65_535;

/** Returns directives for the http block. */
export function limitZones({ loadBalancer }: Spec): string[] {
  const { rateLimits, connections } = loadBalancer;
  const size = bytes(rateLimits.zoneSize);
  const zone = (name: "api" | "search" | "credential", key: string) =>
    `limit_req_zone ${key} zone=${name}:${size} rate=${rateLimits[name].requestsPerSecond}r/s;`;
  return [
    ...(rateLimits.enabled
      ? [
          // An IPv6 client has a whole /64, so the key is the first 8 of the 16 bytes.
          ...block("map $binary_remote_addr $client_network", [
            `"~(?s)^(?<first_half>.{8}).{8}$" $first_half;`,
            "default $binary_remote_addr;",
          ]),
          zone("api", "$client_network"),
          zone("search", "$client_network"),
          zone("credential", "$credential_hash"),
          "limit_req_status 429;",
          // A limited request is not an error, and the access log also records it.
          "limit_req_log_level info;",
        ]
      : []),
    ...(connections.perClient > 0
      ? [
          `limit_conn_zone $binary_remote_addr zone=connections:${size};`,
          `limit_conn connections ${Math.min(connections.perClient, maxConnectionLimit)};`,
          "limit_conn_status 429;",
          "limit_conn_log_level info;",
        ]
      : []),
  ];
}

/** Returns directives for a location block. */
export function limitLines({ loadBalancer }: Spec, route: string): string[] {
  const { rateLimits } = loadBalancer;
  if (!rateLimits.enabled) return [];
  const limit = (name: "api" | "search" | "credential") => {
    const { burst } = rateLimits[name];
    return `limit_req zone=${name}${burst > 0 ? ` burst=${burst} nodelay` : ""};`;
  };
  return [limit(route === "search" ? "search" : "api"), limit("credential")];
}

/** One name for each hex digit of the hash. */
const hashDigits = ["a", "b", "c", "d", "e", "f", "g", "h"];

/** Returns the nginx variables of the credential headers. The nodes read the same headers. */
function credentialVariables({ security }: Pick<ClusterSpec, "security">): string[] {
  const named = security.auth.providers.flatMap((provider) => (provider.type === "api_key" ? [provider.header] : []));
  const names = ["authorization", "x-api-key", ...named].map((name) => name.toLowerCase().replaceAll("-", "_"));
  return [...new Set(names)].map((name) => `$http_${name}`);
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
