/** Finds the node configs in the Kubernetes objects of a stack. Pure. */
import { isSystemName, mapAt } from "@quorumkit/schema";
import { type KubernetesObject, listKubernetesObjects, describeObject } from "../kubernetes/object.ts";
import { type Resource, stringAt, stringMapAt, type Values } from "../resource.ts";
import { type DiscoveredConfig, secretOptions, withoutUnknown } from "./node-configs.ts";
import { findPodConfigs, type PodConfigs, readConfigFile } from "./pods.ts";

type KubernetesConfigs = Omit<PodConfigs, "read">;

const cache = new WeakMap<readonly Resource[], KubernetesConfigs>();

/** Returns the configs that the stack's pods read, and complete configs in ConfigMaps that no pod reads. */
export function findKubernetesConfigs(resources: readonly Resource[]): KubernetesConfigs {
  const cached = cache.get(resources);
  if (cached !== undefined) return cached;
  const objects = listKubernetesObjects(resources);
  const { configs, invalidFiles, read } = findPodConfigs(objects);
  const others = objects.filter((object) => object.kind === "ConfigMap" && !read.has(object));
  const result = { configs: [...configs, ...others.flatMap(findCompleteConfigs)], invalidFiles };
  cache.set(resources, result);
  return result;
}

/** Only a node config names both a system and a node id. Its secrets are stored elsewhere. */
function findCompleteConfigs(object: KubernetesObject): DiscoveredConfig[] {
  return Object.entries(stringMapAt(object.manifest, "data")).flatMap(([key, text]) => {
    const values = readConfigFile(key, text);
    return values !== undefined && isCompleteConfig(values) ? [toFoundConfig(object, key, values)] : [];
  });
}

function isCompleteConfig(values: Values): boolean {
  return isSystemName(values["system"]) && stringAt(mapAt(values, "node"), "id") !== undefined;
}

function toFoundConfig(object: KubernetesObject, key: string, values: Values): DiscoveredConfig {
  const { wire, unknown } = withoutUnknown(values);
  return {
    node: stringAt(values, "node", "id") ?? key,
    cluster: `${object.namespace}/${stringAt(values, "cluster", "name") ?? object.name ?? ""}`,
    parts: [{ urn: object.resource.urn, title: describeObject(object), file: key, values }],
    wire,
    unknown: [...unknown, ...secretOptions],
  };
}
