/** One HNSW graph of usearch. Each of the collection's vectors up to its watermark is an entry or a duplicate of one. */
import { availableParallelism } from "node:os";
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { type BatchMatches, Index, type Matches, MetricKind, ScalarKind } from "usearch";
import type { Collection } from "../types.ts";
import { measureEuclidean, measureLength, type Neighbor, prepareVector } from "../distance.ts";
import { Duplicates, type SavedDuplicates } from "./duplicates.ts";
import { type GraphShape, queriesPerThread } from "./protocol.ts";

/** `add` reserves this many search contexts whenever the graph grows. It inserts a single vector on the calling thread. */
const maxThreads = availableParallelism();

/** A vector is a duplicate of an entry within this fraction of its length, which is a cosine of 0.995. */
const wideTolerance = 0.1;

/** Within these fractions, float32 rounds many of the graph's distances to the same value. */
const narrowTolerances = { cosine: 2e-3, dot: 2e-3, l2: 1e-5 };

/** With fewer dimensions, distinct vectors are often within the wide tolerance, and do not trap a search. */
const minWideDimension = 16;

/** A search near a group scans it. A larger group suggests that all vectors are that close, so the tolerance narrows. */
const maxNearDuplicates = 25_000;

/** If this search misses the entry, the vector becomes another one, which makes the next search more likely to succeed. */
const duplicateSearchWidths = { usual: 8, outscored: 256 };

export interface SavedGraph {
  readonly tombstones: number;
  readonly tolerance: number;
  readonly duplicates: SavedDuplicates;
}

export type VectorReader = (key: number) => Float32Array | null;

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
  readonly duplicates = new Duplicates();
  readonly #collection: Collection;
  #tolerance: number;
  readonly #index: Index;
  /** usearch reuses the memory of removed vectors, but never frees it. */
  #slots = 0;
  #pending: PendingSearch[] = [];

  constructor(collection: Collection, shape: GraphShape) {
    this.#collection = collection;
    this.shape = shape;
    const isWide = shape.binary || collection.dimension >= minWideDimension;
    this.#tolerance = isWide ? wideTolerance : narrowTolerances[collection.distance];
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

  get entries(): number {
    return this.#index.size();
  }

  /** The number of entries and their duplicates. */
  get size(): number {
    return this.entries + this.duplicates.size;
  }

  get bytesPerVector(): number {
    return estimateVectorMemory(this.#collection.dimension, this.shape.m, this.shape.binary);
  }

  get memoryBytes(): number {
    return this.#slots * this.bytesPerVector;
  }

  /** Whether the next vector needs no additional memory. */
  get hasFreeSlot(): boolean {
    return this.entries < this.#slots;
  }

  /**
   * Adds one vector per call, because parallel inserts can leave vectors unreachable (unum-cloud/USearch#735).
   * @param key above the watermark, or that of an unplaced duplicate
   */
  add(key: number, readVector: VectorReader): void {
    const stored = readVector(key);
    if (stored !== null) {
      const vector = prepareVector(stored, this.#collection.distance);
      if (!this.#addDuplicate(key, vector, readVector)) this.#index.add(BigInt(key), vector, maxThreads);
    }
    this.duplicates.unplaced.delete(key);
    this.watermark = Math.max(this.watermark, key);
    this.#slots = Math.max(this.#slots, this.entries);
  }

  /** @returns false if no entry is close enough */
  #addDuplicate(key: number, vector: Float32Array, readVector: VectorReader): boolean {
    if (this.entries === 0) return false;
    const { distance: metric } = this.#collection;
    const { binary } = this.shape;
    const length = measureLength(vector);
    let { keys, distances } = this.#index.search(vector, duplicateSearchWidths.usual, 1);
    // By the dot product, longer vectors can be nearer to a vector than its duplicate.
    if (metric === "dot" && !binary && 1 - (distances.at(-1) ?? 1) > length ** 2) {
      ({ keys, distances } = this.#index.search(vector, duplicateSearchWidths.outscored, 1));
    }
    for (const [at, distance] of distances.entries()) {
      const entry = Number(keys[at]);
      const center = this.#mayBeDuplicate(distance, length) ? readVector(entry) : null;
      if (center === null) continue;
      const offset = measureEuclidean(vector, prepareVector(center, metric));
      // A binary graph cannot distinguish vectors with the same signs, however far apart they are.
      if (!binary && offset > this.#tolerance * length) continue;
      const { near, radius } = this.duplicates.add(key, entry, offset);
      const narrow = narrowTolerances[metric];
      if (!binary && near.size > maxNearDuplicates && this.#tolerance > narrow && radius > narrow * length) {
        this.#tolerance = narrow;
        this.duplicates.remove(key);
        this.duplicates.dissolve(entry);
        return false;
      }
      return true;
    }
    return false;
  }

  /** Decides by the graph's own distance, which avoids reading the vectors of most neighbors. */
  #mayBeDuplicate(distance: number, length: number): boolean {
    const { dimension, distance: metric } = this.#collection;
    // Two vectors at an angle differ in about angle / π of their signs.
    if (this.shape.binary) return distance <= (dimension * this.#tolerance) / Math.PI;
    if (metric === "dot") return Math.abs(1 - distance - length ** 2) <= this.#tolerance * length ** 2 + 1e-6;
    return distance <= (this.#tolerance * length) ** 2;
  }

  remove(key: number): void {
    if (key > this.watermark || this.duplicates.remove(key)) return;
    this.#index.remove(BigInt(key));
    this.tombstones += 1;
  }

  /** Returns up to `width` entries, the nearest first. Searches that start in the same tick share up to `threads` threads. */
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

  /** @returns the state that is not in the file */
  save(file: string): SavedGraph {
    this.#index.save(file);
    return { tombstones: this.tombstones, tolerance: this.#tolerance, duplicates: this.duplicates.save() };
  }

  load(file: string, { tombstones, tolerance, duplicates }: SavedGraph): void {
    this.#index.load(file);
    this.#slots = this.entries;
    this.tombstones = tombstones;
    this.#tolerance = tolerance;
    this.duplicates.load(duplicates);
  }
}

function toNeighbors({ keys, distances }: Matches, keep: number): Neighbor[] {
  const neighbors: Neighbor[] = [];
  for (let at = 0; at < Math.min(keep, keys.length); at += 1) {
    neighbors.push({ key: Number(keys[at]), distance: distances[at] as number });
  }
  return neighbors;
}
