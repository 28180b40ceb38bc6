/** How members that vote across regions are reached from there. Pure. */
import type { types } from "@pulumi/kubernetes";
import { cloudOf } from "../../../plan/regions/clouds.ts";
import type { Voter } from "../../../plan/regions/parts.ts";
import { selectorLabels } from "../../../plan/kubernetes-names.ts";
import { betweenNodes, makeObject, nodesOf, portName } from "../common.ts";
import type { Layout, PlannedObject } from "../object.ts";

/** Annotation of a Service by which external-dns gives its address a name. */
export const hostnameAnnotation = "external-dns.alpha.kubernetes.io/hostname";

/** Those that stand in this region. */
export function ownVoters({ part }: Layout): Voter[] {
  return part?.voters.filter(({ region }) => region === part.region.name) ?? [];
}

/** An internal load balancer for each: names of a headless Service end at the edge of their Kubernetes cluster. */
export function planVoters(layout: Layout): PlannedObject[] {
  const { spec, part } = layout;
  if (part === undefined) return [];
  const { className, annotations } = cloudOf(part.region).balancers.private;
  const endpoints = nodesOf(layout, "member")[0]?.endpoints.filter(({ purpose }) => betweenNodes.includes(purpose));
  return ownVoters(layout).map(({ id, host }, index) =>
    makeObject(
      layout,
      {
        key: `voter-${index + 1}`,
        kind: "Service",
        name: id,
        component: "node",
        annotations: { ...annotations, [hostnameAnnotation]: host },
      },
      {
        spec: {
          type: "LoadBalancer",
          ...(className === undefined ? {} : { loadBalancerClass: className }),
          // It becomes ready by being reached.
          publishNotReadyAddresses: true,
          externalTrafficPolicy: "Local",
          selector: { ...selectorLabels(spec, "node"), "statefulset.kubernetes.io/pod-name": id },
          ports: (endpoints ?? []).map((endpoint) => ({
            name: portName(endpoint),
            port: endpoint.port,
            targetPort: portName(endpoint),
            protocol: "TCP",
          })),
        } satisfies types.input.core.v1.ServiceSpec,
      },
    ),
  );
}

/** Name of the key with a voter's `/etc/hosts`, beside its hot options. */
export function hostsFile(id: string): string {
  return `${id}.hosts`;
}

/**
 * A node reaches its own etcd by its name, and many load balancers lead nobody back to himself. `hostAliases` would be the
 * same for all pods of a StatefulSet, so each has a file of its own.
 */
export function hostsFiles(layout: Layout): [string, string][] {
  return ownVoters(layout).map(({ id, host }) => [hostsFile(id), `127.0.0.1 localhost ${host} ${id}\n::1 localhost\n`]);
}
