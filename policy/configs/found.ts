/** A node config that a stack makes, wherever it lies, and what is wrong with it. Pure. */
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

/** Part of a config: all of it, or a file of several that are laid over each other. */
export interface ConfigPart {
  /** The resource that has it. */
  urn: string;
  /** The object, for people: `ConfigMap orders-config`; empty where the node says it. */
  title: string;
  /** The file in the object; empty where there are no files. */
  file: string;
  values: Values;
}

/** A config of a node. */
export interface FoundConfig {
  /** The node or the pod, for messages. */
  node: string;
  /** What the nodes of one cluster have in common. */
  cluster: string;
  /** Parts as they are laid over each other, the lowest first. */
  parts: readonly ConfigPart[];
  /** What a file has (snake_case), of all parts together; what isn't known is left out. */
  wire: Values;
  /** Dotted TypeScript names of what isn't known, or isn't seen since it is a secret. */
  unknown: readonly string[];
}

/** What is wrong with one, as far as that can be said. */
interface JudgedConfig {
  /** With its defaults; undefined where there are errors. */
  value: NodeConfig | undefined;
  problems: readonly Problem[];
}

const judged = new Map<string, JudgedConfig>();

/** Judges a config by the schema. Every policy asks for its own part of the answer, so that answers are kept. */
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

/** Splits off what isn't known. An item of a list takes its list along, since the others would move up. */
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

/** Whether a problem is about what isn't known, or may be: by the fields that its rule reads. */
function dependsOn({ path, rule }: Problem, unknown: readonly string[]): boolean {
  if (unknown.length === 0) return false;
  const reads = nodeConfigModel.rules.find(({ id }) => id === rule)?.reads ?? [dotted(path)];
  return reads.some((read) => unknown.some((place) => overlaps(read, place)));
}

function overlaps(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}.`) || other.startsWith(`${one}.`);
}

/** `cluster.peers[1].host` as `cluster.peers`: what is known of a list is known of all of it. */
function dotted(path: string): string {
  return path.replace(/\[.*$/, "").split(".").map(camelCase).join(".");
}

/** The part that a problem comes from: the last one that has the field; the last of all where none has. */
export function partOf({ parts }: FoundConfig, path: string): ConfigPart | undefined {
  const keys = path.replace(/\[.*$/, "").split(".");
  return parts.findLast(({ values }) => has(values, keys)) ?? parts.at(-1);
}

function has(values: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return true;
  return isMap(values) && key in values && has(values[key], rest);
}

// Node configs in the kit's own resources: NodeProcess, NodeConfigFile, NodeUnit, and what comes to carry one. Pure.

/** Dotted TypeScript names of the options that are secret. */
export const secretOptions: readonly string[] = listOptions(nodeConfigSchema)
  .filter(({ details }) => details.secret === true)
  .map(({ path }) => path.join(".").replace(/\.(?:\[\]|\*).*$/, ""));

/** The config that a resource carries; undefined where it carries none, or it isn't known at all. */
export function configOfResource({ type, urn, name, parent, props }: Resource): FoundConfig | undefined {
  const { config, secretConfig } = props;
  if (!type.startsWith("quorumkit:") || !isMap(config) || !("system" in config)) return undefined;
  const { wire, unknown } = withoutUnknown(isMap(secretConfig) ? layer(config, secretConfig) : config);
  // On Kubernetes such a resource has no secrets, and a node of several regions can't do without its own.
  const apart = type.startsWith("quorumkit:kubernetes:") && "multi_region" in config;
  return {
    node: textAt(config, "node", "id") ?? name,
    cluster: `${parent ?? type}/${textAt(config, "cluster", "name") ?? name}`,
    parts: [{ urn, title: "", file: "", values: isMap(secretConfig) ? layer(config, secretConfig) : config }],
    wire,
    unknown: apart || at(props, "secretConfig") === unknownValue ? [...unknown, ...secretOptions] : unknown,
  };
}
