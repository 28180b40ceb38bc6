/** One HNSW graph of usearch. Each of the collection's vectors up to its watermark is an entry or a duplicate of one. */
import { availableParallelism } from "node:os";
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { type BatchMatches, Index, type Matches, MetricKind, ScalarKind } from "usearch";
import type { Collection, Distance } from "../types.ts";
import { measureEuclidean, measureLength, type Neighbor, prepareVector } from "../distance.ts";
import { Duplicates, type SavedDuplicates } from "./duplicates.ts";
import { type GraphShape, queriesPerThread } from "./protocol.ts";

/** `add` reserves this many search contexts whenever the graph grows. It inserts a single vector on the calling thread. */
const maxThreads = availableParallelism();

/** A vector is a duplicate of an entry within this fraction of its length, which is a cosine of 0.995. */
const wideTolerance = 0.1;

/** Within these fractions, float32 rounds many of the graph's distances to the same value. */
const narrowTolerances = { cosine: 2e-3, dot: 2e-3, l2: 1e-5 };

/** bfloat16 rounds each of two vectors by up to 2 ** -8 of its length. This is twice their sum. */
const bfloat16Tolerance = 2 ** -6;

/** With fewer dimensions, distinct vectors are often within the wide tolerance, and do not trap a search. */
const minWideDimension = 16;

/** A search near a group scans it. A larger group suggests that all vectors are that close, so the tolerance narrows. */
const maxNearDuplicates = 25_000;

/** If the search for a vector's duplicate misses it, the vector becomes an entry too, and the next search is easier. */
const probeWidths = { usual: 8, outscored: 256 };

/** That search costs a quarter of an insert. Until it finds a duplicate, a sample is enough, because a few do no harm. */
const probedShare = 0.25;

/** usearch starts its threads for each call, and the call lasts as long as the slowest. */
const insertsPerThread = { min: 8, max: 32 };

/** Searches wait for a call, so it gets more than the minimum only within this sum of dimension × `efConstruction`. */
const workPerThread = 2 ** 19;

/** In a smaller graph, searches are cheap and parallel inserts often meet. */
const smallGraph = 1_000;

interface Insert {
  readonly key: number;
  readonly vector: Float32Array;
}

export interface SavedGraph {
  readonly slots: number;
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
  readonly #narrowTolerance: number;
  #tolerance: number;
  #hasDuplicates = false;
  readonly #index: Index;
  /** usearch reuses the memory of removed vectors, but never frees it. */
  #slots = 0;
  #pending: PendingSearch[] = [];

