/** Finds the node configs in the Kubernetes objects of a stack. Pure. */
import { isSystemName, mapAt } from "@quorumkit/schema";
import { type KubernetesObject, objectsOf, titleOf } from "../kubernetes/object.ts";
import { type Resource, textAt, textsAt, type Values } from "../resource.ts";
import { type FoundConfig, secretOptions, withoutUnknown } from "./found.ts";
import { type BadFile, podConfigsOf, readConfigText } from "./pods.ts";

/** The configs found in the objects, and the files that are not valid configs. */
interface KubernetesConfigs {
  configs: FoundConfig[];
  bad: BadFile[];
}

const kept = new WeakMap<readonly Resource[], KubernetesConfigs>();

/** Returns the configs that the stack's pods read, and complete configs in ConfigMaps that no pod reads. */
export function kubernetesConfigsOf(resources: readonly Resource[]): KubernetesConfigs {
  const known = kept.get(resources);
  if (known !== undefined) return known;
  const objects = objectsOf(resources);
  const { configs, bad, read } = podConfigsOf(objects);
  const others = objects.filter((object) => object.kind === "ConfigMap" && !read.has(object));
  const result = { configs: [...configs, ...others.flatMap(wholeConfigsOf)], bad };
  kept.set(resources, result);
  return result;
}

/** Only a node config names both a system and a node id. Its secrets are stored elsewhere. */
function wholeConfigsOf(object: KubernetesObject): FoundConfig[] {
  return Object.entries(textsAt(object.manifest, "data")).flatMap(([key, text]) => {
    const values = /\.(?:ya?ml|json)$/.test(key) ? readConfigText(text) : undefined;
    return values !== undefined && isWhole(values) ? [foundIn(object, key, values)] : [];
  });
}

function isWhole(values: Values): boolean {
  return isSystemName(values["system"]) && textAt(mapAt(values, "node"), "id") !== undefined;
}

function foundIn(object: KubernetesObject, key: string, values: Values): FoundConfig {
  const { wire, unknown } = withoutUnknown(values);
  return {
    node: textAt(values, "node", "id") ?? key,
    cluster: `${object.namespace}/${textAt(values, "cluster", "name") ?? object.name ?? ""}`,
    parts: [{ urn: object.resource.urn, title: titleOf(object), file: key, values }],
    wire,
    unknown: [...unknown, ...secretOptions],
  };
}
