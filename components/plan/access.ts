/** Describes, for previews, which ports a cluster exposes and what authentication they require. Pure. */
import { type ClusterSpec, clientTlsOf, isLoopback, type NodeConfig, reachOf, snakeCase } from "@quorumkit/schema";
import { bracketed, type Endpoint } from "./endpoints.ts";
import type { PlannedNode } from "./plan.ts";
import type { PlannedService } from "./service.ts";

/** A port that accepts connections from outside the cluster. */
export interface Opening {
  what: string;
  host: string;
  port: number;
  /** The required authentication. */
  needs: string;
}

const nothing = "no credential";

/** Describes the authentication that the API requires. `secure` is true if clients use TLS. */
export function apiNeeds({ security }: Pick<ClusterSpec, "security">, secure: boolean): string {
  const open = security.localAdmin === true ? nothing : `${nothing} but for admin paths`;
  return `${security.auth.enabled ? "a credential" : open}${secure ? ", TLS" : ""}`;
}

const redirect = { what: "redirect to HTTPS", needs: nothing };

/** Listeners of nodes that bind ports directly on their host. */
const ofNodes: Partial<Record<Endpoint["purpose"], (config: NodeConfig) => Pick<Opening, "what" | "needs">>> = {
  api: (config) =>
    config.api.tls.enabled && config.api.plainHttp === "redirect"
      ? redirect
      : { what: "API", needs: apiNeeds(config, false) },
  "api-tls": (config) => ({ what: "API", needs: apiNeeds(config, true) }),
  metrics: ({ monitoring }) => ({ what: "metrics", needs: monitoring.tls ? `${nothing}, TLS` : nothing }),
  "consensus-client": () => ({ what: "etcd", needs: "a certificate of the cluster" }),
  "consensus-peer": () => ({ what: "etcd for members", needs: "a certificate of the cluster" }),
  p2p: () => ({ what: "libp2p", needs: "the key of a member" }),
};

/** Returns the listeners of nodes. `getAddress` returns the address at which a port is reachable. */
export function openingsOfNodes(
  nodes: readonly PlannedNode[],
  addressOf: (endpoint: Endpoint) => string = ({ host }) => host,
): Opening[] {
  return nodes.flatMap(({ config, endpoints }) =>
    endpoints.flatMap((endpoint) => {
      const opening = ofNodes[endpoint.purpose]?.(config);
      return opening === undefined ? [] : [{ ...opening, host: addressOf(endpoint), port: endpoint.port }];
    }),
  );
}

/** Returns the listeners of services whose ports are published on the host. */
export function openingsOfServices(spec: ClusterSpec, services: readonly PlannedService[]): Opening[] {
  return services.flatMap((service) =>
    service.ports.flatMap(({ name, publish }): Opening[] =>
      publish === undefined ? [] : [{ ...ofService(spec, service, name), host: publish.address, port: publish.port }],
    ),
  );
}

/** Describes what a service port serves and what authentication it requires. */
export function ofService(
  spec: ClusterSpec,
  { name, kind }: Pick<PlannedService, "name" | "kind">,
  port: string,
): Pick<Opening, "what" | "needs"> {
  const { api, loadBalancer } = spec;
  const secure = port === "https" || port === "api-tls";
  const redirects =
    kind === "load-balancer"
      ? port === "http" && loadBalancer.tls.enabled && loadBalancer.redirectHttp
      : port === "api" && api.tls.enabled && api.plainHttp === "redirect";
  if (redirects) return redirect;
  if (kind === "node") return { what: "nodes", needs: apiNeeds(spec, secure) };
  if (kind !== "load-balancer") return { what: name, needs: kind === "grafana" ? "its password" : nothing };
  // The load balancer proxies these ports to other services.
  if (port !== "http" && !secure) return { what: port, needs: "a password, TLS" };
  return { what: name, needs: apiNeeds(spec, secure) };
}

/** Formats one line per listener. Listeners that differ only by port share a line. */
export function describeOpenings(openings: readonly Opening[]): string[] {
  const alike = Map.groupBy(openings, ({ what, host, needs }) => JSON.stringify([what, host, needs]));
  return [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const { what, host, needs } = first;
    const ports = group.map(({ port }) => port).join(", ");
    return [`${what} on ${bracketed(host)}:${ports} for ${isLoopback(host) ? "this machine" : "others"}: ${needs}`];
  });
}

/** Returns the notice lines for a cluster that other hosts can reach, or undefined if they cannot. */
export function reachedByOthers(spec: ClusterSpec, openings: readonly Opening[]): string[] | undefined {
  if (reachOf(spec) === "machine") return undefined;
  const options = `security.auth.enabled and ${snakeCase(clientTlsOf(spec))}.tls.enabled`;
  return [
    "others than this machine reach it:",
    ...describeOpenings(openings.filter(({ host }) => !isLoopback(host))).map((line) => `  ${line}`),
    `${options} say what is asked for; left out they are on, and false keeps it open.`,
  ];
}
