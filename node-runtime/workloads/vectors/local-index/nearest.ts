/** Finds the nearest vectors of a collection, with or without a filter. */
import type { Pacer } from "../pacer.ts";
import { byDistance, measureDistance, type Neighbor, prepareVector } from "../distance.ts";
import type { Matcher } from "./matching.ts";
import type { CollectionIndex } from "./collection-index.ts";
import type { Graph } from "./graph.ts";
import type { IndexQuery } from "./protocol.ts";

/** Ends an attempt that a concurrent write could make incomplete. The search is repeated while writes wait. */
export class NeedsLock extends Error {}

export interface SearchOptions {
  readonly threads: number;
  /** Whether the caller holds the index's mutex. */
  readonly locked: boolean;
}

interface NearestOptions {
  readonly threads: number;
  readonly matcher: Matcher;
  readonly pacer: Pacer;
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
  readonly #options: NearestOptions;

  constructor(index: CollectionIndex, query: IndexQuery, vector: Float32Array, options: NearestOptions) {
    this.#index = index;
    this.#query = query;
    this.#vector = prepareVector(vector, index.collection.distance);
    this.#options = options;
  }

  /** Returns at least the `depth` nearest vectors if there are that many, the nearest first. */
  async run(): Promise<Neighbor[]> {
    const { graph, table } = this.#index;
    const { filter } = this.#query;
    const { matcher } = this.#options;
    if (graph === undefined) return this.#scan(matcher.listVectorKeys(0));
    const { watermark } = graph;
    const hasBacklog = watermark < table.lastVectorKey;
    const wanted = this.#query.depth * (graph.shape.binary ? oversampling : 1);
    let found = await (filter === null ? this.#searchAll(graph, wanted) : this.#searchMatching(graph, wanted));
    if (found === undefined) return this.#scan(matcher.listVectorKeys(0));
    if (graph.shape.binary) found = await this.#scan([found.map(({ key }) => key)]);
    if (!hasBacklog) return found;
    const recent = await this.#scan(matcher.listVectorKeys(watermark));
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
  async #searchMatching(graph: Graph, wanted: number): Promise<Neighbor[] | undefined> {
    const { matcher } = this.#options;
    const firstWidth = Math.max(this.#query.ef, 4 * wanted);
    for (let width = firstWidth; width <= Math.min(graph.size / 4, 20_000); width *= 4) {
      // The far end of a result has a lower recall, so only the nearer half counts.
      const found = await graph.search(this.#vector, width, width / 2, this.#options.threads);
      const matching = await matcher.select(found, ({ key }) => key, wanted + spare);
      if (matching.length >= wanted) return matching;
      if (width === firstWidth && (await matcher.isSelective(smallScan))) break;
    }
    return undefined;
  }

  async #scan(steps: AsyncIterable<readonly number[]> | Iterable<readonly number[]>): Promise<Neighbor[]> {
    const { table, collection } = this.#index;
    const { pacer } = this.#options;
    const keep = this.#query.depth + spare;
    let best: Neighbor[] = [];
    for await (const keys of steps) {
      for (const key of keys) {
        const stored = table.readVector(key);
        if (stored !== null) best.push({ key, distance: measureDistance(this.#vector, stored, collection.distance) });
        if (best.length > 2 * keep + 1_000) best = best.sort(byDistance).slice(0, keep);
        if (pacer.isDue) await pacer.pause();
      }
    }
    return best.sort(byDistance).slice(0, keep);
  }
}
