/** Validates the metadata of a document, and lists its fields. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import type { Scalar } from "../types.ts";
import { describeValue, type FieldFault } from "./fields.ts";

const maxBytes = 64 * 1024;
const maxDepth = 32;

/** Each value is a row in the search index. */
const maxValues = 4_096;
/** The index processes the whole dotted name for each value. This limits their sum. */
const maxNameCharacters = 512 * maxValues;

/** Returns why a string or number cannot be stored or compared exactly, or undefined if it can. */
export function checkScalar(value: unknown): string | undefined {
  if (typeof value === "string" && !value.isWellFormed()) return "must not contain a lone surrogate";
  if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return undefined;
  // Parsing has already rounded it, so two different 64-bit IDs would compare as equal.
  return "is outside the range of exact integers (±2^53); send it as a string";
}

/** @returns JSON text, or a fault whose field is relative to the metadata */
export function parseMetadata(metadata: unknown): string | FieldFault {
  if (metadata === undefined || metadata === null) return "{}";
  if (!isMap(metadata)) return { field: "", message: `must be an object, got ${describeValue(metadata)}` };
  let values = 0;
  const visit = (value: unknown, field: string, depth: number): FieldFault | undefined => {
    if (typeof value !== "object" || value === null) {
      const message = checkScalar(value);
      return message === undefined ? undefined : { field, message };
    }
    if (depth === maxDepth) return { field: "", message: `must be nested at most ${maxDepth} levels deep` };
    for (const [name, inner] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      if ((values += 1) > maxValues) return { field: "", message: `must have at most ${maxValues} values` };
      const path = typeof name === "number" ? `${field}[${name}]` : `${field}.${name.slice(0, 64)}`;
      const fault = (typeof name === "string" ? visit(name, field, depth) : undefined) ?? visit(inner, path, depth + 1);
      if (fault !== undefined) return fault;
    }
    return undefined;
  };
  const fault = visit(metadata, "", 0);
  if (fault !== undefined) return fault;
  const json = JSON.stringify(metadata);
  const bytes = Buffer.byteLength(json);
  if (bytes > maxBytes) return { field: "", message: `has ${bytes} bytes, more than the limit of ${maxBytes}` };
  let names = 0;
  if (bytes * values > maxNameCharacters) visitFields(metadata, (name) => (names += name.length));
  if (names <= maxNameCharacters) return json;
  return { field: "", message: `has field names that are too long for ${values} values; shorten them` };
}

/**
 * Calls `visit` for each value, with undefined for an object or an array. Nested fields have dotted names, and the elements of
 * an array have the array's name.
 */
export function visitFields(
  metadata: object,
  visit: (field: string, value: Scalar | undefined) => void,
  parent?: string,
): void {
  for (const [name, value] of Object.entries(metadata) as [string, Scalar | object][]) {
    const field = parent === undefined ? name : Array.isArray(metadata) ? parent : `${parent}.${name}`;
    const isNested = typeof value === "object" && value !== null;
    visit(field, isNested ? undefined : value);
    if (isNested) visitFields(value, visit, field);
  }
}
