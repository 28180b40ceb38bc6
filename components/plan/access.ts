/** Describes, for previews, which ports a cluster exposes and what authentication they require. Pure. */
import {
  type ClusterSpec,
  clientTlsOf,
  isLoopback,
  type NodeConfig,
  getNetworkExposure,
  snakeCase,
} from "@quorumkit/schema";
import { groupBy } from "@quorumkit/schema/internal/kit/maps.ts";
import { bracketIpv6, type Endpoint } from "./endpoints.ts";
import type { PlannedNode } from "./plan.ts";
import type { PlannedService } from "./service.ts";

/** A port that accepts connections from outside the cluster. */
export interface Listener {
  what: string;
  host: string;
  port: number;
  /** The required authentication. */
  needs: string;
}

export const noCredential = "no authentication";

/** Describes the authentication that the API requires. `secure` is true if clients use TLS. */
export function describeApiAuth({ security }: Pick<ClusterSpec, "security">, secure: boolean): string {
  const open = security.localAdmin === true ? noCredential : `${noCredential} except on admin paths`;
  return `${security.auth.enabled ? "authentication required" : open}${secure ? ", TLS" : ""}`;
}

const redirect = { what: "redirect to HTTPS", needs: noCredential };

/** Whether a listener serves data to clients without a credential. */
export function isUnauthenticated({ what, needs }: Listener): boolean {
  return needs.startsWith(noCredential) && what !== redirect.what;
}

/** Listeners of nodes that bind ports directly on their host. */
const nodeListeners: Partial<Record<Endpoint["purpose"], (config: NodeConfig) => Pick<Listener, "what" | "needs">>> = {
  api: (config) =>
    config.api.tls.enabled && config.api.plainHttp === "redirect"
      ? redirect
      : { what: "API", needs: describeApiAuth(config, false) },
  "api-tls": (config) => ({ what: "API", needs: describeApiAuth(config, true) }),
  metrics: ({ monitoring }) => ({ what: "metrics", needs: monitoring.tls ? `${noCredential}, TLS` : noCredential }),
  "consensus-client": () => ({ what: "etcd", needs: "cluster certificate required" }),
  "consensus-peer": () => ({ what: "etcd peer", needs: "cluster certificate required" }),
  p2p: () => ({ what: "libp2p", needs: "member key required" }),
};

/** Returns the listeners of nodes. `getAddress` returns the address at which a port is reachable. */
export function getNodeListeners(
  nodes: readonly PlannedNode[],
  getAddress: (endpoint: Endpoint) => string = ({ host }) => host,
): Listener[] {
  return nodes.flatMap(({ config, endpoints }) =>
    endpoints.flatMap((endpoint) => {
      const { engine, purpose } = endpoint;
      const listener =
        engine === undefined
          ? nodeListeners[purpose]?.(config)
          : { what: purpose.replace("engine-", `${engine.name} `), needs: engine.needs };
      return listener === undefined ? [] : [{ ...listener, host: getAddress(endpoint), port: endpoint.port }];
    }),
  );
}

/** Returns the listeners of services whose ports are published on the host. */
export function getServiceListeners(spec: ClusterSpec, services: readonly PlannedService[]): Listener[] {
  return services.flatMap((service) =>
    service.ports.flatMap(({ name, publish }): Listener[] =>
      publish === undefined
        ? []
        : [{ ...describeServicePort(spec, service, name), host: publish.address, port: publish.port }],
    ),
  );
}

/** Describes what a service port serves and what authentication it requires. */
export function describeServicePort(
  spec: ClusterSpec,
  { name, kind }: Pick<PlannedService, "name" | "kind">,
  port: string,
): Pick<Listener, "what" | "needs"> {
  const { api, loadBalancer } = spec;
  const secure = port === "https" || port === "api-tls";
  const redirects =
    kind === "load-balancer"
      ? port === "http" && loadBalancer.tls.enabled && loadBalancer.redirectHttp
      : port === "api" && api.tls.enabled && api.plainHttp === "redirect";
  if (redirects) return redirect;
  if (kind === "node") return { what: "nodes", needs: describeApiAuth(spec, secure) };
  if (kind !== "load-balancer") return { what: name, needs: kind === "grafana" ? "password required" : noCredential };
  // The load balancer proxies these ports to other services.
  if (port !== "http" && !secure) return { what: port, needs: "password required, TLS" };
  return { what: name, needs: describeApiAuth(spec, secure) };
}

/** Formats one line per listener. Listeners that differ only by port share a line. */
export function describeListeners(listeners: readonly Listener[]): string[] {
  const groups = groupBy(listeners, ({ what, host, needs }) => JSON.stringify([what, host, needs]));
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const { what, host, needs } = first;
    const ports = group.map(({ port }) => port).join(", ");
    return [`${what} on ${bracketIpv6(host)}:${ports} for ${isLoopback(host) ? "this host" : "other hosts"}: ${needs}`];
  });
}

/** Returns the notice lines for a cluster that other hosts can reach, or undefined if they cannot. */
export function describeExposure(spec: ClusterSpec, listeners: readonly Listener[]): string[] | undefined {
  if (getNetworkExposure(spec) === "machine") return undefined;
  const options = `security.auth.enabled and ${snakeCase(clientTlsOf(spec))}.tls.enabled`;
  return [
    "the cluster is reachable from other hosts:",
    ...describeListeners(listeners.filter(({ host }) => !isLoopback(host))).map((line) => `  ${line}`),
    `${options} control authentication and TLS. Both are on unless you set them to false.`,
  ];
}
