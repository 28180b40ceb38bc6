/** What a node listens on, read from its config, and how others reach it. */
import {
  defaultEnginePorts,
  engineOfNode,
  listenPort,
  type NodeConfig,
  p2pRuns,
  shellQuote,
  systems,
  tlsPortOf,
} from "@quorumkit/schema";
import type { EngineKind } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedNode } from "./plan.ts";
import { findManagedEngine } from "./sidecar.ts";

/** One listening port of a node. */
export interface Endpoint {
  /** The option that sets it, as in files. */
  option: string;
  purpose: "api" | "api-tls" | "metrics" | "p2p" | "p2p-discovery" | "consensus-client" | "consensus-peer" | EngineKind;
  /** The address that is bound. */
  host: string;
  port: number;
}

const wildcardAddresses = new Set(["0.0.0.0", "::", "[::]"]);

/** The ports of a node, in the order of the model. */
export function listEndpoints(config: NodeConfig): Endpoint[] {
  const { api, monitoring, p2p } = config;
  const endpoints: Endpoint[] = [];
  if (!api.tls.enabled || api.plainHttp !== "off") {
    endpoints.push({ option: "api.port", purpose: "api", host: api.host, port: api.port });
  }
  const tlsPort = tlsPortOf(api);
  if (tlsPort !== undefined) {
    endpoints.push({ option: "api.tls_port", purpose: "api-tls", host: api.host, port: tlsPort });
  }
  if (monitoring.enabled) {
    const host = monitoring.metricsHost ?? api.host;
    endpoints.push({ option: "monitoring.metrics_port", purpose: "metrics", host, port: monitoring.metricsPort });
  }
  if (p2pRuns(config)) {
    const [, , host = "127.0.0.1"] = p2p.listenAddr.split("/");
    const port = listenPort(p2p.listenAddr);
    endpoints.push({ option: "p2p.listen_addr", purpose: "p2p", host, port });
    if (p2p.discovery.port !== undefined) {
      endpoints.push({ option: "p2p.discovery.port", purpose: "p2p-discovery", host, port: p2p.discovery.port });
    }
  }
  if (engineOfNode(config) === "etcd" && config.consensus.mode === "managed" && config.node.role === "member") {
    const { clientPort = defaultEnginePorts.client, peerPort = defaultEnginePorts.peer } = config.consensus;
    endpoints.push({
      option: "consensus.client_port",
      purpose: "consensus-client",
      host: api.host,
      port: clientPort,
    });
    endpoints.push({ option: "consensus.peer_port", purpose: "consensus-peer", host: api.host, port: peerPort });
  }
  const engine = findManagedEngine(config);
  if (engine !== undefined) {
    const { port } = engine.settings(config);
    endpoints.push({ option: `${engine.options.settings}.port`, purpose: engine.kind, host: "127.0.0.1", port });
  }
  return endpoints;
}

/** Whether two listeners of one machine can't both be there. */
export function portsMeet(a: Pick<Endpoint, "host" | "port">, b: Pick<Endpoint, "host" | "port">): boolean {
  return a.port === b.port && (a.host === b.host || wildcardAddresses.has(a.host) || wildcardAddresses.has(b.host));
}

/** The address of the API that answers requests itself (a redirect to HTTPS doesn't), as a client on `host` writes it. */
export function apiAddress(config: NodeConfig, host = reachable(config.api.host)): string {
  const { api } = config;
  const tlsPort = api.plainHttp === "serve" ? undefined : tlsPortOf(api);
  return `${tlsPort === undefined ? "http" : "https"}://${bracketed(host)}:${tlsPort ?? api.port}`;
}

/** The address of another node's API, as a node with this config reaches it: options of the API are the same on all. */
export function addressOfPeer({ api }: NodeConfig, { host, port }: NodeConfig["cluster"]["peers"][number]): string {
  const secure = api.plainHttp !== "serve" && tlsPortOf(api) !== undefined;
  return `${secure ? "https" : "http"}://${bracketed(host)}:${port}`;
}

/** The address of the metrics; undefined where they are off. */
export function metricsAddress(config: NodeConfig, host?: string): string | undefined {
  if (!config.monitoring.enabled) return undefined;
  const bound = host ?? reachable(config.monitoring.metricsHost ?? config.api.host);
  return `http://${bracketed(bound)}:${config.monitoring.metricsPort}/metrics`;
}

/** An address that a client on the same machine can use for one that a server binds. */
export function reachable(host: string): string {
  return wildcardAddresses.has(host) ? "127.0.0.1" : host;
}

/** A host as URLs have it. */
export function bracketed(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

/** The endpoint of a node that answers requests itself: a redirect to HTTPS doesn't. */
export function apiEndpoint({ id, config, endpoints }: PlannedNode): Endpoint {
  const purpose = config.api.tls.enabled && config.api.plainHttp !== "serve" ? "api-tls" : "api";
  const found = endpoints.find((endpoint) => endpoint.purpose === purpose);
  if (found === undefined) throw new Error(`node ${id} has no API`);
  return found;
}

/**
 * By which a container runtime finds out whether a node is alive. Runs in the container, with the Node.js of the image:
 * there is no curl. Ends with 0 when the node is alive.
 */
export function healthCheckCommand(config: NodeConfig): string[] {
  const url = `${apiAddress(config, "127.0.0.1")}/api/v1/health`;
  const module = url.startsWith("https:") ? "https" : "http";
  const program =
    `require("node:${module}").get(${JSON.stringify(url)},{rejectUnauthorized:false},` +
    `(r)=>process.exit(r.statusCode===200?0:1)).on("error",()=>process.exit(1))`;
  return ["node", "-e", program];
}

/** What a client needs besides the address. */
interface TryIt {
  /** An ssh command, for a node that only its own host reaches. */
  login?: string | undefined;
  /** A command that prints the authority of the certificate; the node's own certificate where none is given. */
  authority?: string | undefined;
  /** The name in the certificate, where the address isn't. */
  name?: string | undefined;
}

/** One line for a shell that works as it stands: the health of the node, which anybody may ask for. */
export function tryItLine(config: NodeConfig, address: string, { login, authority, name }: TryIt = {}): string {
  const secure = address.startsWith("https:");
  const { host, port } = new URL(address);
  const asked = secure && name !== undefined ? `https://${name}${port === "" ? "" : `:${port}`}` : address;
  const curl = (trusted: string | undefined) =>
    [
      "curl -sS",
      ...(secure && trusted !== undefined ? [`--cacert ${trusted}`] : []),
      ...(asked === address ? [] : [`--connect-to ${shellQuote(`::${port === "" ? `${host}:443` : host}`)}`]),
      shellQuote(`${asked}${systems[config.system].paths.health}`),
    ].join(" ");
  const { certFile } = config.api.tls;
  const own = certFile === undefined ? undefined : shellQuote(certFile);
  if (login === undefined) return curl(authority === undefined ? own : `<(${authority})`);
  // What this machine knows gets there through ssh alone.
  const piped = secure && authority !== undefined;
  const there = curl(piped ? "/dev/stdin" : own);
  // The shell of that host reads the words once more.
  return `${piped ? `${authority} | ` : ""}${login} ${there.includes("'") ? shellQuote(there) : there}`;
}
