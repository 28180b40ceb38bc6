/** Finds the node configs that a stack creates, in any kind of resource, and validates them. Pure. */
import {
  camelCase,
  isMap,
  layer,
  listOptions,
  type NodeConfig,
  nodeConfigModel,
  nodeConfigSchema,
  type Problem,
  readNodeConfig,
} from "@quorumkit/schema";
import { containsUnknown, type Resource, stringAt, unknownValue, type Values } from "../resource.ts";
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

export interface DiscoveredConfig {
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
interface ConfigValidation {
  /** The config with its defaults; undefined if there are errors. */
  value: NodeConfig | undefined;
  problems: readonly Problem[];
}

const validationCache = new Map<string, ConfigValidation>();

/** Validates a config against the schema. Results are cached, because every policy needs a part of the same result. */
export function validateConfig({ wire, unknown }: DiscoveredConfig): ConfigValidation {
  const key = JSON.stringify({ wire, unknown });
  const known = validationCache.get(key);
  if (known !== undefined) return known;
  const { value, errors, warnings } = readNodeConfig(wire);
  const problems = [...errors, ...warnings.filter((warning) => !isPresetWarning(warning))].filter(
    (problem) => !dependsOn(problem, unknown),
  );
  const result = { value, problems };
  validationCache.set(key, result);
  return result;
}

/** Separates the unknown values. An unknown list item removes the entire list, since the other items would shift. */
export function withoutUnknown(values: Values): { wire: Values; unknown: string[] } {
  const unknown: string[] = [];
  const clean = (map: Values, path: readonly string[]): Values =>
    Object.fromEntries(
      Object.entries(map).flatMap(([key, value]) => {
        const optionPath = [...path, camelCase(key)];
        if (isMap(value)) return [[key, clean(value, optionPath)]];
        if (!containsUnknown(value)) return [[key, value]];
        unknown.push(optionPath.join("."));
        return [];
      }),
    );
  return { wire: clean(values, []), unknown };
}

/** Returns whether a problem may depend on an unknown value, based on the fields that its rule reads. */
function dependsOn({ path, rule }: Problem, unknown: readonly string[]): boolean {
  if (unknown.length === 0) return false;
  const reads = nodeConfigModel.rules.find(({ id }) => id === rule)?.reads ?? [toOptionPath(path)];
  return reads.some((read) => unknown.some((optionPath) => overlaps(read, optionPath)));
}

function overlaps(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}.`) || other.startsWith(`${one}.`);
}

/** Converts `cluster.peers[1].host` to `cluster.peers`: a list is known or unknown in its entirety. */
function toOptionPath(path: string): string {
  return path.replace(/\[.*$/, "").split(".").map(camelCase).join(".");
}

/** Returns the part that caused a problem: the last one with the field, or the last part if none has it. */
export function findSourcePart({ parts }: DiscoveredConfig, path: string): ConfigPart | undefined {
  const keys = path.replace(/\[.*$/, "").split(".");
  return parts.findLast(({ values }) => hasPath(values, keys)) ?? parts.at(-1);
}

function hasPath(values: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return true;
  return isMap(values) && key in values && hasPath(values[key], rest);
}

/** The paths of the options that are secret. `[]` stands for any list item and `*` for any map key. */
export const secretPaths = listOptions(nodeConfigSchema)
  .filter(({ details }) => details.secret === true)
  .map(({ path }) => path);

/** Dotted TypeScript names of the options that are secret. */
export const secretOptions: readonly string[] = secretPaths.map((path) =>
  path.join(".").replace(/\.(?:\[\]|\*).*$/, ""),
);

/** Returns the config of a kit resource such as NodeProcess. Undefined if it has none or it is entirely unknown. */
export function getResourceConfig({ type, urn, name, parent, props }: Resource): DiscoveredConfig | undefined {
  const { config, secretConfig } = props;
  if (!type.startsWith("quorumkit:") || !isMap(config) || !("system" in config)) return undefined;
  const values = isMap(secretConfig) ? layer(config, secretConfig) : config;
  const { wire, unknown } = withoutUnknown(values);
  // On Kubernetes this resource may lack secrets that a multi-region node requires.
  const secretsAreSeparate = type.startsWith("quorumkit:kubernetes:") && "multi_region" in config;
  return {
    node: stringAt(config, "node", "id") ?? name,
    cluster: `${parent ?? type}/${stringAt(config, "cluster", "name") ?? name}`,
    parts: [{ urn, title: "", file: "", values }],
    wire,
    unknown: secretsAreSeparate || secretConfig === unknownValue ? [...unknown, ...secretOptions] : unknown,
  };
}
