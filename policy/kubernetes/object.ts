/** The Kubernetes objects among a stack's resources. */
import { isMap, mapAt } from "@quorumkit/schema";
import { at, containsUnknown, listAt, stringAt, stringMapAt, type Resource, type Values } from "../resource.ts";
import type { Finding, PolicyOptions } from "../policy.ts";

export interface KubernetesObject {
  resource: Resource;
  kind: string;
  /** Undefined if Kubernetes generates the name, or it is unknown during a preview. */
  name: string | undefined;
  namespace: string;
  labels: Record<string, string>;
  manifest: Values;
}

/** Returns undefined if the resource is not a Kubernetes object. */
function toKubernetesObject(resource: Resource): KubernetesObject | undefined {
  if (!/^kubernetes:[^:]+\/[^:]+:[A-Za-z]+$/.test(resource.type)) return undefined;
  const { props: manifest } = resource;
  return {
    resource,
    kind: stringAt(manifest, "kind") ?? resource.type.slice(resource.type.lastIndexOf(":") + 1),
    name: stringAt(manifest, "metadata", "name"),
    namespace: stringAt(manifest, "metadata", "namespace") ?? "default",
    labels: stringMapAt(manifest, "metadata", "labels"),
    manifest,
  };
}

/** Returns a policy's `each` for the Kubernetes objects of clusters. `check` returns the messages of its findings. */
export function eachKitObject(check: (object: KubernetesObject, options: PolicyOptions) => string[]) {
  return (resource: Resource, options: PolicyOptions): Finding[] => {
    const object = toKubernetesObject(resource);
    if (object === undefined || !isKitObject(object)) return [];
    return check(object, options).map((message) => ({ urn: resource.urn, message }));
  };
}

export function listKubernetesObjects(resources: readonly Resource[]): KubernetesObject[] {
  return resources.map(toKubernetesObject).filter((object) => object !== undefined);
}

/** Returns whether the object's labels mark it as part of a quorumkit cluster. */
export function isKitObject({ labels }: KubernetesObject): boolean {
  return labels["app.kubernetes.io/part-of"] === "quorumkit";
}

export function getClusterName({ labels }: KubernetesObject): string | undefined {
  return labels["app.kubernetes.io/instance"];
}

/** Returns a display name such as `StatefulSet orders`. */
export function describeObject({ kind, name, resource }: KubernetesObject): string {
  return `${kind} ${name ?? resource.name}`;
}

/** Returns a workload's pod template, or the manifest itself for a Pod. */
export function getPodTemplate({ kind, manifest }: KubernetesObject): Values | undefined {
  if (kind === "Pod") return manifest;
  if (kind === "CronJob") return mapAt(manifest, "spec", "jobTemplate", "spec", "template");
  const isWorkload = ["StatefulSet", "Deployment", "DaemonSet", "ReplicaSet", "Job"].includes(kind);
  return isWorkload ? mapAt(manifest, "spec", "template") : undefined;
}

/** Returns whether a preview cannot determine which selectors match a workload's pods. */
export function hasUnknownPodLabels(object: KubernetesObject): boolean {
  const template = getPodTemplate(object) ?? {};
  return Object.keys(template).length === 0 || containsUnknown(at(template, "metadata", "labels"));
}

/** Returns a pod's regular containers, without init containers. */
export function getContainers(template: Values): Values[] {
  return listAt(template, "spec", "containers").filter(isMap);
}

/** Finds the members' StatefulSets, each with its replica count (undefined if unknown). */
export function findMemberSets(
  objects: readonly KubernetesObject[],
): { set: KubernetesObject; members: number | undefined }[] {
  return objects.filter(isMemberSet).map((set) => ({ set, members: getReplicas(set) }));
}

export function isMemberSet(object: KubernetesObject): boolean {
  return (
    object.kind === "StatefulSet" && isKitObject(object) && object.labels["app.kubernetes.io/component"] === "node"
  );
}

/** Returns a workload's replica count, which defaults to 1 as in Kubernetes. */
export function getReplicas({ manifest }: KubernetesObject): number | undefined {
  const replicas = at(manifest, "spec", "replicas") ?? 1;
  return typeof replicas === "number" ? replicas : undefined;
}
