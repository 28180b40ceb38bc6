/** Derives a node's listening ports and their addresses from its config. */
import {
  defaultEnginePorts,
  engineOfNode,
  listenPort,
  type NodeConfig,
  p2pRuns,
  regionChecks,
  shellQuote,
  systems,
  tlsPortOf,
} from "@quorumkit/schema";
import { type EngineKind, getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedNode } from "./plan.ts";

export interface Endpoint {
  /** The option (snake_case) that sets the port. */
  option: string;
  purpose:
    | "api"
    | "api-tls"
    | "metrics"
    | "p2p"
    | "p2p-discovery"
    | "consensus-client"
    | "consensus-peer"
    | EngineKind
    | `engine-${string}`;
  /** The bind address. */
  host: string;
  port: number;
  /** Only for the ports of a cluster engine. */
  engine?: { name: string; needs: string; udp: boolean };
}

export const wildcardAddresses = new Set(["0.0.0.0", "::", "[::]"]);

/** Returns a node's ports in schema order. */
export function listEndpoints(config: NodeConfig): Endpoint[] {
  const { api, monitoring, p2p } = config;
  const endpoints: Endpoint[] = [];
  const add = (option: string, purpose: Endpoint["purpose"], port: number | undefined, host = api.host) => {
    if (port !== undefined) endpoints.push({ option, purpose, host, port });
  };
  if (!api.tls.enabled || api.plainHttp !== "off") add("api.port", "api", api.port);
  add("api.tls_port", "api-tls", tlsPortOf(api));
  if (monitoring.enabled) add("monitoring.metrics_port", "metrics", monitoring.metricsPort, monitoring.metricsHost);
  if (p2pRuns(config)) {
    const [, , host = "127.0.0.1"] = p2p.listenAddr.split("/");
    add("p2p.listen_addr", "p2p", listenPort(p2p.listenAddr), host);
    add("p2p.discovery.port", "p2p-discovery", p2p.discovery.port, host);
  }
  if (engineOfNode(config) === "etcd" && config.consensus.mode === "managed" && config.node.role === "member") {
    add("consensus.client_port", "consensus-client", config.consensus.clientPort ?? defaultEnginePorts.client);
    add("consensus.peer_port", "consensus-peer", config.consensus.peerPort ?? defaultEnginePorts.peer);
  }
  const { engine, clusterEngine } = getWorkload(config.system);
  if (engine?.settings(config).managed === true)
    add(`${engine.options.settings}.port`, engine.kind, engine.settings(config).port, "127.0.0.1");
  if (clusterEngine?.settings(config).managed === true) {
    for (const { name, needs, udp = false, ...address } of clusterEngine.listeners(config)) {
      endpoints.push({ ...address, purpose: `engine-${name}`, engine: { name: clusterEngine.name, needs, udp } });
    }
  }
  return endpoints;
}

/** Whether two listeners on the same host conflict. */
export function portsConflict(a: Pick<Endpoint, "host" | "port">, b: Pick<Endpoint, "host" | "port">): boolean {
  return a.port === b.port && (a.host === b.host || wildcardAddresses.has(a.host) || wildcardAddresses.has(b.host));
}

/** Returns the URL at `host` that serves the API, as opposed to redirecting to HTTPS. */
export function apiAddress(config: NodeConfig, host = toConnectHost(config.api.host)): string {
  const { api } = config;
  const tlsPort = api.plainHttp === "serve" ? undefined : tlsPortOf(api);
  return `${tlsPort === undefined ? "http" : "https"}://${bracketIpv6(host)}:${tlsPort ?? api.port}`;
}

/** Returns the URL of a peer's API. All nodes have the same API options. */
export function peerApiAddress({ api }: NodeConfig, { host, port }: NodeConfig["cluster"]["peers"][number]): string {
  const secure = api.plainHttp !== "serve" && tlsPortOf(api) !== undefined;
  return `${secure ? "https" : "http"}://${bracketIpv6(host)}:${port}`;
}

/** Returns the metrics URL, or undefined if metrics are disabled. */
export function metricsAddress(config: NodeConfig, host?: string): string | undefined {
  if (!config.monitoring.enabled) return undefined;
  const bound = host ?? toConnectHost(config.monitoring.metricsHost ?? config.api.host);
  return `http://${bracketIpv6(bound)}:${config.monitoring.metricsPort}/metrics`;
}

/** Converts a bind address to an address that a local client can connect to. */
export function toConnectHost(host: string): string {
  return wildcardAddresses.has(host) ? "127.0.0.1" : host;
}

export function bracketIpv6(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

/** Returns the endpoint that serves the API, as opposed to redirecting to HTTPS. */
export function apiEndpoint({ id, config, endpoints }: PlannedNode): Endpoint {
  const purpose = config.api.tls.enabled && config.api.plainHttp !== "serve" ? "api-tls" : "api";
  const found = endpoints.find((endpoint) => endpoint.purpose === purpose);
  if (found === undefined) throw new Error(`node ${id} has no API`);
  return found;
}

/**
 * Returns the container's liveness command, which exits with 0 if the node is alive. It uses Node.js because the image has
 * no curl.
 */
export function healthCheckCommand(config: NodeConfig): string[] {
  const url = `${apiAddress(config, "127.0.0.1")}/api/v1/health`;
  const module = url.startsWith("https:") ? "https" : "http";
  const program =
    `require("node:${module}").get(${JSON.stringify(url)},{rejectUnauthorized:false},` +
    `(r)=>process.exit(r.statusCode===200?0:1)).on("error",()=>process.exit(1))`;
  return ["node", "-e", program];
}

interface TryItOptions {
  /** An ssh command, if the node is reachable only from its own host. */
  login?: string | undefined;
  /** A command that prints the CA certificate. Default: trust the node's own certificate. */
  caCommand?: string | undefined;
  /** The name in the certificate, if it differs from the address. */
  name?: string | undefined;
}

/** Returns a ready-to-run shell command that requests the node's unauthenticated health endpoint. */
export function formatTryItCommand(
  config: NodeConfig,
  address: string,
  { login, caCommand, name }: TryItOptions = {},
): string {
  const secure = address.startsWith("https:");
  const { host, port } = new URL(address);
  const url = secure && name !== undefined ? `https://${name}${port === "" ? "" : `:${port}`}` : address;
  // The nodes of a region are healthy even if it has never had a primary, and serves nothing.
  const path = config.multiRegion?.mode === "standby" ? regionChecks.readable : systems[config.system].paths.health;
  const curl = (trusted: string | undefined) =>
    [
      "curl -sS",
      ...(secure && trusted !== undefined ? [`--cacert ${trusted}`] : []),
      ...(url === address ? [] : [`--connect-to ${shellQuote(`::${port === "" ? `${host}:443` : host}`)}`]),
      shellQuote(`${url}${path}`),
    ].join(" ");
  const { certFile } = config.api.tls;
  const own = certFile === undefined ? undefined : shellQuote(certFile);
  if (login === undefined) return curl(caCommand === undefined ? own : `<(${caCommand})`);
  // The CA certificate is local, so it has to be piped through ssh.
  const piped = secure && caCommand !== undefined;
  const remoteCommand = curl(piped ? "/dev/stdin" : own);
  // The remote shell parses the command a second time.
  return `${piped ? `${caCommand} | ` : ""}${login} ${remoteCommand.includes("'") ? shellQuote(remoteCommand) : remoteCommand}`;
}
