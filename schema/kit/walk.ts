/** Traverses the model and lists each option with its path, type, default and range, for generators and error messages. */
import * as z from "zod";
import { durationBounds } from "./duration.ts";
import type { OptionDetails, SectionDetails } from "./option.ts";
import { sizeBounds } from "./size.ts";

export const optionDetails = z.registry<OptionDetails>();

export const sectionDetails = z.registry<SectionDetails>();

/** Path segment for any list index. */
const anyItem = "[]";
/** Path segment for any key of a free-form map. */
const anyKey = "*";

/** An option of the model. */
export interface OptionNode {
  /** The camelCase path from the root. {@link anyItem} and {@link anyKey} stand for list indexes and map keys. */
  path: readonly string[];
  schema: z.core.$ZodType;
  details: OptionDetails;
}

interface SectionNode {
  path: readonly string[];
  schema: z.ZodObject;
  details: SectionDetails;
}

export function getShape(schema: z.ZodObject): z.core.$ZodShape {
  return schema.def.shape;
}

/** Cached because schemas are immutable, zod's `instanceof` is slow, and every value of every plan passes through here. */
const unwrapped = new WeakMap<z.core.$ZodType, z.core.$ZodType>();

/** Removes wrappers such as default and optional from a schema. */
export function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  const cached = unwrapped.get(schema);
  if (cached !== undefined) return cached;
  let inner = schema;
  while (
    inner instanceof z.ZodDefault ||
    inner instanceof z.ZodPrefault ||
    inner instanceof z.ZodOptional ||
    inner instanceof z.ZodNullable ||
    inner instanceof z.ZodReadonly
  ) {
    inner = inner.def.innerType;
  }
  unwrapped.set(schema, inner);
  return inner;
}

/** Returns the branch of a discriminated union that `value` selects, or else the schema unchanged. */
export function unionBranch(schema: z.core.$ZodType, value: unknown): z.core.$ZodType {
  if (!(schema instanceof z.ZodDiscriminatedUnion) || typeof value !== "object" || value === null) return schema;
  const key = schema.def.discriminator;
  const discriminatorValue = (value as Record<string, unknown>)[key];
  const branch = schema.def.options.find((candidate) => {
    const inner = unwrap(candidate);
    const field = inner instanceof z.ZodObject ? getShape(inner)[key] : undefined;
    const literal = field === undefined ? undefined : unwrap(field);
    return literal instanceof z.ZodLiteral && literal.def.values.includes(discriminatorValue as never);
  });
  return branch === undefined ? schema : unwrap(branch);
}

/** Lists all options under `schema` in model order. */
export function listOptions(schema: z.core.$ZodType, path: readonly string[] = []): OptionNode[] {
  const details = findDetails(schema);
  const here = details === undefined ? [] : [{ path, schema, details }];
  return [...here, ...listChildren(schema).flatMap(([name, child]) => listOptions(child, [...path, name]))];
}

/** Lists all sections under `schema` in model order. */
export function listSections(schema: z.core.$ZodType, path: readonly string[] = []): SectionNode[] {
  const inner = unwrap(schema);
  const details = inner instanceof z.ZodObject ? sectionDetails.get(inner) : undefined;
  const here = details === undefined ? [] : [{ path, schema: inner as z.ZodObject, details }];
  return [...here, ...listChildren(schema).flatMap(([name, child]) => listSections(child, [...path, name]))];
}

/** A section or option together with its value. */
export interface Setting {
  /** camelCase names with actual indexes and map keys. */
  path: readonly (string | number)[];
  schema: z.core.$ZodType;
  value: unknown;
}

/** Returns the direct children of a setting. A scalar option has none. */
export function listSettings({ path, schema, value }: Setting): Setting[] {
  if (typeof value !== "object" || value === null) return [];
  const inner = unionBranch(unwrap(schema), value);
  return Object.entries(value).flatMap(([key, item]: [string, unknown]) => {
    const field = schemaAt(inner, [key]);
    if (field === undefined || item === undefined) return [];
    return [{ path: [...path, Array.isArray(value) ? Number(key) : key], schema: field, value: item }];
  });
}

