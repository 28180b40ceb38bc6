/** Finds the nearest vectors of a collection, with or without a filter. */
import type { Pacer } from "../pacer.ts";
import { boundDistance, byDistance, measureDistance, type Neighbor, prepareVector } from "../distance.ts";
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

/** What a search of the graph has found, the nearest first. */
interface Entries {
  readonly all: Neighbor[];
  /** The first of them that match the filter. The duplicates of the others can match too. */
  readonly matching: Neighbor[];
}

/** A scan of this many vectors takes a few milliseconds. */
const smallScan = 2_000;

/** Hamming distances are coarse, so a binary graph supplies this many candidates per result. */
const oversampling = 10;

/** Extra neighbors, in case a concurrent write has deleted some, or bfloat16 has put them in the wrong order. */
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
    if (graph === undefined || this.#query.exact === true) return this.#scan(matcher.listVectorKeys(0));
    const { watermark, duplicates } = graph;
    const { dissolved } = duplicates;
    const hasBacklog = watermark < table.lastVectorKey;
    const unplaced = [...duplicates.unplaced];
    const wanted = this.#query.depth * (graph.shape.binary ? oversampling : 1);
    const entries = await (filter === null ? this.#searchAll(graph, wanted) : this.#searchMatching(graph, wanted));
    if (entries === undefined) return this.#scan(matcher.listVectorKeys(0));
    let found = graph.isQuantized ? await this.#scan([entries.matching.map(({ key }) => key)]) : entries.matching;
    if (duplicates.groups.size > 0) found = await this.#addDuplicates(graph, entries.all, found);
    if (unplaced.length > 0) found = this.#merge(found, await this.#scan([await matcher.select(unplaced, Number)]));
    if (duplicates.dissolved !== dissolved) throw new NeedsLock();
    return hasBacklog ? this.#merge(found, await this.#scan(matcher.listVectorKeys(watermark))) : found;
  }

  /** Returns undefined if the graph cannot reach enough entries. */
  async #searchAll(graph: Graph, wanted: number): Promise<Entries | undefined> {
    const width = Math.max(this.#query.ef, wanted);
    // A duplicate can be nearer than its entry.
    const keep = graph.duplicates.groups.size > 0 ? width : wanted + spare;
    const all = await graph.search(this.#vector, width, keep, this.#options.threads);
    return all.length >= Math.min(wanted, graph.entries) ? { all, matching: all.slice(0, wanted + spare) } : undefined;
  }

  /**
   * usearch has no filters in Node.js, so this widens the search until enough results match. Returns undefined if scanning
   * the matching vectors is cheaper.
   */
  async #searchMatching(graph: Graph, wanted: number): Promise<Entries | undefined> {
    const { matcher } = this.#options;
    const firstWidth = Math.max(this.#query.ef, 4 * wanted);
    for (let width = firstWidth; width <= Math.min(graph.size / 4, 20_000); width *= 4) {
      const { entries } = graph;
      // The far end of a result has a lower recall, so only the nearer half counts.
      const all = await graph.search(this.#vector, width, width / 2, this.#options.threads);
      const matching = await matcher.select(all, ({ key }) => key, wanted + spare);
      if (matching.length >= wanted || all.length === entries) return { all, matching };
      if (width === firstWidth && (await matcher.isSelective(smallScan))) break;
    }
    return undefined;
  }

  /** Scans the groups that can have a member among the nearest vectors. */
  async #addDuplicates(graph: Graph, entries: readonly Neighbor[], found: Neighbor[]): Promise<Neighbor[]> {
    const { table, collection } = this.#index;
    const { matcher, pacer } = this.#options;
    const { depth } = this.#query;
    let best = found;
    for (const group of entries.flatMap(({ key }) => graph.duplicates.groups.get(key) ?? [])) {
      if (pacer.isDue) await pacer.pause();
      const stored = table.readVector(group.entry);
      const center = stored && prepareVector(stored, collection.distance);
      const bound =
        center === null ? -Infinity : boundDistance(this.#vector, center, group.radius, collection.distance);
      if (bound > (best[depth - 1]?.distance ?? Infinity)) continue;
      const equal = await matcher.select([...group.equal], Number, depth + spare);
      const scanned = await this.#scan([equal]);
      // A running write has deleted some, so other members must take their place.
      if (scanned.length < equal.length) throw new NeedsLock();
      best = this.#merge(best, [...scanned, ...(await this.#scan([await matcher.select([...group.near], Number)]))]);
    }
    return best;
  }

  /** A vector that was added to the graph during the search can be in both lists. */
  #merge(left: readonly Neighbor[], right: readonly Neighbor[]): Neighbor[] {
    const known = new Set(right.map(({ key }) => key));
    return [...left.filter(({ key }) => !known.has(key)), ...right]
      .sort(byDistance)
      .slice(0, this.#query.depth + spare);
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
