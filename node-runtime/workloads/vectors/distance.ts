/** Distances in usearch's units, so that results from a graph and from an exact scan can be merged. */
import type { Distance } from "./types.ts";

/** A document's key, and its distance from the query. */
export interface Neighbor {
  readonly key: number;
  readonly distance: number;
}

function dot(left: Float32Array, right: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < left.length; at += 1) sum += (left[at] as number) * (right[at] as number);
  return sum;
}

function sumSquaredDifferences(left: Float32Array, right: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < left.length; at += 1) {
    const difference = (left[at] as number) - (right[at] as number);
    sum += difference * difference;
  }
  return sum;
}

/** For cosine, scales a vector to length 1, which makes the dot product the cosine. */
export function prepareVector(vector: Float32Array, metric: Distance): Float32Array {
  if (metric !== "cosine") return vector;
  const length = measureLength(vector);
  const scaled = new Float32Array(vector.length);
  for (let at = 0; at < vector.length; at += 1) scaled[at] = (vector[at] as number) / length;
  return scaled;
}

/** @param query the result of {@link prepareVector} */
export function measureDistance(query: Float32Array, stored: Float32Array, metric: Distance): number {
  if (metric === "dot") return 1 - dot(query, stored);
  if (metric === "cosine") return 1 - dot(query, stored) / Math.sqrt(dot(stored, stored));
  return sumSquaredDifferences(query, stored);
}

export function measureLength(vector: Float32Array): number {
  return Math.sqrt(dot(vector, vector));
}

export function measureEuclidean(left: Float32Array, right: Float32Array): number {
  return Math.sqrt(sumSquaredDifferences(left, right));
}

/**
 * Returns the least distance from the query that a vector within `radius` of `center` can have.
 * @param center like the query, the result of {@link prepareVector}
 */
export function boundDistance(query: Float32Array, center: Float32Array, radius: number, metric: Distance): number {
  if (metric === "dot") return 1 - dot(query, center) - radius * measureLength(query);
  const squared = Math.max(0, measureEuclidean(query, center) - radius) ** 2;
  // The margin covers the rounding of unit vectors to float32.
  return metric === "cosine" ? squared / 2 - 1e-6 : squared;
}

/** Converts to the API's units. A higher score and a lower distance are better. */
export function toScores(internal: number, metric: Distance): { score: number; distance: number } {
  if (metric === "dot") return { score: 1 - internal, distance: internal - 1 };
  // Rounding can take the distance of a vector from itself below zero.
  const clamped = Math.max(0, internal);
  if (metric === "cosine") return { score: Math.max(-1, 1 - clamped), distance: Math.min(2, clamped) };
  const distance = Math.sqrt(clamped);
  return { score: 1 / (1 + distance), distance };
}

export function byDistance(left: Neighbor, right: Neighbor): number {
  return left.distance - right.distance || left.key - right.key;
}
