/** Validates the metadata of a document, and lists its fields. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import {
  isDateField,
  parseDate,
  toDateField,
  toIntegerTerm,
} from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import { checkScalar } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { stringifyExact } from "../exact-json.ts";
import type { Scalar } from "../types.ts";
import { describeValue, type FieldFault } from "./fields.ts";

/** Names the field of a Qdrant payload that has the content, unless that is `content`. */
export const contentFieldKey = "_content_field";

const maxBytes = 512 * 1024;
const maxDepth = 32;

/** Each value is a row in the search index. */
const maxValues = 4_096;
/** The index processes the whole dotted name for each value. This limits their sum. */
const maxNameCharacters = 512 * maxValues;

/**
 * @param metadata parsed with `parseExact`
 * @returns JSON text, or a fault whose field is relative to the metadata
 */
export function parseMetadata(metadata: unknown): string | FieldFault {
  if (metadata === undefined || metadata === null) return "{}";
  if (!isMap(metadata)) return { field: "", message: `must be an object, got ${describeValue(metadata)}` };
  let values = 0;
  const visit = (value: unknown, field: string, depth: number): FieldFault | undefined => {
    if (typeof value === "number") return Number.isFinite(value) ? undefined : { field, message: "must be finite" };
    if (typeof value !== "object" || value === null) {
      const message = typeof value === "string" ? checkScalar(value) : undefined;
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
  const json = stringifyExact(metadata);
  const bytes = Buffer.byteLength(json);
  if (bytes > maxBytes) return { field: "", message: `has ${bytes} bytes, more than the limit of ${maxBytes}` };
  let names = 0;
  if (bytes * values > maxNameCharacters)
    visitFields(metadata, (name) => (names += isDateField(name) ? 0 : name.length));
  if (names <= maxNameCharacters) return json;
  return { field: "", message: `has field names that are too long for ${values} values; shorten them` };
}

/**
 * Calls `visit` for each value, with undefined and the value itself for an object or an array. Nested fields have dotted names, and the elements of
 * an array have the array's name. A date is visited again as a number, and a bigint as a string,
 * under a name for which {@link isDateField} is true.
 */
export function visitFields(
  metadata: object,
  visit: (field: string, value: Scalar | undefined, nested?: object) => void,
  parent?: string,
): void {
  for (const [name, value] of Object.entries(metadata) as [string, Scalar | bigint | object][]) {
    const field = parent === undefined ? name : Array.isArray(metadata) ? parent : `${parent}.${name}`;
    // No filter can name such a field, and its numbers must not pass for dates.
    if (isDateField(field)) continue;
    const isNested = typeof value === "object" && value !== null;
    if (isNested) visit(field, undefined, value);
    else visit(field, typeof value === "bigint" ? Number(value) : value);
    if (typeof value === "bigint") visit(...toIntegerTerm(field, value));
    const date = typeof value === "string" ? parseDate(value) : undefined;
    if (date !== undefined) visit(toDateField(field), date);
    if (isNested) visitFields(value, visit, field);
  }
}
