/** Validates vectors. One NaN or infinite distance would disorder the results of every search. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { encodeSparse, type StoredDocument } from "../layout.ts";
import type { Collection, SparseVector } from "../types.ts";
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
    if (typeof item !== "number" && typeof item !== "bigint")
      return { field: `[${at}]`, message: `must be a number, got ${describeValue(item)}` };
    vector[at] = Number(item);
    if (!Number.isFinite(vector[at])) return { field: `[${at}]`, message: `must be finite as a float32, got ${item}` };
  }
  return vector;
}

export function parseSparseVector(value: unknown): SparseVector | FieldFault {
  const { indices, values, ...others } = isMap(value) ? value : {};
  if (!Array.isArray(indices) || !Array.isArray(values) || Object.keys(others).length > 0)
    return { field: "", message: "must be an object with the arrays indices and values" };
  if (indices.length !== values.length) return { field: "", message: "must have as many values as indices" };
  const weights = values.length === 0 ? new Float32Array() : parseVector(values);
  if ("message" in weights) return { ...weights, field: `.values${weights.field}` };
  const invalid = indices.findIndex((index) => typeof index !== "number" || index >>> 0 !== index);
  if (invalid !== -1) return { field: `.indices[${invalid}]`, message: "must be an unsigned 32-bit integer" };
  const unsorted = Uint32Array.from(indices as number[]);
  if (new Set(unsorted).size < unsorted.length) return { field: ".indices", message: "must be unique" };
  const order = [...unsorted.keys()].sort((left, right) => (unsorted[left] as number) - (unsorted[right] as number));
  return { indices: unsorted.sort(), values: Float32Array.from(order, (at) => weights[at] as number) };
}

/** Parses the sparse vectors of a document, by name. */
export function parseSparseVectors(named: readonly [string, unknown][]): Pick<StoredDocument, "sparse"> | FieldFault {
  const encoded: [string, string][] = [];
  for (const [name, value] of named) {
    const vector = parseSparseVector(value);
    if ("message" in vector) return { ...vector, field: `.${name.slice(0, 64)}${vector.field}` };
    encoded.push([name, encodeSparse(vector)]);
  }
  return encoded.length === 0 ? {} : { sparse: Object.fromEntries(encoded) };
}

/** Returns an error message unless the collection has a sparse vector with each name. */
export function checkSparseNames(names: readonly string[], collection: Collection): string | undefined {
  const unknown = names.find((name) => !Object.hasOwn(collection.sparseVectors ?? {}, name));
  if (unknown === undefined) return undefined;
  return `collection ${collection.name} has no sparse vector named ${JSON.stringify(unknown.slice(0, 200))}`;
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
