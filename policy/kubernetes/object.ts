/** Objects of Kubernetes among the resources of a stack. */
import { isMap, mapAt } from "@quorumkit/schema";
import { at, holdsUnknown, listAt, textAt, textsAt, type Resource, type Values } from "../resource.ts";

/** An object of Kubernetes. */
export interface KubernetesObject {
  resource: Resource;
  kind: string;
  /** Undefined where Kubernetes chooses it, or a preview doesn't know it. */
  name: string | undefined;
  namespace: string;
  labels: Record<string, string>;
  manifest: Values;
}

/** The object that a resource is; undefined where it is none. */
export function objectOf(resource: Resource): KubernetesObject | undefined {
  if (!/^kubernetes:[^:]+\/[^:]+:[A-Za-z]+$/.test(resource.type)) return undefined;
  const { props: manifest } = resource;
  return {
    resource,
    kind: textAt(manifest, "kind") ?? resource.type.slice(resource.type.lastIndexOf(":") + 1),
    name: textAt(manifest, "metadata", "name"),
    namespace: textAt(manifest, "metadata", "namespace") ?? "default",
    labels: textsAt(manifest, "metadata", "labels"),
    manifest,
  };
}

/** All objects among resources. */
export function objectsOf(resources: readonly Resource[]): KubernetesObject[] {
  return resources.map(objectOf).filter((object) => object !== undefined);
}

/** Whether it is part of a cluster of the kit, by its labels. */
export function isOurs({ labels }: KubernetesObject): boolean {
  return labels["app.kubernetes.io/part-of"] === "quorumkit";
}

/** The cluster that it is part of. */
export function clusterOf({ labels }: KubernetesObject): string | undefined {
  return labels["app.kubernetes.io/instance"];
}

/** `StatefulSet orders`, for messages. */
export function titleOf({ kind, name, resource }: KubernetesObject): string {
  return `${kind} ${name ?? resource.name}`;
}

/** The template of a workload's pods; the pod itself where it is one. */
export function podTemplateOf({ kind, manifest }: KubernetesObject): Values | undefined {
  if (kind === "Pod") return manifest;
  const place: Readonly<Record<string, readonly string[]>> = {
    StatefulSet: ["spec", "template"],
    Deployment: ["spec", "template"],
    DaemonSet: ["spec", "template"],
    ReplicaSet: ["spec", "template"],
    Job: ["spec", "template"],
    CronJob: ["spec", "jobTemplate", "spec", "template"],
  };
  const path = place[kind];
  return path === undefined ? undefined : mapAt(manifest, ...path);
}

/** Whether a preview cannot tell which selectors match the pods of a workload. */
export function hasUnknownPodLabels(object: KubernetesObject): boolean {
  const template = podTemplateOf(object) ?? {};
  return Object.keys(template).length === 0 || holdsUnknown(at(template, "metadata", "labels"));
}

/** The containers of a pod that run beside each other. */
export function containersOf(template: Values): Values[] {
  return listAt(template, "spec", "containers").filter(isMap);
}

/** The StatefulSets of members among objects, with how many there are to be; undefined where that isn't known. */
export function memberSetsOf(
  objects: readonly KubernetesObject[],
): { set: KubernetesObject; members: number | undefined }[] {
  return objects.filter(isMemberSet).map((set) => ({ set, members: replicasOf(set) }));
}

/** Whether the pods of a StatefulSet are the members of a cluster of the kit. */
export function isMemberSet(object: KubernetesObject): boolean {
  return object.kind === "StatefulSet" && isOurs(object) && object.labels["app.kubernetes.io/component"] === "node";
}

/** How many pods a workload asks for; 1 where it says nothing, as Kubernetes has it. */
export function replicasOf({ manifest }: KubernetesObject): number | undefined {
  const replicas = at(manifest, "spec", "replicas") ?? 1;
  return typeof replicas === "number" ? replicas : undefined;
}
