/** What the parsers of Qdrant's requests share. Unknown fields are errors, because ignoring one could change a result. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { checkShape, decodeJsonText } from "../../../http/json-body.ts";
import { describeValue, type FieldFault, parseJsonBody } from "../input/fields.ts";
import { parseVector } from "../input/vector.ts";
import { invalidBody } from "../problems.ts";

const longInteger = /[\s:,[]\d{16}/;

/** For bodies that the main thread parses. A request with 10,000 IDs or 100 filters is well below this. */
const requestShape = { allocations: 50_000, values: 150_000 };

/**
 * Returns integers beyond 2^53 as bigints, because an ID has 64 bits.
 * @throws ApiProblem
 */
export function parseJson(body: Buffer, { allocations, values } = requestShape): unknown {
  checkShape(body, { allocations });
  const value = parseJsonBody(body);
  if (!longInteger.test(body.toString("latin1"))) return value;
  // A reviver is slow and recursive.
  checkShape(body, { depth: 100, values });
  return JSON.parse(decodeJsonText(body), (_name, item: unknown, { source = "" }: { source?: string } = {}) =>
    !Number.isSafeInteger(item) && /^\d{16,20}$/.test(source) ? BigInt(source) : item,
  );
}

export function describeUnsupported(feature: string): string {
  return `Grape does not support ${feature}`;
}

/** A field that may only be missing, null or empty. */
export function unsupported(feature: string): z.ZodOptional {
  const isEmpty = (value: unknown): boolean => typeof value === "object" && Object.keys(value ?? {}).length === 0;
  return z.custom(isEmpty, describeUnsupported(feature)).optional();
}

/** A field that tunes Qdrant's storage or index. The cluster spec does that here. */
export const ignored = z.unknown().optional();

export const shardKey = unsupported("shard keys");

/** The caller checks the items one at a time, so that the first error ends the work. */
export const list = z.custom<unknown[]>(Array.isArray, "must be an array");

export const object = z.custom<Record<string, unknown>>(isMap, "must be an object");

export function parseDenseVector(value: unknown): Float32Array | FieldFault {
  const feature = nameVectorType(value);
  return feature === undefined ? parseVector(value) : { field: "", message: describeUnsupported(feature) };
}

/** Returns undefined for anything but the other types of vectors that Qdrant has. */
export function nameVectorType(value: unknown): string | undefined {
  if (Array.isArray(value)) return Array.isArray(value[0]) ? "multivectors" : undefined;
  if (!isMap(value)) return undefined;
  if ("indices" in value) return "sparse vectors";
  return typeof value["model"] === "string" ? "inference objects; send the vector" : undefined;
}

/** @throws ApiProblem */
export function requireVectorName(field: string, given: string, collection: { vectorName?: string | undefined }): void {
  const { vectorName = "" } = collection;
  if (given === vectorName) return;
  const actual = vectorName === "" ? "has no name" : `is named ${vectorName}`;
  throw invalidBody(field, `Not existing vector name error: ${given.slice(0, 200)}; the collection's vector ${actual}`);
}

/** Unlike `describeValue`, it shows a string. */
export function quote(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value.slice(0, 64)) : describeValue(value);
}
