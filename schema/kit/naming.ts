/**
 * Converts between camelCase (TypeScript) and snake_case (files and HTTP bodies). The conversion follows the schema, so the
 * keys of free-form maps (labels, headers) are unchanged.
 */
import * as z from "zod";
import { unionBranch, unwrap, getShape } from "./walk.ts";

/** `healingInterval` -> `healing_interval`. */
export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** `healing_interval` -> `healingInterval`. */
export function camelCase(name: string): string {
  return name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** Formats a path for users: `faultTolerance.selfHealing` -> `fault_tolerance.self_healing`, with list indexes in brackets. */
export function wirePath(path: readonly (string | number)[]): string {
  return formatPath(path.map((part) => (typeof part === "string" ? snakeCase(part) : part)));
}

/** Joins a path without renaming its keys: `security.api_keys[0].key`. */
export function formatPath(path: readonly (string | number)[]): string {
  return path.map((key, index) => (typeof key === "number" ? `[${key}]` : index === 0 ? key : `.${key}`)).join("");
}

/** A value with camelCase keys, and the keys that were omitted because the file had them in camelCase. */
interface Renamed {
  value: unknown;
  /** Paths of the omitted keys, as written. */
  misspelled: (string | number)[][];
}

/** Converts a value from file format to camelCase. Unknown keys are unchanged, so that the schema rejects them. */
export function fromWire(schema: z.core.$ZodType, value: unknown): Renamed {
  const misspelled: (string | number)[][] = [];
  const rename: KeyRenamer = (shape, key, path) => {
    const name = camelCase(key);
    if (!Object.hasOwn(shape, name)) return key;
    if (snakeCase(name) === key) return name;
    misspelled.push([...path, key]);
    return undefined;
  };
  return { value: renameKeys(schema, value, [], rename), misspelled };
}

/** Converts a program's args to camelCase. They may be snake_case if the program read them from a file. */
export function fromArgs(schema: z.core.$ZodType, value: unknown): unknown {
  return renameKeys(schema, value, [], (shape, key) => {
    const name = camelCase(key);
    return Object.hasOwn(shape, name) ? name : key;
  });
}

/** Converts a value to file format (snake_case). */
export function toWire(schema: z.core.$ZodType, value: unknown): unknown {
  return renameKeys(schema, value, [], (shape, key) => (Object.hasOwn(shape, key) ? snakeCase(key) : key));
}

/** Returns the new name of a section's key, or undefined to omit it. Keys without a value are also omitted. */
type KeyRenamer = (shape: z.core.$ZodShape, key: string, path: readonly (string | number)[]) => string | undefined;

function renameKeys(
  schema: z.core.$ZodType,
  value: unknown,
  path: readonly (string | number)[],
  rename: KeyRenamer,
): unknown {
  if (typeof value !== "object" || value === null) return value;
  const inner = unionBranch(unwrap(schema), value);
  if (Array.isArray(value)) {
    const element = inner instanceof z.ZodArray ? inner.def.element : undefined;
    return element === undefined
      ? value
      : value.map((item, index) => renameKeys(element, item, [...path, index], rename));
  }
  if (inner instanceof z.ZodRecord) {
    const valueType = inner.def.valueType;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, renameKeys(valueType, item, [...path, key], rename)]),
    );
  }
  if (!(inner instanceof z.ZodObject)) return value;
  const shape = getShape(inner);
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]) => {
      const name = item === undefined ? undefined : rename(shape, key, path);
      if (name === undefined) return [];
      const field = shape[key] ?? shape[name];
      return [[name, field === undefined ? item : renameKeys(field, item, [...path, key], rename)]];
    }),
  );
}