/** Returns the schema at a path of actual keys and indexes, or undefined if the model has none. */
export function schemaAt(
  schema: z.core.$ZodType,
  path: readonly PropertyKey[],
  value?: unknown,
): z.core.$ZodType | undefined {
  let current: z.core.$ZodType | undefined = schema;
  let currentValue = value;
  for (const key of path) {
    const inner = unionBranch(unwrap(current), currentValue);
    if (inner instanceof z.ZodObject) current = getShape(inner)[String(key)];
    else if (inner instanceof z.ZodArray) current = inner.def.element;
    else if (inner instanceof z.ZodRecord) current = inner.def.valueType;
    else return undefined;
    if (current === undefined) return undefined;
    currentValue =
      typeof currentValue === "object" && currentValue !== null
        ? (currentValue as Record<PropertyKey, unknown>)[key]
        : undefined;
  }
  return current;
}

/** Returns an option's metadata, at whichever wrapper level it was recorded. */
export function findDetails(schema: z.core.$ZodType): OptionDetails | undefined {
  let current = schema;
  for (;;) {
    const details = optionDetails.get(current);
    if (details !== undefined) return details;
    if (
      current instanceof z.ZodDefault ||
      current instanceof z.ZodPrefault ||
      current instanceof z.ZodOptional ||
      current instanceof z.ZodNullable
    ) {
      current = current.def.innerType;
    } else return undefined;
  }
}

/** Returns an option's default, or undefined if it has none. */
export function defaultOf(schema: z.core.$ZodType): unknown {
  if (schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault) return schema.def.defaultValue;
  return schema instanceof z.ZodOptional || schema instanceof z.ZodNullable
    ? defaultOf(schema.def.innerType)
    : undefined;
}

/** Whether the option may be omitted and then has no value. */
export function isOptional(schema: z.core.$ZodType): boolean {
  return schema instanceof z.ZodOptional;
}

function listChildren(schema: z.core.$ZodType): [string, z.core.$ZodType][] {
  const inner = unwrap(schema);
  if (inner instanceof z.ZodObject) return Object.entries(getShape(inner));
  if (inner instanceof z.ZodArray) return [[anyItem, inner.def.element]];
  if (inner instanceof z.ZodRecord) return [[anyKey, inner.def.valueType]];
  if (inner instanceof z.ZodDiscriminatedUnion) {
    const seen = new Map<string, z.core.$ZodType>();
    for (const branch of inner.def.options) {
      for (const [name, child] of listChildren(branch)) if (!seen.has(name)) seen.set(name, child);
    }
    return [...seen];
  }
  return [];
}

/** Returns an option's inclusive range as strings, or undefined if it has none. */
export function rangeOf(schema: z.core.$ZodType): { min?: string; max?: string } | undefined {
  const inner = unwrap(schema);
  const bounds = durationBounds.get(inner) ?? sizeBounds.get(inner);
  if (bounds !== undefined) return bounds.min === undefined && bounds.max === undefined ? undefined : bounds;
  if (!(inner instanceof z.ZodNumber)) return undefined;
  const integer = isInteger(inner);
  const text = (bound: number) => (integer || !Number.isInteger(bound) ? String(bound) : bound.toFixed(1));
  const min = inner.minValue;
  const max = inner.maxValue;
  const range: { min?: string; max?: string } = {};
  if (min !== null && min > Number.MIN_SAFE_INTEGER) range.min = text(min);
  if (max !== null && max < Number.MAX_SAFE_INTEGER) range.max = text(max);
  return range.min === undefined && range.max === undefined ? undefined : range;
}

/** Returns an option's type as the reference pages name it: `integer`, `duration`, `one of a, b`, … */
export function typeOf(schema: z.core.$ZodType): string {
  const inner = unwrap(schema);
  if (durationBounds.has(inner)) return "duration";
  if (sizeBounds.has(inner)) return "size";
  if (inner instanceof z.ZodNumber) return isInteger(inner) ? "integer" : "number";
  if (inner instanceof z.ZodBoolean) return "boolean";
  if (inner instanceof z.ZodEnum) return `one of ${inner.options.join(", ")}`;
  if (inner instanceof z.ZodLiteral) return inner.def.values.map(String).join(" or ");
  if (inner instanceof z.ZodArray) return `list of ${typeOf(inner.def.element)}`;
  if (inner instanceof z.ZodRecord) return `map of ${typeOf(inner.def.valueType)}`;
  if (inner instanceof z.ZodObject || inner instanceof z.ZodDiscriminatedUnion) return "section";
  if (inner instanceof z.ZodUnion) return [...new Set(inner.def.options.map(typeOf))].join(" or ");
  return inner instanceof z.ZodUnknown ? "any value" : "string";
}

function isInteger(schema: z.ZodNumber): boolean {
  return schema.format?.includes("int") === true;
}
