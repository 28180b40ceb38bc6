/** What the objects of a cluster on Kubernetes have in common: their heads, pod security, sizes and ports. Pure. */
import type { types } from "@pulumi/kubernetes";
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import type { Endpoint } from "../../plan/endpoints.ts";
import { labelsOf, namespaceOf, objectName, type PodComponent } from "../../plan/kubernetes-names.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { confinement, nodeAccount } from "../../resources/containers.ts";
import type { KubernetesObject, Layout, PlannedObject } from "./object.ts";

/** Kinds of objects, with the versions that are made. */
const versions = {
  ServiceAccount: "v1",
  ConfigMap: "v1",
  Secret: "v1",
  Service: "v1",
  PersistentVolumeClaim: "v1",
  StatefulSet: "apps/v1",
  Deployment: "apps/v1",
  CronJob: "batch/v1",
  PodDisruptionBudget: "policy/v1",
  HorizontalPodAutoscaler: "autoscaling/v2",
  VerticalPodAutoscaler: "autoscaling.k8s.io/v1",
  NetworkPolicy: "networking.k8s.io/v1",
  Ingress: "networking.k8s.io/v1",
  HTTPRoute: "gateway.networking.k8s.io/v1",
  Certificate: "cert-manager.io/v1",
  PodMonitor: "monitoring.coreos.com/v1",
  ServiceMonitor: "monitoring.coreos.com/v1",
  PrometheusRule: "monitoring.coreos.com/v1",
} as const;

/** What an object is. */
export interface ObjectHead {
  /** Its key in the plan. */
  key: string;
  kind: keyof typeof versions;
  /** Default: that of the cluster, with the key behind it. */
  name?: string;
  component?: PodComponent;
  /** Further labels. */
  labels?: Readonly<Record<string, string>>;
  annotations?: Readonly<Record<string, string>>;
  /** Keys of objects that have to be there before it, beside the namespace. */
  after?: readonly string[];
  /** See {@link PlannedObject}. */
  keep?: boolean;
  secret?: boolean;
}

/** Makes an object in the namespace of its cluster; `fields` stand beside its metadata. */
export function makeObject(
  { spec }: Pick<Layout, "spec">,
  head: ObjectHead,
  fields: Record<string, unknown>,
): PlannedObject {
  const { key, kind, name = objectName(spec, key), component, labels = {}, annotations = {}, after = [] } = head;
  const manifest: KubernetesObject = {
    apiVersion: versions[kind],
    kind,
    metadata: {
      name,
      namespace: namespaceOf(spec),
      labels: { ...labels, ...labelsOf(spec, component) },
      ...(Object.keys(annotations).length === 0 ? {} : { annotations: { ...annotations } }),
    },
    ...fields,
  };
  return {
    key,
    manifest,
    after: [...(spec.target.kubernetes.createNamespace ? ["namespace"] : []), ...after],
    ...(head.keep === true ? { keep: true } : {}),
    ...(head.secret === true ? { secret: true } : {}),
  };
}

/** The roles of nodes, with the component that their pods are of. */
export const componentOf = { member: "node", gateway: "gateway" } as const satisfies Record<
  PlannedNode["role"],
  PodComponent
>;

/** The nodes of a role, in the order of their numbers. */
export function nodesOf({ plan }: Layout, role: PlannedNode["role"]): PlannedNode[] {
  return plan.nodes.filter((node) => node.role === role);
}

/** Components of pods that are nodes, as far as a cluster has them. */
export function nodeComponents(layout: Layout): ("node" | "gateway")[] {
  return nodesOf(layout, "gateway").length > 0 ? ["node", "gateway"] : ["node"];
}

/**
 * Labels of pods: the kit's own. `target.kubernetes.labels` may change without a restart, and another label of a template
 * makes all of its pods anew.
 */
export function podLabels(spec: ClusterSpec, component: PodComponent): Record<string, string> {
  const kubernetes = { ...spec.target.kubernetes, labels: {} };
  return labelsOf({ ...spec, target: { ...spec.target, kubernetes } }, component);
}

/** What restricted pod security asks of a pod that runs as an account. Files of its volumes belong to its group. */
export function confinedPod({ uid, gid }: { uid: number; gid: number } = nodeAccount) {
  return {
    automountServiceAccountToken: false,
    // Variables of Services would be taken for a program's own: PORT, HOST.
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: uid,
      runAsGroup: gid,
      // Group 0 has nothing to do with what a program writes.
      fsGroup: gid === 0 ? uid : gid,
      // Walking over a large volume at every start takes longer than the start itself.
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
    },
  } satisfies Partial<types.input.core.v1.PodSpec>;
}

/** The same of a container. */
export const containerSecurity = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: confinement.readOnlyRoot,
  capabilities: { drop: [...confinement.droppedCapabilities] },
} satisfies types.input.core.v1.SecurityContext;

/** Permissions of mounted files: the group of the pod's account reads them, nobody else. */
export const fileMode = 0o440;

/** The secrets that images are pulled with, as a pod names them. */
export function pullSecrets({ target }: ClusterSpec): { imagePullSecrets?: { name: string }[] } {
  const { imagePullSecrets } = target.kubernetes;
  return imagePullSecrets.length === 0 ? {} : { imagePullSecrets: imagePullSecrets.map((name) => ({ name })) };
}

/** The claim of a volume that one pod has. */
export function claimSpec({ target }: ClusterSpec, size: string) {
  const { storageClass } = target.kubernetes;
  return {
    accessModes: ["ReadWriteOnce"],
    ...(storageClass === undefined ? {} : { storageClassName: storageClass }),
    resources: { requests: { storage: quantityOf(size) } },
  } satisfies types.input.core.v1.PersistentVolumeClaimSpec;
}

/** A size as Kubernetes has it: `2GB` is `2G` there, and `2GiB` is `2Gi`. */
export function quantityOf(size: string): string {
  const [, amount = size, unit = ""] = /^([\d.]+)([A-Za-z]+)$/.exec(size) ?? [];
  const units: Readonly<Record<string, string>> = { B: "", KB: "k", MB: "M", GB: "G", TB: "T" };
  return `${amount}${units[unit] ?? unit.replace(/B$/, "")}`;
}

/** A duration in whole seconds, rounded up. */
export function secondsOf(duration: string): number {
  return Math.ceil(parseDuration(duration) / 1_000);
}

/** Short names for the purposes that exceed the 15 characters that Kubernetes allows for a port name. */
const portNames: Readonly<Partial<Record<Endpoint["purpose"], string>>> = {
  "consensus-client": "etcd-client",
  "consensus-peer": "etcd-peer",
};

/** The name of a port. */
export function portName({ purpose }: Pick<Endpoint, "purpose">): string {
  return portNames[purpose] ?? purpose;
}

/** What nodes use of each other. */
export const betweenNodes: readonly Endpoint["purpose"][] = [
  "api",
  "api-tls",
  "p2p",
  "p2p-discovery",
  "consensus-client",
  "consensus-peer",
];

/** Ports of the nodes of a component that serve one of these purposes, each once. */
export function nodePorts(
  { plan }: Layout,
  component: "node" | "gateway",
  purposes: readonly Endpoint["purpose"][],
): number[] {
  const ports = plan.nodes
    .filter(({ role }) => componentOf[role] === component)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ purpose }) => purposes.includes(purpose))
    .map(({ port }) => port);
  return [...new Set(ports)];
}

/** A text for a command or a variable of a container, where Kubernetes replaces `$(NAME)`, and `$$` by `$`. */
export function unexpanded(text: string): string {
  return text.replaceAll(/\$(?=[$(])/g, "$$$$");
}
