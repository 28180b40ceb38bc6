/**
 * Who reaches what clients use. A cluster that others than this machine reach asks for a credential and speaks TLS, unless
 * its spec says otherwise.
 */
import type { ClusterSpec } from "./cluster-spec.ts";
import { isLoopback } from "./concerns/loopback.ts";

/** `machine`: only what runs on the same machine; `kubernetes`: pods of the Kubernetes cluster; `network`: others. */
export type Reach = "machine" | "kubernetes" | "network";

type Spec = Pick<ClusterSpec, "api" | "loadBalancer" | "target">;

/** Who reaches the API of a cluster, directly or through its load balancer. */
export function reachOf({ api, loadBalancer, target }: Spec): Reach {
  const of = (address: string): Reach => (isLoopback(address) ? "machine" : "network");
  switch (target.kind) {
    case "single-node":
      return of(target.singleNode.runOn === "container" ? target.singleNode.container.publishAddress : api.host);
    case "local-cluster":
      return of(api.host);
    case "compose":
      return of(loadBalancer.enabled ? target.compose.publishAddress : "127.0.0.1");
    case "kubernetes":
      return loadBalancer.serviceType === "ClusterIP" && target.kubernetes.ingress.kind === "none"
        ? "kubernetes"
        : "network";
  }
}

/** The section whose `tls` clients meet: that of the load balancer, where the target has one. */
export function clientTlsOf({ loadBalancer, target }: Spec): "api" | "loadBalancer" {
  const balanced = (target.kind === "compose" || target.kind === "kubernetes") && loadBalancer.enabled;
  return balanced ? "loadBalancer" : "api";
}

/** The options that {@link closingDefaults} may set. */
export const closedByDefault = [
  "security.auth.enabled",
  "monitoring.metricsHost",
  "api.tls.enabled",
  "loadBalancer.tls.enabled",
];

/**
 * Defaults that close what others reach. An Ingress or a route ends TLS itself, and speaks HTTP to what is behind it.
 */
export function closingDefaults(spec: Spec): Record<string, unknown> {
  const reach = reachOf(spec);
  if (reach === "machine") return {};
  const { kind, kubernetes } = spec.target;
  const endsElsewhere = kind === "kubernetes" && kubernetes.ingress.kind !== "none";
  // Metrics ask for nothing, and elsewhere only the cluster's own network leads to them.
  const besideApi = kind === "single-node" || kind === "local-cluster";
  return {
    security: { auth: { enabled: true } },
    ...(besideApi ? { monitoring: { metricsHost: "127.0.0.1" } } : {}),
    ...(reach === "network" && !endsElsewhere ? { [clientTlsOf(spec)]: { tls: { enabled: true } } } : {}),
  };
}
