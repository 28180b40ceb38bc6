/**
 * Keeps secrets apart from the rest of a node config. A secret inside a map would hide the whole map in previews and
 * state, so a config travels as two maps: one that can be shown and one that can't.
 */
import { camelCase, isMap, layer, listOptions, nodeConfigSchema, schemaAt } from "@quorumkit/schema";

/** A map as it stands in a file (snake_case). */
export type WireMap = Record<string, unknown>;

/** A node config in two parts. */
export interface ConfigParts {
  /** Everything that may be shown. */
  config: WireMap;
  /** Options that are secret, and lists of which an item holds one; undefined where there are none. */
  secretConfig: WireMap | undefined;
}

/** Splits a node config in its wire form. */
export function splitSecrets(wire: Readonly<WireMap>): ConfigParts {
  const { open, secret } = split(wire, []);
  return { config: open ?? {}, secretConfig: secret };
}

/** Puts the parts together again. */
export function joinSecrets({ config, secretConfig }: ConfigParts): WireMap {
  return secretConfig === undefined ? config : layer(config, secretConfig);
}

function split(map: Readonly<WireMap>, path: readonly string[]): { open?: WireMap; secret?: WireMap } {
  const open: WireMap = {};
  const secret: WireMap = {};
  for (const [key, value] of Object.entries(map)) {
    if (value === undefined) continue;
    const place = [...path, camelCase(key)];
    if (!holdsSecret(place) || isEmpty(value)) open[key] = value;
    else if (isMap(value)) {
      const parts = split(value, place);
      if (parts.open !== undefined) open[key] = parts.open;
      if (parts.secret !== undefined) secret[key] = parts.secret;
    } else secret[key] = value;
  }
  return {
    ...(Object.keys(open).length > 0 ? { open } : {}),
    ...(Object.keys(secret).length > 0 ? { secret } : {}),
  };
}

/** Cached, because a plan asks for every option of every node. */
const secretSchemas = new WeakMap<object, boolean>();

function holdsSecret(path: readonly string[]): boolean {
  const schema = schemaAt(nodeConfigSchema, path);
  if (schema === undefined) return false;
  const holds = secretSchemas.get(schema) ?? listOptions(schema).some((option) => option.details.secret === true);
  secretSchemas.set(schema, holds);
  return holds;
}

function isEmpty(value: unknown): boolean {
  return value === "" || (Array.isArray(value) && value.length === 0);
}
