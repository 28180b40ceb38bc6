/** Names and labels of a cluster's objects. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";

/** Values of the label `app.kubernetes.io/component`. */
export type PodComponent = "node" | "gateway" | "load-balancer" | "prometheus" | "alertmanager" | "grafana" | "backup";

/** The node's container in the pods of members and gateways. An injected sidecar may come before it. */
export const nodeContainerName = "node";

/** Annotation on member pods that changes if they must be recreated. The provider reads it. */
export const rolloutAnnotation = "quorumkit.io/checksum";

/**
 * Annotation of a StatefulSet whose pods `pulumi up` replaces one at a time if its update strategy is OnDelete. The policy pack
 * accepts OnDelete only with it.
 */
export const managedRollout = { key: "quorumkit.io/rollout", value: "pulumi" } as const;

type Named = Pick<ClusterSpec, "name" | "system" | "target">;

export function getNamespace({ name, target }: Named): string {
  return target.kubernetes.namespace ?? name;
}

/** Returns `<cluster>-<purpose>`. Without a purpose, returns the name of the member StatefulSet and API Service. */
export function objectName({ name }: Pick<ClusterSpec, "name">, purpose?: string): string {
  return purpose === undefined ? name : `${name}-${purpose}`;
}

/** The DNS name of a Service without the cluster domain: `orders-public.orders.svc`. */
export function serviceHost(spec: Named, purpose?: string): string {
  return `${objectName(spec, purpose)}.${getNamespace(spec)}.svc`;
}

export function serviceFqdn(spec: Named, purpose?: string): string {
  return `${serviceHost(spec, purpose)}.${spec.target.kubernetes.clusterDomain}`;
}

/** The headless Service that gives members their DNS names: `orders-1.orders-nodes`. */
export function headlessName(spec: Pick<ClusterSpec, "name">): string {
  return objectName(spec, "nodes");
}

/** Label that carries the cluster name on every object. */
export const instanceLabel = "app.kubernetes.io/instance";

export const componentLabel = "app.kubernetes.io/component";

/** It is `true` on both members and gateways, because Service selectors cannot match one of several values. */
export const nodeLabel = "quorumkit.io/node";

/** Selector labels of a cluster's pods. They must never change, because workload selectors are immutable. */
export function selectorLabels({ name }: Pick<ClusterSpec, "name">, component?: PodComponent): Record<string, string> {
  return {
    [instanceLabel]: name,
    ...(component === undefined ? {} : { [componentLabel]: component }),
  };
}

export function commonLabels(spec: Named, component?: PodComponent): Record<string, string> {
  return {
    ...spec.target.kubernetes.labels,
    "app.kubernetes.io/name": spec.system,
    ...selectorLabels(spec, component),
    "app.kubernetes.io/part-of": "quorumkit",
    "app.kubernetes.io/managed-by": "quorumkit",
  };
}

/** Prefix of the message that a preview logs if it continues without access to the Kubernetes cluster. */
export const offlinePreviewPrefix = "The Kubernetes cluster was not inspected:";
