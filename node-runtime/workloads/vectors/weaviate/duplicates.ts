/**
 * HNSW links a vector to its nearest neighbors, so many equal vectors link only to each other, and trap the searches and inserts
 * that reach them. Therefore vectors are hashed to buckets that only nearly equal ones share. Beyond the first few of a bucket,
 * the graph gets a displaced vector, and a flat index gets the true one. A search that reaches such a group also reads that
 * index. The hash is part of format version 3.
 */
import { createHash, hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { GraphShape } from "../local-index/protocol.ts";
import type { Collection, Distance } from "../types.ts";
import { type ClassSettings, spreadsDuplicates } from "./classes.ts";
import { containsAny } from "./filters.ts";
import type { SearchRequest, SearchResult } from "./generated/messages.ts";
import { type Position, readProperty, readVersion, toUuid, type Version } from "./objects.ts";

/** The vectors of a bucket that stay in their place. */
const bucketCapacity = 4;

/** Takes the place of the bucket in a displaced object. */
export const displacedBucket = "displaced";

const projections = 16;

const directions = new LRUCache<number, Int8Array>({ max: 8 });

/** Returns the size of a bucket as a share of a vector's length. Angles and single bits resolve less than Euclidean distances. */
function getRadius(distance: Distance, { binary }: GraphShape): number {
  return distance === "l2" && !binary ? 0.001 : 0.05;
}

/** With binary quantization, a displacement must also change a few bits. */
function getDisplacement(radius: number, dimension: number, { binary }: GraphShape): number {
  return binary ? Math.min(0.5, Math.max(radius, 12 / dimension)) : radius;
}

/** Returns reproducible noise. */
function generateNoise(seed: string, length: number): Int8Array {
  const bytes = createHash("shake256", { outputLength: length }).update(seed).digest();
  return new Int8Array(bytes.buffer, bytes.byteOffset, length);
}

/** The standard deviation of that noise. */
const noiseScale = 74;

/** A zero vector gets a small length, so that it can be displaced too. */
function measureLength(vector: Float32Array | Int8Array): number {
  let sum = 0;
  for (const value of vector) sum += value * value;
  return Math.max(Math.sqrt(sum), 1e-6);
}

/** Rounds random projections of the vector, as in locality-sensitive hashing. */
export function toBucket(vector: Float32Array, distance: Distance, radius: number): string {
  const dimension = vector.length;
  const matrix = directions.get(dimension) ?? generateNoise("directions", projections * dimension);
  directions.set(dimension, matrix);
  const length = measureLength(vector);
  const cell = distance === "cosine" ? [] : [Math.round(Math.log(length) / radius)];
  for (let row = 0; row < matrix.length; row += dimension) {
    let sum = 0;
    for (let at = 0; at < dimension; at += 1) sum += (vector[at] as number) * (matrix[row + at] as number);
    cell.push(Math.round(sum / (noiseScale * length * 2 * radius)));
  }
  return hash("sha256", cell.join(), "hex").slice(0, 16);
}

/** @param seed identifies the object, so that a repeated write is the same */
export function displace(vector: Float32Array, radius: number, seed: string): Float32Array {
  const noise = generateNoise(seed, vector.length);
  const scale = (radius * measureLength(vector)) / measureLength(noise);
  return vector.map((value, at) => {
    const moved = value + scale * (noise[at] as number);
    return Number.isFinite(Math.fround(moved)) ? moved : value;
  });
}

/**
 * Displaces the vectors whose buckets are full.
 * @param search reads the class
 */
export async function placeVectors(
  { distance, dimension }: Collection,
  target: ClassSettings,
  documents: readonly { version: Version; document: { vector: Float32Array | null } }[],
  search: (request: SearchRequest) => Promise<SearchResult[]>,
): Promise<(Position | undefined)[]> {
  if (target.shape === null || !spreadsDuplicates(target)) return [];
  const radius = getRadius(distance, target.shape);
  const displacement = getDisplacement(radius, dimension, target.shape);
  const buckets = documents.map(({ document: { vector } }) => vector && toBucket(vector, distance, radius));
  const distinct = [...new Set(buckets.filter((bucket) => bucket !== null))];
  if (distinct.length === 0) return [];
  const stored = await search({
    filters: containsAny("bucket", distinct),
    limit: 4 * bucketCapacity * distinct.length,
    properties: { non_ref_properties: ["bucket", "key"] },
  });
  // By ID, so that a document keeps its place if it is written again.
  const occupants = new Map(distinct.map((bucket) => [bucket, new Set<string>()]));
  for (const result of stored) occupants.get(readProperty(result, "bucket"))?.add(readVersion(result).id);
  return documents.map(({ version, document: { vector } }, at) => {
    const bucket = buckets[at] ?? "";
    const ids = occupants.get(bucket);
    if (vector === null || ids === undefined) return undefined;
    if (ids.size < bucketCapacity) ids.add(version.id);
    if (ids.has(version.id)) return { bucket };
    return { bucket: displacedBucket, displaced: displace(vector, displacement, toUuid(version)) };
  });
}
