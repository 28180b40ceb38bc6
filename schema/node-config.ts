/** The node config: the file that `quorumkit-node start --config` reads, generated from a cluster spec or written by hand. */
import * as z from "zod";
import { implicitDefaults } from "./implicit-values.ts";
import { cluster } from "./concerns/cluster.ts";
import { multiRegion } from "./concerns/multi-region.ts";
import { node } from "./concerns/node.ts";
import { camelCase, fromArgs, toWire } from "./kit/naming.ts";
import { option, section } from "./kit/option.ts";
import { checksumOf } from "./kit/canonical.ts";
import { registerImplicitValues, withoutHotOptions } from "./kit/changes.ts";
import { type Model, readWire, validateOver, type Validation } from "./kit/validate.ts";
import { isMap, layer } from "./kit/maps.ts";
import { parsePartially } from "./kit/partial-parse.ts";
import { skipInactiveOptions, withInactiveWarnings } from "./kit/inactive-options.ts";
import { isSystemName, systemNames, systemPresets } from "./presets/systems.ts";
import { capRequestsToLimits } from "./resource-requests.ts";
import { nodeRules } from "./rules/all.ts";
import { sharedSections } from "./sections.ts";
import { hides } from "./kit/impact.ts";
import { changed } from "./kit/triggers.ts";

/** The zod schema of a node config. */
export const nodeConfigSchema = section(
  { title: "Node config", description: "The configuration of one node." },
  {
    system: option(z.enum(systemNames), {
      description: "System that the node runs.",
      apply: "migrate",
      impact: hides(changed, "the data of the old system"),
      example: "coordinator",
    }),
    node,
    cluster: cluster.prefault({}),
    multiRegion: multiRegion.optional(),
    ...sharedSections,
  },
);

/** A node config with all defaults applied. */
export type NodeConfig = z.output<typeof nodeConfigSchema>;

registerImplicitValues(nodeConfigSchema, implicitDefaults);

/** The schema and validation rules of a node config. */
export const nodeConfigModel: Model<NodeConfig> = {
  schema: nodeConfigSchema,
  rules: skipInactiveOptions(nodeConfigSchema, nodeRules),
  smallest: { system: "coordinator", node: { id: "node-1" } },
  readBy: "node",
};

/** Reads a node config in file format (snake_case) on top of its system's defaults. Returns all problems. */
export function readNodeConfig(input: unknown): Validation<NodeConfig> {
  return readWire(nodeConfigModel, input, (config) => {
    return withInactiveWarnings(nodeConfigSchema, validateOver(nodeConfigModel, getDefaults(config), config), config);
  });
}

/**
 * Reads a config in file format to compare it, not to run it. The rules do not apply, because it may lack its secrets or come
 * from a different release. Invalid and unknown options are dropped.
 */
export function readNodeConfigLeniently(input: unknown): NodeConfig | undefined {
  const config = fromArgs(nodeConfigSchema, input);
  return isMap(config) ? parsePartially(nodeConfigModel, layer(getDefaults(config), config))?.value : undefined;
}

/** Returns the defaults that depend on a config's system and resource limits. */
function getDefaults(config: unknown): Record<string, unknown> {
  const system = isMap(config) ? config["system"] : undefined;
  const preset = isSystemName(system) ? { system, ...pickNodeOptions(systemPresets[system]) } : {};
  const presets = fromArgs(nodeConfigSchema, preset) as Record<string, unknown>;
  const parsed = parsePartially(nodeConfigModel, isMap(config) ? layer(presets, config) : config);
  return layer(presets, parsed === undefined ? {} : { resources: capRequestsToLimits(parsed.value.resources) });
}

/** Returns the part of a system preset that applies to a node config. */
function pickNodeOptions(preset: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const known = new Set(Object.keys(nodeConfigSchema.shape));
  return Object.fromEntries(Object.entries(preset).filter(([key]) => known.has(camelCase(key))));
}

/** Returns the checksum of the entire config, as the node reports it. Checksums are equal exactly if the configs are. */
export function configChecksum(config: NodeConfig): string {
  return checksumOf(toWire(nodeConfigSchema, config));
}

/**
 * Returns a checksum of the options that cannot be reloaded. If it changes, the node must restart. The engine is excluded:
 * no update changes it, but the last member of a cluster has to set it explicitly.
 */
export function restartChecksum(config: NodeConfig): string {
  const compared = { ...config, consensus: { ...config.consensus, engine: undefined } };
  return checksumOf(toWire(nodeConfigSchema, withoutHotOptions(nodeConfigSchema, compared)));
}
