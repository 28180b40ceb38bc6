/** Names and labels of a cluster's objects. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";

/** What pods are for: their label `app.kubernetes.io/component`. */
export type PodComponent = "node" | "gateway" | "load-balancer" | "prometheus" | "alertmanager" | "grafana" | "backup";

/** Annotation of the members' pods that changes when they have to be made anew; the provider reads it. */
export const rollsAnnotation = "quorumkit.io/checksum";

/**
 * Annotation of a StatefulSet whose pods `pulumi up` replaces one at a time if its update strategy is OnDelete. The policy pack
 * accepts OnDelete only with it.
 */
export const managedRollout = { key: "quorumkit.io/rollout", value: "pulumi" } as const;

type Named = Pick<ClusterSpec, "name" | "system" | "target">;

/** The namespace of a cluster. */
export function namespaceOf({ name, target }: Named): string {
  return target.kubernetes.namespace ?? name;
}

/**
 * The name of an object: that of the cluster, and what it is for. Without that it is the StatefulSet of the members and the
 * Service of the API.
 */
export function objectName({ name }: Pick<ClusterSpec, "name">, purpose?: string): string {
  return purpose === undefined ? name : `${name}-${purpose}`;
}

/** The DNS name of a Service without the cluster domain: `orders-public.orders.svc`. */
export function serviceHost(spec: Named, purpose?: string): string {
  return `${objectName(spec, purpose)}.${namespaceOf(spec)}.svc`;
}

/** The fully qualified DNS name of a Service. */
export function serviceFqdn(spec: Named, purpose?: string): string {
  return `${serviceHost(spec, purpose)}.${spec.target.kubernetes.clusterDomain}`;
}

/** The Service by which members have names: `orders-1.orders-nodes`. */
export function headlessName(spec: Pick<ClusterSpec, "name">): string {
  return objectName(spec, "nodes");
}

/** Label of every object of a cluster, with its name. */
export const instanceLabel = "app.kubernetes.io/instance";

/** Labels by which pods of a cluster are selected. They never change: selectors of workloads can't. */
export function selectorLabels({ name }: Pick<ClusterSpec, "name">, component?: PodComponent): Record<string, string> {
  return {
    [instanceLabel]: name,
    ...(component === undefined ? {} : { "app.kubernetes.io/component": component }),
  };
}

/** Labels of every object of a cluster. */
export function labelsOf(spec: Named, component?: PodComponent): Record<string, string> {
  return {
    ...spec.target.kubernetes.labels,
    "app.kubernetes.io/name": spec.system,
    ...selectorLabels(spec, component),
    "app.kubernetes.io/part-of": "quorumkit",
    "app.kubernetes.io/managed-by": "quorumkit",
  };
}

/** How a preview begins to say that it has gone on without the Kubernetes cluster. */
export const unseenMark = "The Kubernetes cluster was not looked at:";
