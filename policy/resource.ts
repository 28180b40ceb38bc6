/** The resource model for policies: plain data, some of which is unknown before an update. */

import { isMap, mapAt } from "@quorumkit/schema";

/** Represents a value that is unknown during a preview. */
export const unknownValue: unique symbol = Symbol("unknown");

/** A resource of a stack. */
export interface Resource {
  /** Type token, for example `kubernetes:core/v1:ConfigMap`. */
  type: string;
  /** The resource's name in the program. */
  name: string;
  urn: string;
  /** The parent's URN. */
  parent?: string;
  /** The `protect` option. Available only when the resource is validated individually. */
  protect?: boolean;
  /** Plain data, with {@link unknownValue} for values that are not known yet. Secrets are in plaintext. */
  props: Values;
}

/** A map of a resource's values. */
export type Values = Readonly<Record<string, unknown>>;

/** Returns the value at a key path: undefined if it is absent, {@link unknownValue} if it or an ancestor is unknown. */
export function at(value: unknown, ...path: readonly string[]): unknown {
  let current = value;
  for (const key of path) {
    if (current === unknownValue) return unknownValue;
    if (!isMap(current)) return undefined;
    current = current[key];
  }
  return current;
}

export function containsUnknown(value: unknown): boolean {
  return value === unknownValue || (typeof value === "object" && Object.values(value ?? {}).some(containsUnknown));
}

/** Returns the list at a path, or an empty list if there is none. */
export function listAt(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const found = at(value, ...path);
  return Array.isArray(found) ? found : [];
}

export function stringAt(value: unknown, ...path: readonly string[]): string | undefined {
  const found = at(value, ...path);
  return typeof found === "string" ? found : undefined;
}

/** Returns the string entries of the map at a path, and omits other values. */
export function stringMapAt(value: unknown, ...path: readonly string[]): Record<string, string> {
  const entries = Object.entries(mapAt(value, ...path));
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => typeof entry[1] === "string"));
}
