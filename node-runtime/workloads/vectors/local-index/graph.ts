/** One HNSW graph of usearch. It contains the collection's vectors with keys up to its watermark. */
import { availableParallelism } from "node:os";
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { type BatchMatches, Index, type Matches, MetricKind, ScalarKind } from "usearch";
import type { Collection } from "../types.ts";
import { type Neighbor, prepareVector } from "../distance.ts";
import { type GraphShape, queriesPerThread } from "./protocol.ts";

/** `add` reserves this many search contexts whenever the graph grows. It inserts a single vector on the calling thread. */
const maxThreads = availableParallelism();

interface PendingSearch {
  readonly vector: Float32Array;
  readonly width: number;
  readonly result: PromiseWithResolvers<Neighbor[]>;
}

export class Graph {
  readonly shape: GraphShape;
  watermark = 0;
  /** Vectors removed since the graph was built. */
  tombstones = 0;
  readonly #collection: Collection;
  readonly #index: Index;
  /** usearch reuses the memory of removed vectors, but never frees it. */
  #slots = 0;
  #pending: PendingSearch[] = [];

  constructor(collection: Collection, shape: GraphShape) {
    this.#collection = collection;
    this.shape = shape;
    this.#index = new Index({
      dimensions: collection.dimension,
      metric: shape.binary ? MetricKind.Hamming : collection.distance === "l2" ? MetricKind.L2sq : MetricKind.IP,
      quantization: shape.binary ? ScalarKind.B1 : ScalarKind.F32,
      connectivity: shape.m,
      expansion_add: shape.efConstruction,
      // The width of a search is the greater of this constant and the number of requested results.
      expansion_search: 1,
      multi: false,
    });
  }

  get size(): number {
    return this.#index.size();
  }

  get bytesPerVector(): number {
    return estimateVectorMemory(this.#collection.dimension, this.shape.m, this.shape.binary);
  }

  get memoryBytes(): number {
    return this.#slots * this.bytesPerVector;
  }

  /** Whether the next vector needs no additional memory. */
  get hasFreeSlot(): boolean {
    return this.size < this.#slots;
  }

  /** Adds one vector per call, because parallel inserts can leave vectors unreachable (unum-cloud/USearch#735). */
  add(key: number, vector: Float32Array): void {
    this.#index.add(BigInt(key), prepareVector(vector, this.#collection.distance), maxThreads);
    this.watermark = key;
    this.#slots = Math.max(this.#slots, this.size);
  }

  remove(key: number): void {
    if (key > this.watermark) return;
    this.#index.remove(BigInt(key));
    this.tombstones += 1;
  }

  /** Returns up to `width` neighbors, the nearest first. Searches that start in the same tick share up to `threads` threads. */
  search(vector: Float32Array, width: number, keep: number, threads: number): Neighbor[] | Promise<Neighbor[]> {
    if (threads === 1) return toNeighbors(this.#index.search(vector, width, 1), keep);
    const result = Promise.withResolvers<Neighbor[]>();
    if (this.#pending.push({ vector, width, result }) === 1) {
      queueMicrotask(() => {
        this.#searchPending(threads);
      });
    }
    return result.promise.then((neighbors) => neighbors.slice(0, keep));
  }

  #searchPending(threads: number): void {
    const groups = Map.groupBy(this.#pending, ({ width }) => width);
    this.#pending = [];
    for (const [width, searches] of groups) {
      const used = Math.min(threads, maxThreads, Math.ceil(searches.length / queriesPerThread));
      try {
        const vectors = searches.map(({ vector }) => vector);
        const found = this.#index.search(vectors, width, used) as BatchMatches | Matches;
        for (const [at, { result }] of searches.entries()) {
          result.resolve(toNeighbors("get" in found ? found.get(at) : found, width));
        }
      } catch (error) {
        for (const { result } of searches) result.reject(error);
      }
    }
  }

  save(file: string): void {
    this.#index.save(file);
  }

  load(file: string): void {
    this.#index.load(file);
    this.#slots = this.size;
  }
}

function toNeighbors({ keys, distances }: Matches, keep: number): Neighbor[] {
  const neighbors: Neighbor[] = [];
  for (let at = 0; at < Math.min(keep, keys.length); at += 1) {
    neighbors.push({ key: Number(keys[at]), distance: distances[at] as number });
  }
  return neighbors;
}
