/**
 * The network exposure of the client endpoint. A cluster that other hosts can reach requires authentication and uses TLS by
 * default.
 */
import type { ClusterSpec } from "./cluster-spec.ts";
import { isLoopback } from "./concerns/loopback.ts";
import { serviceTargets } from "./kit/option.ts";

/** `machine`: only processes on the same host; `kubernetes`: pods in the Kubernetes cluster; `network`: other hosts. */
export type NetworkExposure = "machine" | "kubernetes" | "network";

type Spec = Pick<ClusterSpec, "api" | "loadBalancer" | "target">;

/** Returns who can reach a cluster's API, directly or through its load balancer. */
export function getNetworkExposure({ api, loadBalancer, target }: Spec): NetworkExposure {
  const fromAddress = (address: string): NetworkExposure => (isLoopback(address) ? "machine" : "network");
  switch (target.kind) {
    case "single-node":
      return fromAddress(
        target.singleNode.runOn === "container" ? target.singleNode.container.publishAddress : api.host,
      );
    case "local-cluster":
      return fromAddress(api.host);
    case "compose":
      return fromAddress(loadBalancer.enabled ? target.compose.publishAddress : "127.0.0.1");
    case "hosts":
      return "network";
    case "kubernetes":
      return loadBalancer.serviceType === "ClusterIP" && target.kubernetes.ingress.kind === "none"
        ? "kubernetes"
        : "network";
  }
}

/** Returns the section whose `tls` settings apply to clients: the load balancer's if the target has one. */
export function clientTlsOf({ loadBalancer, target }: Spec): "api" | "loadBalancer" {
  const balanced = serviceTargets.some((kind) => kind === target.kind) && loadBalancer.enabled;
  return balanced ? "loadBalancer" : "api";
}

/** The options that {@link secureDefaults} may set. */
export const secureDefaultPaths = [
  "security.auth.enabled",
  "monitoring.metricsHost",
  "p2p.discovery.mdns.enabled",
  "api.tls.enabled",
  "loadBalancer.tls.enabled",
];

/** Returns the defaults that secure an exposed cluster. An Ingress or route terminates TLS itself and uses HTTP behind it. */
export function secureDefaults(spec: Spec): Record<string, unknown> {
  const reach = getNetworkExposure(spec);
  if (reach === "machine") return {};
  const { kind, kubernetes, hosts } = spec.target;
  const terminatesTlsElsewhere = kind === "kubernetes" && kubernetes.ingress.kind !== "none";
  // Metrics are unauthenticated. On other targets only the cluster's internal network reaches them.
  const sharesHostNetwork = kind === "single-node" || kind === "local-cluster";
  return {
    security: { auth: { enabled: true } },
    ...(sharesHostNetwork ? { monitoring: { metricsHost: "127.0.0.1" } } : {}),
    // Requests from the load balancer to the nodes cross the network too.
    ...(kind === "hosts" ? { api: { tls: { enabled: true } } } : {}),
    // mDNS listens on all addresses, and the nodes already know each other.
    ...(kind === "hosts" && hosts.listenOn === "address" ? { p2p: { discovery: { mdns: { enabled: false } } } } : {}),
    ...(reach === "network" && !terminatesTlsElsewhere ? { [clientTlsOf(spec)]: { tls: { enabled: true } } } : {}),
  };
}
