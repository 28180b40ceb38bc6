/** Helpers for a cluster's Kubernetes objects: metadata, pod security, sizes and ports. Pure. */
import type { types } from "@pulumi/kubernetes";
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import type { Endpoint } from "../../plan/endpoints.ts";
import { commonLabels, getNamespace, objectName, type PodComponent } from "../../plan/kubernetes-names.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { confinement, nodeAccount } from "../../resources/containers.ts";
import type { KubernetesObject, Layout, PlannedObject } from "./object.ts";

const apiVersions = {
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

export interface ObjectOptions {
  /** Its key in the plan. */
  key: string;
  kind: keyof typeof apiVersions;
  /** Default: `<cluster>-<key>`. */
  name?: string;
  component?: PodComponent;
  labels?: Readonly<Record<string, string>>;
  annotations?: Readonly<Record<string, string>>;
  /** Keys of the objects that it depends on, in addition to the namespace. */
  after?: readonly string[];
  /** See {@link PlannedObject}. */
  keep?: boolean;
  secret?: boolean;
}

/** Plans an object in the cluster's namespace. `fields` are its top-level fields besides the metadata. */
export function planObject(
  { spec }: Pick<Layout, "spec">,
  head: ObjectOptions,
  fields: Record<string, unknown>,
): PlannedObject {
  const { key, kind, name = objectName(spec, key), component, labels = {}, annotations = {}, after = [] } = head;
  const manifest: KubernetesObject = {
    apiVersion: apiVersions[kind],
    kind,
    metadata: {
      name,
      namespace: getNamespace(spec),
      labels: { ...labels, ...commonLabels(spec, component) },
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

export const componentByRole = { member: "node", gateway: "gateway" } as const satisfies Record<
  PlannedNode["role"],
  PodComponent
>;

export function getNodesByRole({ plan }: Layout, role: PlannedNode["role"]): PlannedNode[] {
  return plan.nodes.filter((node) => node.role === role);
}

export function nodeComponents(layout: Layout): ("node" | "gateway")[] {
  return getNodesByRole(layout, "gateway").length > 0 ? ["node", "gateway"] : ["node"];
}

/**
 * Returns the metadata of a pod template. It omits `target.kubernetes.labels`, which must be able to change without a
 * restart, because changing a template label recreates all pods.
 */
export function podMetadata(
  spec: ClusterSpec,
  component: PodComponent,
  own: { labels?: Record<string, string>; annotations?: Record<string, string> } = {},
): { labels: Record<string, string>; annotations?: Record<string, string> } {
  const { podLabels, podAnnotations } = spec.target.kubernetes;
  const kubernetes = { ...spec.target.kubernetes, labels: podLabels };
  const labels = { ...commonLabels({ ...spec, target: { ...spec.target, kubernetes } }, component), ...own.labels };
  const annotations = { ...podAnnotations, ...own.annotations };
  return { labels, ...(Object.keys(annotations).length === 0 ? {} : { annotations }) };
}

/** Returns the IDs of a security context, or nothing if the platform assigns them. */
export function unlessPlatformAssigns<Ids extends object>({ target }: ClusterSpec, ids: Ids): Partial<Ids> {
  return target.kubernetes.userIds === "platform" ? {} : ids;
}

/** Pod settings for the restricted Pod Security Standard. Volume files belong to the user's group. */
export function restrictedPodSpec(spec: ClusterSpec, { uid, gid }: { uid: number; gid: number } = nodeAccount) {
  // Group 0 must not own the files that a program writes.
  const fsGroup = gid === 0 ? uid : gid;
  return {
    automountServiceAccountToken: false,
    // A program could mistake Service variables for its own: PORT, HOST.
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      ...unlessPlatformAssigns(spec, { runAsUser: uid, runAsGroup: gid, fsGroup }),
      // Changing ownership on a large volume at every start takes longer than the start itself.
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
    },
  } satisfies Partial<types.input.core.v1.PodSpec>;
}

/** Container settings for the restricted Pod Security Standard. */
export const containerSecurity = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: confinement.readOnlyRoot,
  capabilities: { drop: [...confinement.droppedCapabilities] },
} satisfies types.input.core.v1.SecurityContext;

/** Mounted files are readable by the pod's group but not by others. */
export const fileMode = 0o440;

export function pullSecrets({ target }: ClusterSpec): { imagePullSecrets?: { name: string }[] } {
  const { imagePullSecrets } = target.kubernetes;
  return imagePullSecrets.length === 0 ? {} : { imagePullSecrets: imagePullSecrets.map((name) => ({ name })) };
}

/** Returns the claim spec of a volume that one pod uses. */
export function claimSpec({ target }: ClusterSpec, size: string) {
  const { storageClass } = target.kubernetes;
  return {
    accessModes: ["ReadWriteOnce"],
    ...(storageClass === undefined ? {} : { storageClassName: storageClass }),
    resources: { requests: { storage: toQuantity(size) } },
  } satisfies types.input.core.v1.PersistentVolumeClaimSpec;
}

/** Converts a size to a Kubernetes quantity: `2GB` becomes `2G`, and `2GiB` becomes `2Gi`. */
export function toQuantity(size: string): string {
  const [, amount = size, unit = ""] = /^([\d.]+)([A-Za-z]+)$/.exec(size) ?? [];
  const units: Readonly<Record<string, string>> = { B: "", KB: "k", MB: "M", GB: "G", TB: "T" };
  return `${amount}${units[unit] ?? unit.replace(/B$/, "")}`;
}

/** Rounds up to whole seconds. */
export function toSeconds(duration: string): number {
  return Math.ceil(parseDuration(duration) / 1_000);
}

/** Short names for the purposes that exceed the 15 characters that Kubernetes allows for a port name. */
const portNames: Readonly<Partial<Record<Endpoint["purpose"], string>>> = {
  "consensus-client": "etcd-client",
  "consensus-peer": "etcd-peer",
};

export function portName({ purpose }: Pick<Endpoint, "purpose">): string {
  return portNames[purpose] ?? purpose;
}

/** Returns a Service port that targets a container port by name. */
export function servicePort(name: string, port: number, targetPort = name) {
  return { name, port, targetPort, protocol: "TCP" } satisfies types.input.core.v1.ServicePort;
}

/** The ports that nodes use to reach each other. */
export const peerPurposes: readonly Endpoint["purpose"][] = [
  "api",
  "api-tls",
  "p2p",
  "p2p-discovery",
  "consensus-client",
  "consensus-peer",
];

/** Returns the distinct ports of a component's nodes for these purposes. */
export function nodePorts(
  { plan }: Layout,
  component: "node" | "gateway",
  purposes: readonly Endpoint["purpose"][],
): number[] {
  const ports = plan.nodes
    .filter(({ role }) => componentByRole[role] === component)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ purpose }) => purposes.includes(purpose))
    .map(({ port }) => port);
  return [...new Set(ports)];
}

/** Escapes a container command or variable, in which Kubernetes expands `$(NAME)` and replaces `$$` with `$`. */
export function escapeExpansion(text: string): string {
  return text.replaceAll(/\$(?=[$(])/g, "$$$$");
}
