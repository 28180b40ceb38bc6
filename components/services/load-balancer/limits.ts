/**
 * How much one client may ask for, by its address and, where it shows one, by its credential, which is never logged; and the
 * cache of searches.
 */
import type { ClusterSpec } from "@quorumkit/schema";
import { block, bytes, quotePath, seconds } from "./text.ts";

type Spec = Pick<ClusterSpec, "loadBalancer">;

/** The highest limit that nginx takes. */
const mostConnections = 65_535;

/** Lines of the http section. */
export function limitZones({ loadBalancer }: Spec): string[] {
  const { rateLimits, connections } = loadBalancer;
  const size = bytes(rateLimits.zoneSize);
  const zone = (name: "api" | "search" | "credential", key: string) =>
    `limit_req_zone ${key} zone=${name}:${size} rate=${rateLimits[name].requestsPerSecond}r/s;`;
  return [
    ...(rateLimits.enabled
      ? [
          // One client of IPv6 has a whole /64 of addresses: half of their 16 bytes.
          ...block("map $binary_remote_addr $client_network", [
            `"~(?s)^(?<first_half>.{8}).{8}$" $first_half;`,
            "default $binary_remote_addr;",
          ]),
          zone("api", "$client_network"),
          zone("search", "$client_network"),
          zone("credential", "$credential_hash"),
          "limit_req_status 429;",
          // It is no error, and the access log says it too.
          "limit_req_log_level info;",
        ]
      : []),
    ...(connections.perClient > 0
      ? [
          `limit_conn_zone $binary_remote_addr zone=connections:${size};`,
          `limit_conn connections ${Math.min(connections.perClient, mostConnections)};`,
          "limit_conn_status 429;",
          "limit_conn_log_level info;",
        ]
      : []),
  ];
}

/** Lines of a location. */
export function limitLines({ loadBalancer }: Spec, route: string): string[] {
  const { rateLimits } = loadBalancer;
  if (!rateLimits.enabled) return [];
  const limit = (name: "api" | "search" | "credential") => {
    const { burst } = rateLimits[name];
    return `limit_req zone=${name}${burst > 0 ? ` burst=${burst} nodelay` : ""};`;
  };
  return [limit(route === "search" ? "search" : "api"), limit("credential")];
}

/** Digits of the hash, each of 16 values. */
const digits = ["a", "b", "c", "d", "e", "f", "g", "h"];

/** Headers that hold a credential, as nginx's variables; the nodes read the same ones. */
export function credentialVariables({ security }: Pick<ClusterSpec, "security">): string[] {
  const named = security.auth.providers.flatMap((provider) => (provider.type === "api_key" ? [provider.header] : []));
  const names = ["authorization", "x-api-key", ...named].map((name) => name.toLowerCase().replaceAll("-", "_"));
  return [...new Set(names)].map((name) => `$http_${name}`);
}

/** Defines `$credential`, empty where there is none, and `$credential_hash`, a short hash of it, empty where it is. */
export function credentialMaps(spec: Pick<ClusterSpec, "security">): string[] {
  // No header can hold a line break, so two different pairs of headers never become one text.
  const source = credentialVariables(spec).join("\\n");
  return [
    ...block(`map "${source}" $credential`, [`"~^\\n*$" "";`, `default "${source}";`]),
    // nginx has no hash function for configurations, but it hashes to split clients: eight digits, each salted. So a zone
    // holds no credential, and a long one takes no more room in it than a short one.
    ...digits.flatMap((digit) =>
      block(
        `split_clients "${digit}$credential" $credential_hash_${digit}`,
        Array.from({ length: 16 }, (_, value) => `${value < 15 ? "6.25%" : "*"} ${value.toString(16)};`),
      ),
    ),
    ...block("map $credential $credential_hash", [
      `"" "";`,
      `default "${digits.map((digit) => `$credential_hash_${digit}`).join("")}";`,
    ]),
  ];
}

/** Bodies up to this are part of the key; larger searches are not cached. */
const bodyBytes = "64k";

/** Lines of the http section. */
export function cacheZone({ loadBalancer: { cache } }: Spec): string[] {
  if (!cache.enabled) return [];
  const { path, zoneSize, maxSize, inactive } = cache;
  return [
    `proxy_cache_path ${quotePath("load_balancer.cache.path", path)} levels=1:2 keys_zone=searches:${bytes(zoneSize)} ` +
      `max_size=${bytes(maxSize)} inactive=${seconds(inactive)} use_temp_path=off;`,
    // nginx has a body only while it fits into its buffer. Without it, different searches would have one key.
    "map $request_body $search_uncached {",
    '    "" 1;',
    "    default 0;",
    "}",
  ];
}

/** Lines of the location of searches. */
export function cacheLines({ loadBalancer: { cache } }: Spec): string[] {
  if (!cache.enabled) return [];
  return [
    "proxy_cache searches;",
    "proxy_cache_methods POST;",
    // Neither a URL nor a header can hold a line break, so no two searches have the same key.
    `proxy_cache_key "$request_method $request_uri\\n$http_accept\\n$credential\\n$request_body";`,
    `proxy_cache_valid 200 ${seconds(cache.ttl)};`,
    "proxy_cache_bypass $search_uncached;",
    "proxy_no_cache $search_uncached;",
    "proxy_cache_lock on;",
    "proxy_request_buffering on;",
    `client_body_buffer_size ${bodyBytes};`,
    "client_body_in_single_buffer on;",
    "add_header X-Cache $upstream_cache_status always;",
  ];
}
