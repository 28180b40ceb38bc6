/** Reads as much of a config as is valid. */
import { type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { readEnvironment } from "./environment.ts";
import { checkConfig, type ConfigSource, readConfigLayers } from "./load.ts";
import { applyOverlay } from "./token-overrides.ts";

/**
 * Ignores every invalid option, and every section that lacks a required one. During a rolling update, an old pod sees the
 * new hot-reloadable options, which may need a newer release or options that only the new pod has.
 * @returns the config and the paths that were ignored
 * @throws ConfigError if a file is unreadable or no valid config remains
 */
export async function readValidOptions(source: ConfigSource): Promise<{ config: NodeConfig; ignored: string[] }> {
  const layers = await readConfigLayers(source.file);
  const { value } = await applyOverlay(layers.value, readEnvironment(source.environment ?? {}));
  const ignored: string[] = [];
  for (;;) {
    const { value: config, errors } = readNodeConfig(value);
    const [error] = errors;
    if (error === undefined && config !== undefined) return { config, ignored };
    const deleted = deleteNearest(value, error?.path.split(/[.[\]]+/) ?? []);
    if (deleted.length === 0) return { config: (await checkConfig(source)).config, ignored: [] };
    ignored.push(deleted.join("."));
  }
}

/**
 * Deletes the value at a path, or else its nearest parent.
 * @returns the deleted path, which is empty if there is none
 */
function deleteNearest(value: unknown, [key, ...rest]: readonly string[]): string[] {
  if (key === undefined || typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return [];
  const below = deleteNearest(Reflect.get(value, key), rest);
  if (below.length === 0) Reflect.deleteProperty(value, key);
  return [key, ...below];
}