  constructor(collection: Collection, shape: GraphShape) {
    this.#collection = collection;
    this.shape = shape;
    const isWide = shape.binary || collection.dimension >= minWideDimension;
    this.#narrowTolerance = shape.bfloat16 ? bfloat16Tolerance : narrowTolerances[collection.distance];
    this.#tolerance = isWide ? wideTolerance : this.#narrowTolerance;
    this.#index = new Index({
      dimensions: collection.dimension,
      ...selectKinds(shape, collection.distance),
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

  /** If true, the distances of its results are only good for ordering them roughly. */
  get isQuantized(): boolean {
    return this.shape.binary || this.shape.bfloat16 === true;
  }

  /** The number of entries and their duplicates. */
  get size(): number {
    return this.entries + this.duplicates.size;
  }

  get bytesPerVector(): number {
    return estimateVectorMemory(this.#collection.dimension, this.shape);
  }

  get memoryBytes(): number {
    return this.#slots * this.bytesPerVector;
  }

  /** Whether the next vector needs no additional memory. */
  get hasFreeSlot(): boolean {
    return this.entries < this.#slots;
  }

  /** Returns how many vectors to add in one call. Searches wait for it. */
  planBatch(threads: number): number {
    const affordable = Math.floor(workPerThread / (this.#collection.dimension * this.shape.efConstruction));
    const perThread = Math.max(insertsPerThread.min, Math.min(insertsPerThread.max, affordable));
    const size = Math.min(threads, maxThreads) * perThread;
    // The reuse of a slot relinks it, which is not safe in parallel, and growing must reserve all search contexts.
    const isSafe = !this.hasFreeSlot && this.entries + size < this.#index.capacity();
    return size > perThread && isSafe && this.entries >= smallGraph ? size : 1;
  }

  /** @param keys at most {@link planBatch} of those that follow the watermark or are unplaced */
  add(keys: readonly number[], readVector: VectorReader, threads = 1): void {
    let rest = keys.flatMap((key): Insert[] => {
      const stored = readVector(key);
      return stored === null ? [] : [{ key, vector: prepareVector(stored, this.#collection.distance) }];
    });
    const used = Math.min(threads, maxThreads, Math.ceil(rest.length / insertsPerThread.min));
    if (used > 1) rest = this.#addInParallel(rest, used);
    for (const { key, vector } of rest) {
      const isProbed =
        this.#hasDuplicates || keys.length > 1 || this.entries < smallGraph || Math.random() < probedShare;
      if (isProbed && this.#addDuplicate(key, vector, readVector)) this.#hasDuplicates = true;
      else this.#index.add(BigInt(key), vector, maxThreads);
    }
    for (const key of keys) this.duplicates.unplaced.delete(key);
    this.watermark = Math.max(this.watermark, ...keys);
    this.#slots = Math.max(this.#slots, this.entries);
  }

  /**
   * Parallel inserts can leave a vector unreachable (unum-cloud/USearch#735). So this inserts only vectors that will be
   * their own nearest neighbor, searches for each, and removes those that it does not find.
   * @returns the vectors that must be added one at a time
   */
  #addInParallel(inserts: readonly Insert[], threads: number): Insert[] {
    const isProbed = this.#hasDuplicates || this.#collection.distance === "dot";
    const neighbors = this.#searchBatch(isProbed ? inserts : [], probeWidths.usual, threads);
    const distinct = inserts.filter(({ vector }, at) => {
      const length = measureLength(vector);
      const isRival = (distance: number): boolean =>
        this.#mayBeDuplicate(distance, length) || this.#outscores(distance, length);
      if (neighbors[at]?.distances.some(isRival) === true) return false;
      return !inserts.slice(0, at).some((other) => isWithin(vector, other.vector, this.#tolerance * length));
    });
    if (distinct.length < threads) return [...inserts];
    const vectors = distinct.map(({ vector }) => vector);
    this.#index.add(
      distinct.map(({ key }) => BigInt(key)),
      vectors,
      threads,
    );
    this.#slots = this.entries;
    let lost = distinct;
    for (const width of [probeWidths.usual, this.shape.efConstruction]) {
      const found = this.#searchBatch(lost, width, threads);
      // The first result is the vector itself.
      this.#hasDuplicates ||= lost.some(({ vector }, at) =>
        this.#mayBeDuplicate(found[at]?.distances[1] ?? Infinity, measureLength(vector)),
      );
      lost = lost.filter(({ key }, at) => !(found[at] as Matches).keys.includes(BigInt(key)));
    }
    for (const { key } of lost) this.#index.remove(BigInt(key));
    return inserts.filter((insert) => lost.includes(insert) || !distinct.includes(insert));
  }

  /** @returns false if no entry is close enough */
  #addDuplicate(key: number, vector: Float32Array, readVector: VectorReader): boolean {
    if (this.entries === 0) return false;
    const { distance: metric } = this.#collection;
    const { binary } = this.shape;
    const length = measureLength(vector);
    let { keys, distances } = this.#index.search(vector, probeWidths.usual, 1);
    if (this.#outscores(distances.at(-1) ?? 1, length)) {
      ({ keys, distances } = this.#index.search(vector, probeWidths.outscored, 1));
    }
    for (const [at, distance] of distances.entries()) {
      const entry = Number(keys[at]);
      const center = this.#mayBeDuplicate(distance, length) ? readVector(entry) : null;
      if (center === null) continue;
      const offset = measureEuclidean(vector, prepareVector(center, metric));
      // A binary graph cannot distinguish vectors with the same signs, however far apart they are.
      if (!binary && offset > this.#tolerance * length) continue;
      const { near, radius } = this.duplicates.add(key, entry, offset);
      const narrow = this.#narrowTolerance;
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

  /** By the dot product, a longer vector can be nearer to a vector than it is itself. */
  #outscores(distance: number, length: number): boolean {
    return this.#collection.distance === "dot" && !this.shape.binary && 1 - distance > length ** 2 + 1e-6;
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
        const found = this.#searchBatch(searches, width, used);
        for (const [at, { result }] of searches.entries()) result.resolve(toNeighbors(found[at] as Matches, width));
      } catch (error) {
        for (const { result } of searches) result.reject(error);
      }
    }
  }

  #searchBatch(queries: readonly { vector: Float32Array }[], width: number, threads: number): Matches[] {
    if (queries.length === 0) return [];
    const vectors = queries.map(({ vector }) => vector);
    const found = this.#index.search(vectors, width, threads) as BatchMatches | Matches;
    return queries.map((_, at) => ("get" in found ? found.get(at) : found));
  }

  /** @returns the state that is not in the file */
  save(file: string): SavedGraph {
    this.#index.save(file);
    return {
      slots: this.#slots,
      tombstones: this.tombstones,
      tolerance: this.#tolerance,
      duplicates: this.duplicates.save(),
    };
  }

  load(file: string, { slots, tombstones, tolerance, duplicates }: SavedGraph): void {
    this.#index.load(file);
    this.#slots = slots;
    this.tombstones = tombstones;
    this.#tolerance = tolerance;
    this.duplicates.load(duplicates);
    this.#hasDuplicates = duplicates.groups.length + duplicates.unplaced.length > 0;
  }
}

function selectKinds(shape: GraphShape, distance: Distance): { metric: MetricKind; quantization: ScalarKind } {
  if (shape.binary) return { metric: MetricKind.Hamming, quantization: ScalarKind.B1 };
  // Rounding changes the length of a unit vector, which would outweigh the small angles between near ones in a dot product.
  const isEuclidean = distance === "l2" || (distance === "cosine" && shape.bfloat16 === true);
  return {
    metric: isEuclidean ? MetricKind.L2sq : MetricKind.IP,
    quantization: shape.bfloat16 ? ScalarKind.BF16 : ScalarKind.F32,
  };
}

/** Stops at the first dimensions for most pairs, which matters because a batch compares all of its pairs. */
function isWithin(left: Float32Array, right: Float32Array, radius: number): boolean {
  let remaining = radius ** 2;
  for (let at = 0; at < left.length && remaining >= 0; at += 1) {
    remaining -= ((left[at] as number) - (right[at] as number)) ** 2;
  }
  return remaining >= 0;
}

function toNeighbors({ keys, distances }: Matches, keep: number): Neighbor[] {
  const neighbors: Neighbor[] = [];
  for (let at = 0; at < Math.min(keep, keys.length); at += 1) {
    neighbors.push({ key: Number(keys[at]), distance: distances[at] as number });
  }
  return neighbors;
}
