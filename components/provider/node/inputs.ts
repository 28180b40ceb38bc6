/** Parses and validates the inputs of resources that carry a node config. */
import {
  listOptions,
  mapAt,
  type NodeConfig,
  nodeConfigSchema,
  readLocated,
  readNodeConfig,
  valueAt,
  wirePath,
} from "@quorumkit/schema";
import { readNodeConfigLeniently } from "@quorumkit/schema/internal/node-config.ts";
import * as z from "zod";
import { joinSecrets } from "../../plan/secrets.ts";
import { configInputs } from "../../resources/host/inputs/nodes.ts";
import type { CheckFailure, Properties } from "../core/handler.ts";
import { checkInputs, readInputs } from "../core/inputs.ts";
import { rejectMigrations } from "./reconcile-plan.ts";

const configPropertiesSchema = z.object(configInputs);

type ConfigProperties = z.output<typeof configPropertiesSchema>;

export function hasConfig(properties: Properties): properties is Properties & ConfigProperties {
  return configPropertiesSchema.safeParse(properties).success;
}

/** Returns the node config in the inputs. They were already validated, so a problem here is thrown as an error. */
export function getNodeConfig(inputs: ConfigProperties): NodeConfig {
  const { value, errors } = readConfig(inputs);
  if (value === undefined) throw new Error(errors.map(({ path, message }) => `${path}: ${message}`).join("\n"));
  return value;
}

/** Returns the config's problems as failures of the `config` property. */
function checkConfig(known: Properties): CheckFailure[] {
  if (!hasConfig(known)) return [];
  return readConfig(known).errors.map(({ path, message }) => ({
    property: `config.${path}`,
    reason: message.includes(path) ? message : `${path}: ${message}`,
  }));
}

function readConfig({ config, secretConfig }: ConfigProperties): ReturnType<typeof readNodeConfig> {
  return readNodeConfig(joinSecrets({ config, secretConfig }));
}

/** A resource's input schema, and the name of the input that identifies the node. */
interface NodeResourceSchema {
  shape: z.ZodObject;
  identity: string;
}

/**
 * Rejects invalid inputs, invalid configs and changes that would leave data behind. A new identity replaces the resource:
 * data that is not kept may then be deleted, and kept data must be where the new resource expects it.
 */
export function checkNode(
  { shape, identity }: NodeResourceSchema,
  olds: Properties | undefined,
  news: Properties,
): CheckFailure[] {
  const failures = [...checkInputs(shape, news), ...checkConfig(news)];
  const recorded = getRecordedConfig(olds);
  if (failures.length > 0 || recorded === undefined || !hasConfig(news)) return failures;
  const desired = getNodeConfig(news);
  // A node of a cluster whose host is replaced starts empty, and gets its data from the other members.
  if (olds?.[identity] !== news[identity] && recorded.node.address !== desired.node.address && identity === "host")
    return [];
  if (olds?.[identity] !== news[identity] && olds?.["keepData"] === false) {
    if (recorded.storage.dataDir !== desired.storage.dataDir) return [];
    const reason =
      `${identity} cannot change while the target's keep_data is false: deleting the old node would delete the data that the new one needs. ` +
      "Set keep_data to true for this update";
    return [{ property: identity, reason }];
  }
  return rejectMigrations(recorded, desired).map(({ path, reason }) => ({ property: `config.${path}`, reason }));
}

/** Returns the last update's config. Undefined only if none is recorded. */
export function getRecordedConfig(old: Properties | undefined): NodeConfig | undefined {
  return old?.["config"] === undefined ? undefined : getComparableConfig(readInputs(configPropertiesSchema, old));
}

const migrateOptions = listOptions(nodeConfigSchema).filter(({ details }) => details.apply === "migrate");

/**
 * Reads a config that may lack its secrets or come from a different release. Throws if an option that locates the data is
 * unreadable, because its default would hide a migration or name the wrong directory.
 */
export function getComparableConfig({ config, secretConfig }: ConfigProperties): NodeConfig {
  const wire = joinSecrets({ config, secretConfig });
  const parsed = readNodeConfigLeniently(wire);
  const unreadable = migrateOptions.flatMap(({ path }) => {
    const value = valueAt(wire, wirePath(path).split("."));
    return value === undefined || value === valueAt(parsed, path) ? [] : [wirePath(path)];
  });
  if (parsed !== undefined && unreadable.length === 0) return parsed;
  throw new Error(
    `this release cannot read ${unreadable.join(", ") || "the options"} in the node's config, so it cannot tell where the data is. ` +
      "Fix: use the quorumkit release that last updated the stack",
  );
}

/** Rejects the adoption of a running node if the new resource's config would leave the node's data behind. */
export function rejectUnsafeAdoption(configText: string | undefined, desired: NodeConfig): CheckFailure[] {
  const config = mapAt(readLocated(configText ?? "").value);
  if (!("system" in config)) {
    const reason =
      `node ${desired.node.id} is already running, but its config file is missing or unreadable, so the location of its data is unknown. ` +
      "Fix: restore the file, or check that storage.data_dir contains the node's data and stop the node";
    return [{ property: "config.storage.data_dir", reason }];
  }
  const running = getComparableConfig({ config });
  return rejectMigrations(running, desired).map(({ path }) => {
    const reason =
      `node ${running.node.id} is already running, and would start without its data if ${path} changed. ` +
      `Revert ${path} so that this resource adopts the node with its data`;
    return { property: `config.${path}`, reason };
  });
}
