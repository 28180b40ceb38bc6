/** The nginx server blocks: HTTP, HTTPS and stub_status. */
import type { ClusterSpec } from "@quorumkit/schema";
import { regionHosts } from "../../plan/regions/hosts.ts";
import type { BalancedNode, BalancerLayout } from "./topology.ts";
import { healthLocation, locations } from "./locations.ts";
import { problemLocations } from "./problems.ts";
import { responseHeaders, proxyPass } from "./proxying.ts";
import { block, quotePath } from "./syntax.ts";

/** TLS 1.2 ciphers with forward secrecy and authenticated encryption. All TLS 1.3 ciphers have both. */
const modernCiphers = [
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE-ECDSA-AES256-GCM-SHA384",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "ECDHE-ECDSA-CHACHA20-POLY1305",
  "ECDHE-RSA-CHACHA20-POLY1305",
];

/** The system CA bundle in the Debian and nginx images. */
const systemCaBundle = "/etc/ssl/certs/ca-certificates.crt";

/** Returns the TLS directives. The rule load-balancer-tls-needs-certificate ensures that `tls` has a certificate and key. */
export function tlsLines({ loadBalancer, security }: Pick<ClusterSpec, "loadBalancer" | "security">): string[] {
  const { certFile, keyFile, caFile, verifyPeer, minVersion } = loadBalancer.tls;
  if (certFile === undefined || keyFile === undefined) {
    throw new Error("load_balancer.tls: HTTPS requires cert_file and key_file");
  }
  // OpenSSL configures TLS 1.3 ciphers in a separate list.
  const tls13Ciphers = security.tls.ciphers.filter((name) => name.startsWith("TLS_"));
  const tls12Ciphers = security.tls.ciphers.filter((name) => !name.startsWith("TLS_"));
  return [
    `ssl_certificate ${quotePath("load_balancer.tls.cert_file", certFile)};`,
    `ssl_certificate_key ${quotePath("load_balancer.tls.key_file", keyFile)};`,
    `ssl_protocols ${minVersion === "TLSv1.3" ? "TLSv1.3" : "TLSv1.2 TLSv1.3"};`,
    `ssl_ciphers ${(tls12Ciphers.length > 0 ? tls12Ciphers : modernCiphers).join(":")};`,
    ...(tls13Ciphers.length > 0 ? [`ssl_conf_command Ciphersuites ${tls13Ciphers.join(":")};`] : []),
    `ssl_prefer_server_ciphers ${security.tls.preferServerCiphers ? "on" : "off"};`,
    "ssl_session_cache shared:tls:10m;",
    "ssl_session_timeout 1d;",
    // The ticket key would need frequent rotation to preserve forward secrecy.
    "ssl_session_tickets off;",
    ...(verifyPeer
      ? [
          `ssl_client_certificate ${quotePath("load_balancer.tls.ca_file", caFile ?? systemCaBundle)};`,
          "ssl_verify_client on;",
          "ssl_verify_depth 4;",
        ]
      : []),
  ];
}

export function servers(spec: ClusterSpec, nodes: readonly BalancedNode[], layout: BalancerLayout): string[] {
  const { tls, redirectHttp, httpPort, httpsPort, http2 } = spec.loadBalancer;
  const apiLocations = locations(spec, nodes, layout);
  const http = tls.enabled && redirectHttp ? redirectLocations(spec, nodes) : apiLocations;
  // nginx 1.22 supports `http2` only as a listen parameter. Since 1.25 that logs a deprecation warning.
  const listen = `${layout.listenAddress}:${httpsPort} ssl${http2 ? " http2" : ""}`;
  return [
    ...hostServers(spec, nodes, { listen: `${layout.listenAddress}:${httpPort}`, tls: [], locations: http }),
    ...(tls.enabled ? hostServers(spec, nodes, { listen, tls: tlsLines(spec), locations: apiLocations }) : []),
    ...statusServer(layout),
  ];
}

interface Listener {
  listen: string;
  tls: readonly string[];
  locations: readonly string[];
}

/** If a server name is set, requests for other hosts are rejected, except for /health. */
function hostServers(
  spec: ClusterSpec,
  nodes: readonly BalancedNode[],
  { listen, tls, locations }: Listener,
): string[] {
  const { serverName } = spec.loadBalancer;
  const defaultServer = [`listen ${listen} default_server;`, ...tls, "server_name _;"];
  if (serverName === undefined) return block("server", [...defaultServer, ...locations]);
  const names = [...new Set([serverName, ...regionHosts(spec.regions)])].map(formatHost);
  return [
    ...block("server", [...defaultServer, ...healthOnlyLocations(spec, nodes, ["return 421;"])]),
    ...block("server", [`listen ${listen};`, ...tls, `server_name ${names.join(" ")};`, ...locations]),
  ];
}

/** 308 preserves the method; 301 would turn every write into a GET. */
function redirectLocations(spec: ClusterSpec, nodes: readonly BalancedNode[]): string[] {
  const { serverName, httpsPort } = spec.loadBalancer;
  const host = serverName === undefined ? "$host" : formatHost(serverName);
  const port = httpsPort === 443 ? "" : `:${httpsPort}`;
  return healthOnlyLocations(spec, nodes, [...responseHeaders(spec), `return 308 https://${host}${port}$request_uri;`]);
}

/** Proxies only /health. `otherwise` handles all other paths. */
function healthOnlyLocations(spec: ClusterSpec, nodes: readonly BalancedNode[], otherwise: string[]): string[] {
  return [
    ...block("location /", otherwise),
    ...healthLocation(spec, proxyPass("$group_unlimited_readers", nodes)),
    ...problemLocations(responseHeaders(spec), spec),
  ];
}

function statusServer({ status }: BalancerLayout): string[] {
  return block("server", [
    `listen ${status.address}:${status.port};`,
    "server_name _;",
    "access_log off;",
    ...status.networks.map((network) => `allow ${network};`),
    "deny all;",
    ...block("location = /stub_status", ["stub_status;"]),
    ...block("location /", ["return 404;"]),
    ...problemLocations([]),
  ]);
}

function formatHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
