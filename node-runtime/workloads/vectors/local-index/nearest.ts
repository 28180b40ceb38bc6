/** Finds the nearest vectors of a collection, with or without a filter. */
import { searchTimedOut } from "../problems.ts";
import type { Filter } from "../types.ts";
import type { CollectionIndex } from "./collection-index.ts";
import { byDistance, measureDistance, type Neighbor, prepareVector } from "../distance.ts";
import type { Graph } from "./graph.ts";
import type { IndexQuery } from "./protocol.ts";
import { TimeSlice } from "./time-slice.ts";

/** Ends an attempt that a concurrent write could make incomplete. The search is repeated while writes wait. */
export class NeedsLock extends Error {}

export interface SearchOptions {
  readonly threads: number;
  /** Whether the caller holds the index's mutex. */
  readonly locked: boolean;
}

/** A scan of this many vectors takes a few milliseconds. */
const smallScan = 2_000;

/** Hamming distances are coarse, so a binary graph supplies this many candidates per result. */
const oversampling = 10;

/** Extra neighbors, in case a concurrent write has deleted some. */
const spare = 8;

export class NearestSearch {
  readonly #index: CollectionIndex;
  readonly #query: IndexQuery;
  readonly #vector: Float32Array;
  readonly #options: SearchOptions;

  constructor(index: CollectionIndex, query: IndexQuery, vector: Float32Array, options: SearchOptions) {
    this.#index = index;
    this.#query = query;
    this.#vector = prepareVector(vector, index.collection.distance);
    this.#options = options;
  }

  /** Returns at least the `depth` nearest vectors if there are that many, the nearest first. */
  async run(): Promise<Neighbor[]> {
    const { graph, table } = this.#index;
    const { filter } = this.#query;
    if (graph === undefined) return this.#scan(table.listVectorKeys(0, filter));
    const { watermark } = graph;
    const hasBacklog = watermark < table.lastVectorKey;
    const wanted = this.#query.depth * (graph.shape.binary ? oversampling : 1);
    let found = await (filter === null ? this.#searchAll(graph, wanted) : this.#searchMatching(graph, wanted, filter));
    if (found === undefined) return this.#scan(table.listVectorKeys(0, filter));
    if (graph.shape.binary) found = await this.#scan(found.map(({ key }) => key));
    if (!hasBacklog) return found;
    const recent = await this.#scan(table.listVectorKeys(watermark, filter));
    return [...found.filter(({ key }) => key <= watermark), ...recent].sort(byDistance);
  }

  /** Returns undefined if the graph cannot reach enough vectors, which can happen among many duplicates. */
  async #searchAll(graph: Graph, wanted: number): Promise<Neighbor[] | undefined> {
    const width = Math.max(this.#query.ef, wanted);
    const found = await graph.search(this.#vector, width, wanted + spare, this.#options.threads);
    return found.length >= Math.min(wanted, graph.size) ? found : undefined;
  }

  /**
   * usearch has no filters in Node.js, so this widens the search until enough results match. Returns undefined if scanning
   * the matching vectors is cheaper.
   */
  async #searchMatching(graph: Graph, wanted: number, filter: Filter): Promise<Neighbor[] | undefined> {
    const { table } = this.#index;
    const firstWidth = Math.max(this.#query.ef, 4 * wanted);
    for (let width = firstWidth; width <= Math.min(graph.size / 4, 20_000); width *= 4) {
      // The far end of a result has a lower recall, so only the nearer half counts.
      const found = await graph.search(this.#vector, width, width / 2, this.#options.threads);
      const matching = table.probe(
        found.map(({ key }) => key),
        filter,
      );
      if (matching.size >= wanted) return found.filter(({ key }) => matching.has(key)).slice(0, wanted + spare);
      if (width === firstWidth && table.listVectorKeys(0, filter, smallScan + 1).length <= smallScan) break;
      this.#checkDeadline();
    }
    return undefined;
  }

  async #scan(keys: readonly number[]): Promise<Neighbor[]> {
    const { table, collection } = this.#index;
    const isLong = keys.length > smallScan;
    if (isLong && !this.#options.locked) throw new NeedsLock();
    const keep = this.#query.depth + spare;
    const slice = new TimeSlice();
    let best: Neighbor[] = [];
    for (const key of keys) {
      const stored = table.readVector(key);
      if (stored !== null) best.push({ key, distance: measureDistance(this.#vector, stored, collection.distance) });
      if (best.length > 2 * keep + 1_000) best = best.sort(byDistance).slice(0, keep);
      if (isLong && slice.isOver) {
        await slice.yield();
        this.#checkDeadline();
      }
    }
    return best.sort(byDistance).slice(0, keep);
  }

  #checkDeadline(): void {
    if (Date.now() > this.#query.deadline) throw searchTimedOut();
  }
}
