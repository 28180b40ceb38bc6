/** Resources that carry a node config: how it is read, and what they refuse before anything happens. */
import { type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { z } from "zod";
import { joinSecrets } from "../../plan/secrets.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";
import { checkInputs } from "../core/inputs.ts";
import { refuseMigrations } from "./decide.ts";

const wireMap = z.record(z.string(), z.unknown());

/** A node config in two parts, see plan/secrets.ts. */
export const configInputs = { config: wireMap, secretConfig: wireMap.optional() };

/** Properties that carry a node config. */
interface CarriesConfig {
  config: Record<string, unknown>;
  secretConfig?: Record<string, unknown> | undefined;
}

const carrier = z.object(configInputs);

/** True where a config is among the properties. */
export function hasConfig(properties: Properties): properties is Properties & CarriesConfig {
  return carrier.safeParse(properties).success;
}

/** The node config that inputs carry. They were checked, so a problem here is an error of its own. */
export function configOf(inputs: CarriesConfig): NodeConfig {
  const { value, errors } = readConfig(inputs);
  if (value === undefined) throw new Error(errors.map(({ path, message }) => `${path}: ${message}`).join("\n"));
  return value;
}

/** Problems of the config in known inputs, as failures of the property `config`. */
function checkConfig(known: Properties): CheckFailure[] {
  if (!hasConfig(known)) return [];
  return readConfig(known).errors.map(({ path, message }) => ({
    property: `config.${path}`,
    reason: message.includes(path) ? message : `${path}: ${message}`,
  }));
}

function readConfig({ config, secretConfig }: CarriesConfig): ReturnType<typeof readNodeConfig> {
  return readNodeConfig(joinSecrets({ config, secretConfig }));
}

/** The shape of a resource's inputs, and the one that says which node it is. */
interface NodeInputs {
  shape: z.ZodObject;
  identity: string;
}

/**
 * Bad inputs, bad configs, and changes that would leave data behind. A resource of another identity is made anew: then data
 * that aren't kept may go, and those that are have to be where the new one looks for them.
 */
export function checkNode(
  { shape, identity }: NodeInputs,
  olds: Properties | undefined,
  news: Properties,
): CheckFailure[] {
  const failures = [...checkInputs(shape, news), ...checkConfig(news)];
  const recorded = recordedConfig(olds);
  if (failures.length > 0 || recorded === undefined || !hasConfig(news)) return failures;
  const wanted = configOf(news);
  if (olds?.[identity] !== news[identity] && olds?.["keepData"] === false) {
    if (recorded.storage.dataDir !== wanted.storage.dataDir) return [];
    const reason =
      `${identity} can't change while keep_data of the target is false: the old node would take the data along that the new one needs. ` +
      "Set keep_data to true for this update";
    return [{ property: identity, reason }];
  }
  return refuseMigrations(recorded, wanted).map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

/** The config of the last update; undefined where none is recorded, or a release wrote it that this one can't read. */
export function recordedConfig(old: Properties | undefined): NodeConfig | undefined {
  if (old === undefined || !hasConfig(old)) return undefined;
  try {
    return configOf(old);
  } catch {
    return undefined;
  }
}

/** Refuses what a new resource would change of a node that it takes over, where the node's data would stay behind. */
export function refuseTakeover(running: NodeConfig, wanted: NodeConfig): CheckFailure[] {
  return refuseMigrations(running, wanted).map(({ path }) => {
    const reason =
      `node ${running.node.id} runs already, and would start empty with another ${path}. ` +
      `Set ${path} back: then this resource takes the node over, with its data`;
    return { property: `config.${path}`, reason };
  });
}
