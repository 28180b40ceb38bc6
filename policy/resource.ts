/** Resources as policies see them: plain data, of which some isn't known before an update. */

import { isMap, mapAt } from "@quorumkit/schema";

/** Stands for a value that a preview doesn't know. */
export const unknownValue: unique symbol = Symbol("unknown");

/** A resource of a stack. */
export interface Resource {
  /** Type token, for example `kubernetes:core/v1:ConfigMap`. */
  type: string;
  /** Name in the program. */
  name: string;
  urn: string;
  /** URN of the resource that it is a child of. */
  parent?: string;
  /** Its option `protect`; known where it is judged by itself. */
  protect?: boolean;
  /** Plain data; {@link unknownValue} where a value isn't known yet. Secrets stand there in the clear. */
  props: Values;
}

/** A map of a resource's values. */
export type Values = Readonly<Record<string, unknown>>;

/** The value at a path of keys; undefined where there is none, {@link unknownValue} where it or what it is in isn't known. */
export function at(value: unknown, ...path: readonly string[]): unknown {
  let current = value;
  for (const key of path) {
    if (current === unknownValue) return unknownValue;
    if (!isMap(current)) return undefined;
    current = current[key];
  }
  return current;
}

/** Whether a value is unknown, or contains one that is. */
export function holdsUnknown(value: unknown): boolean {
  return value === unknownValue || (typeof value === "object" && Object.values(value ?? {}).some(holdsUnknown));
}

/** The list at a path; an empty one where there is none. */
export function listAt(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const found = at(value, ...path);
  return Array.isArray(found) ? found : [];
}

/** The text at a path. */
export function textAt(value: unknown, ...path: readonly string[]): string | undefined {
  const found = at(value, ...path);
  return typeof found === "string" ? found : undefined;
}

/** The entries of a map of texts; other values are left out. */
export function textsAt(value: unknown, ...path: readonly string[]): Record<string, string> {
  const entries = Object.entries(mapAt(value, ...path));
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => typeof entry[1] === "string"));
}
