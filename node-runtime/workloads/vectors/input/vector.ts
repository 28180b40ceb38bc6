/** Validates vectors. One NaN or infinite distance would disorder the results of every search. */
import type { Collection } from "../types.ts";
import { describeValue, type FieldFault } from "./fields.ts";

export const maxDimension = 65_535;

/** Squared distances between vectors up to this length stay finite in float32. */
const maxNorm = 1e18;

/** The square of a shorter length is below the normal range of float32. */
const minNorm = 1e-18;

/** The field of a fault is relative to the vector, for example `[3]`. */
export function parseVector(value: unknown): Float32Array | FieldFault {
  if (!Array.isArray(value)) return { field: "", message: `must be an array of numbers, got ${describeValue(value)}` };
  if (value.length === 0 || value.length > maxDimension) {
    return { field: "", message: `must have 1 to ${maxDimension} dimensions, got ${value.length}` };
  }
  const vector = new Float32Array(value.length);
  for (let at = 0; at < value.length; at += 1) {
    const item: unknown = value[at];
    if (typeof item !== "number") return { field: `[${at}]`, message: `must be a number, got ${describeValue(item)}` };
    vector[at] = item;
    if (!Number.isFinite(vector[at])) return { field: `[${at}]`, message: `must be finite as a float32, got ${item}` };
  }
  return vector;
}

/** Words the error for a vector with the wrong number of dimensions. */
export type DescribeMismatch = (actual: number, collection: Collection) => string;

const describeNativeMismatch: DescribeMismatch = (actual, { name, dimension }) =>
  `has ${actual} dimensions, but collection ${name} has ${dimension}`;

/** Returns why a vector does not suit the collection, or undefined if it does. */
export function checkVector(
  vector: Float32Array,
  collection: Collection,
  describeMismatch = describeNativeMismatch,
): string | undefined {
  const { dimension, distance } = collection;
  if (vector.length !== dimension) return describeMismatch(vector.length, collection);
  let squares = 0;
  for (let at = 0; at < vector.length; at += 1) squares += (vector[at] as number) * (vector[at] as number);
  const norm = Math.sqrt(squares);
  if (norm > maxNorm) return `has a norm above ${maxNorm.toExponential()}, so its distances would overflow`;
  if (distance === "cosine" && norm < minNorm) return "is zero or nearly zero, so its cosine distance is undefined";
  return undefined;
}
