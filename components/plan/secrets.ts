/**
 * Separates secrets from the rest of a node config. One secret inside a map would hide the entire map in previews and state,
 * so a config is passed as a plain map and a secret map.
 */
import { camelCase, fromWire, isMap, layer, listOptions, nodeConfigSchema, schemaAt } from "@quorumkit/schema";
import { holdsSecret } from "@quorumkit/schema/internal/kit/changes.ts";

/** A map in file format (snake_case). */
export type WireMap = Record<string, unknown>;

export interface ConfigParts {
  /** The non-secret options. */
  config: WireMap;
  /** Secret options, and lists with a secret in any item. Undefined if there are none. */
  secretConfig: WireMap | undefined;
}

export function splitSecrets(wire: Readonly<WireMap>): ConfigParts {
  const { open, secret } = split(wire, []);
  return { config: open ?? {}, secretConfig: secret };
}

/** The inverse of `splitSecrets`. */
export function joinSecrets({ config, secretConfig }: ConfigParts): WireMap {
  return secretConfig === undefined ? config : layer(config, secretConfig);
}

function split(map: Readonly<WireMap>, path: readonly string[]): { open?: WireMap; secret?: WireMap } {
  const open: WireMap = {};
  const secret: WireMap = {};
  for (const [key, value] of Object.entries(map)) {
    if (value === undefined) continue;
    const optionPath = [...path, camelCase(key)];
    if (!containsSecret(optionPath) || isEmpty(value)) open[key] = value;
    else if (isMap(value)) {
      const parts = split(value, optionPath);
      if (parts.open !== undefined) open[key] = parts.open;
      if (parts.secret !== undefined) secret[key] = parts.secret;
    } else if (isPlainList(optionPath, value)) open[key] = value;
    else secret[key] = value;
  }
  return {
    ...(Object.keys(open).length > 0 ? { open } : {}),
    ...(Object.keys(secret).length > 0 ? { secret } : {}),
  };
}

/** Cached, because planning checks every option of every node. */
const secretSchemas = new WeakMap<object, boolean>();

function containsSecret(path: readonly string[]): boolean {
  const schema = schemaAt(nodeConfigSchema, path);
  if (schema === undefined) return false;
  const holds = secretSchemas.get(schema) ?? listOptions(schema).some((option) => option.details.secret === true);
  secretSchemas.set(schema, holds);
  return holds;
}

/** A list whose optional secrets are all unset stays readable in previews, unless it defines who has access. */
function isPlainList(path: readonly string[], wire: unknown): boolean {
  const schema = schemaAt(nodeConfigSchema, path);
  return schema !== undefined && path[0] !== "security" && !holdsSecret(schema, fromWire(schema, wire).value);
}

function isEmpty(value: unknown): boolean {
  return value === "" || (Array.isArray(value) && value.length === 0);
}
