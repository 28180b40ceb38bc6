/** What the parsers of Qdrant's requests share. Unknown fields are errors, because ignoring one could change a result. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { checkShape } from "../../../http/json-body.ts";
import { describeValue, type FieldFault, parseExactBody } from "../input/fields.ts";
import { parseVector } from "../input/vector.ts";
import { invalidBody } from "../problems.ts";
import type { Collection } from "../types.ts";

/** 32 MiB of real vectors have fewer numbers. */
const maxValues = 4_000_000;

/** For bodies that the main thread parses. A request with 100,000 IDs is below this. */
const requestShape = { allocations: 250_000, values: 500_000 };

/**
 * Returns integers beyond 2^53 as bigints, because an ID has 64 bits.
 * @param shape `values` applies only to a body that has such an integer
 * @throws ApiProblem
 */
export function parseJson(body: Buffer, { allocations, values } = requestShape): unknown {
  checkShape(body, { allocations, values: maxValues });
  return parseExactBody(body, values);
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

/** Clients send the greatest 64-bit integer to get all points. */
export const limit = z.preprocess(
  (value) => (typeof value === "bigint" && value > 0n ? 2 ** 32 : value),
  z.int().min(1).nullish(),
);

export const shardKey = unsupported("shard keys");

/** The caller checks the items one at a time, so that the first error ends the work. */
export const list = z.custom<unknown[]>(Array.isArray, "must be an array");

export const object = z.custom<Record<string, unknown>>(isMap, "must be an object");

export function parseDenseVector(value: unknown): Float32Array | FieldFault {
  const feature = nameVectorType(value);
  return feature === undefined ? parseVector(value) : { field: "", message: describeUnsupported(feature) };
}

export function isSparseVector(value: unknown): boolean {
  return isMap(value) && Array.isArray(value["indices"]) && "values" in value;
}

/** Returns undefined for anything but the unsupported types of vectors that Qdrant has. */
export function nameVectorType(value: unknown): string | undefined {
  if (Array.isArray(value)) return Array.isArray(value[0]) ? "multivectors" : undefined;
  if (!isMap(value)) return undefined;
  return typeof value["model"] === "string" ? "inference objects; send the vector" : undefined;
}

/** @throws ApiProblem unless the collection has a vector of this type and name */
export function requireVectorName(
  field: string,
  given: string,
  collection: Collection,
  type: "dense" | "sparse" | "any",
): void {
  const dense = collection.dimension === 0 || type === "sparse" ? [] : [collection.vectorName ?? ""];
  const names = [...dense, ...(type === "dense" ? [] : Object.keys(collection.sparseVectors ?? {}))];
  if (names.includes(given)) return;
  const known = `the collection's ${type === "any" ? "" : `${type} `}vectors are ${JSON.stringify(names)}`;
  throw invalidBody(field, `Not existing vector name error: ${given.slice(0, 200)}; ${known}`);
}

/** Unlike `describeValue`, it shows a string. */
export function quote(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value.slice(0, 64)) : describeValue(value);
}
