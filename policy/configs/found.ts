/** Finds the node configs that a stack creates, in any kind of resource, and validates them. Pure. */
import {
  camelCase,
  canonicalJson,
  isMap,
  layer,
  listOptions,
  type NodeConfig,
  nodeConfigModel,
  nodeConfigSchema,
  type Problem,
  readNodeConfig,
} from "@quorumkit/schema";
import { at, holdsUnknown, type Resource, textAt, unknownValue, type Values } from "../resource.ts";
import { isPresetWarning } from "./presets.ts";

/** An entire config, or one of several layered files. */
export interface ConfigPart {
  /** The resource that contains it. */
  urn: string;
  /** The object's display name, such as `ConfigMap orders-config`; empty if the node name identifies it. */
  title: string;
  /** The file in the object; empty if the resource has no files. */
  file: string;
  values: Values;
}

export interface FoundConfig {
  /** The node or the pod, for messages. */
  node: string;
  /** A key that all nodes of one cluster share. */
  cluster: string;
  /** The layered parts, lowest precedence first. */
  parts: readonly ConfigPart[];
  /** All parts merged, in file format (snake_case), without unknown values. */
  wire: Values;
  /** Dotted TypeScript names of the options that are unknown, or invisible because they are secret. */
  unknown: readonly string[];
}

/** The problems of a config, as far as they can be determined. */
interface JudgedConfig {
  /** The config with its defaults; undefined if there are errors. */
  value: NodeConfig | undefined;
  problems: readonly Problem[];
}

const judged = new Map<string, JudgedConfig>();

/** Validates a config against the schema. Results are cached, because every policy needs a part of the same result. */
export function judgeConfig({ wire, unknown }: FoundConfig): JudgedConfig {
  const key = canonicalJson({ wire, unknown });
  const known = judged.get(key);
  if (known !== undefined) return known;
  const { value, errors, warnings } = readNodeConfig(wire);
  const problems = [...errors, ...warnings.filter((warning) => !isPresetWarning(warning))].filter(
    (problem) => !dependsOn(problem, unknown),
  );
  const result = { value, problems };
  judged.set(key, result);
  return result;
}

/** Separates the unknown values. An unknown list item removes the entire list, since the other items would shift. */
export function withoutUnknown(values: Values): { wire: Values; unknown: string[] } {
  const unknown: string[] = [];
  const clean = (map: Values, path: readonly string[]): Values =>
    Object.fromEntries(
      Object.entries(map).flatMap(([key, value]) => {
        const place = [...path, camelCase(key)];
        if (isMap(value)) return [[key, clean(value, place)]];
        if (!holdsUnknown(value)) return [[key, value]];
        unknown.push(place.join("."));
        return [];
      }),
    );
  return { wire: clean(values, []), unknown };
}

/** Returns whether a problem may depend on an unknown value, based on the fields that its rule reads. */
function dependsOn({ path, rule }: Problem, unknown: readonly string[]): boolean {
  if (unknown.length === 0) return false;
  const reads = nodeConfigModel.rules.find(({ id }) => id === rule)?.reads ?? [dotted(path)];
  return reads.some((read) => unknown.some((place) => overlaps(read, place)));
}

function overlaps(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}.`) || other.startsWith(`${one}.`);
}

/** Converts `cluster.peers[1].host` to `cluster.peers`: a list is known or unknown in its entirety. */
function dotted(path: string): string {
  return path.replace(/\[.*$/, "").split(".").map(camelCase).join(".");
}

/** Returns the part that caused a problem: the last one with the field, or the last part if none has it. */
export function partOf({ parts }: FoundConfig, path: string): ConfigPart | undefined {
  const keys = path.replace(/\[.*$/, "").split(".");
  return parts.findLast(({ values }) => has(values, keys)) ?? parts.at(-1);
}

function has(values: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return true;
  return isMap(values) && key in values && has(values[key], rest);
}

// Node configs in the kit's own resources: NodeProcess, NodeConfigFile, NodeUnit and any other that carries one. Pure.

/** Dotted TypeScript names of the options that are secret. */
export const secretOptions: readonly string[] = listOptions(nodeConfigSchema)
  .filter(({ details }) => details.secret === true)
  .map(({ path }) => path.join(".").replace(/\.(?:\[\]|\*).*$/, ""));

/** Returns a resource's config, or undefined if it has none or the config is entirely unknown. */
export function configOfResource({ type, urn, name, parent, props }: Resource): FoundConfig | undefined {
  const { config, secretConfig } = props;
  if (!type.startsWith("quorumkit:") || !isMap(config) || !("system" in config)) return undefined;
  const { wire, unknown } = withoutUnknown(isMap(secretConfig) ? layer(config, secretConfig) : config);
  // On Kubernetes this resource has no secrets, although a multi-region node requires them.
  const apart = type.startsWith("quorumkit:kubernetes:") && "multi_region" in config;
  return {
    node: textAt(config, "node", "id") ?? name,
    cluster: `${parent ?? type}/${textAt(config, "cluster", "name") ?? name}`,
    parts: [{ urn, title: "", file: "", values: isMap(secretConfig) ? layer(config, secretConfig) : config }],
    wire,
    unknown: apart || at(props, "secretConfig") === unknownValue ? [...unknown, ...secretOptions] : unknown,
  };
}
