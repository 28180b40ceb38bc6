/** The index of one collection: its rows, and the life cycle of its graph. Callers that change it hold the index's mutex. */
import { isDeepStrictEqual } from "node:util";
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import type { IndexSettings } from "../settings.ts";
import type { Collection } from "../types.ts";
import { TimeSlice } from "../pacer.ts";
import type { IndexDatabase } from "./database.ts";
import { DocumentTable, type VectorChanges } from "./document-table.ts";
import { Graph } from "./graph.ts";
import type { CollectionStats, DocumentChange, IndexEvent } from "./protocol.ts";
import type { Snapshots } from "./snapshots.ts";

export interface IndexContext {
  readonly database: IndexDatabase;
  readonly snapshots: Snapshots;
  readonly settings: () => IndexSettings;
  /** The part of the memory budget that no graph uses. */
  readonly freeMemory: () => number;
  readonly report: (event: IndexEvent) => void;
}

/** Fewer vectors are scanned about as fast as a graph is searched, and fewer changes are replayed about as fast as saved. */
const minGraphVectors = 100;

/** A changed graph is saved after this much time without changes. */
const idleMilliseconds = 10_000;

export class CollectionIndex {
  readonly collection: Collection;
  readonly table: DocumentTable;
  /** The graph that searches use. They scan the vectors above its watermark. */
  graph: Graph | undefined;
  readonly #context: IndexContext;
  #replacement: Graph | undefined;
  #rebuildRequested = false;
  #unsavedChanges = 0;
  #changedAt = 0;

  constructor(context: IndexContext, number: number, collection: Collection) {
    this.#context = context;
    this.collection = collection;
    this.table = new DocumentTable(context.database, number);
  }

  /** The memory that the graphs use now. */
  get usedMemory(): number {
    return (this.graph?.memoryBytes ?? 0) + (this.#replacement?.memoryBytes ?? 0);
  }

  /** The memory that a complete graph with the current settings needs. */
  get neededMemory(): number {
    const { shape } = this.#context.settings();
    if (shape === null) return 0;
    return this.table.counts.vectors * estimateVectorMemory(this.collection.dimension, shape);
  }

  stats(): CollectionStats {
    const { documents, vectors, bytes } = this.table.counts;
    return {
      collection: this.collection,
      documents,
      vectors,
      storedBytes: bytes,
      memoryBytes: this.neededMemory,
      backlog: this.#wantsGraph() ? Math.max(0, vectors - (this.graph?.size ?? 0)) : 0,
      rebuilding: this.#replacement !== undefined,
    };
  }

  async loadGraph(): Promise<void> {
    const { snapshots, settings, freeMemory, report } = this.#context;
    try {
      if (settings().shape !== null)
        this.graph = await snapshots.load(this.table.number, this.collection, freeMemory());
    } catch (error) {
      const message = `cannot load the saved graph of collection ${this.collection.name}, so it is rebuilt`;
      report({ type: "warning", message: `${message}: ${(error as Error).message}` });
    }
    if (this.graph === undefined) snapshots.forget(this.table.number);
  }

  /** Changes the rows, and removes replaced vectors from the graphs. */
  async apply(
    changes: readonly DocumentChange[],
    trust: Parameters<DocumentTable["apply"]>[1],
  ): Promise<{ changed: number; addedVectors: number }> {
    const vectors: VectorChanges = { added: 0, removed: [] };
    const slice = new TimeSlice();
    let changed = 0;
    try {
      await this.#context.database.transaction(async () => {
        for (const change of changes) {
          if (this.table.apply(change, trust, vectors)) changed += 1;
          if (slice.isDue) await slice.pause();
        }
        if (changed > 0) this.table.saveCounts();
      });
    } catch (error) {
      this.table.reload();
      throw error;
    }
    for (const key of vectors.removed) {
      this.graph?.remove(key);
      this.#replacement?.remove(key);
      this.#noteChange();
    }
    return { changed, addedVectors: vectors.added };
  }

  /** Adds up to `count` vectors to the graph. Writers wait for this, so that ingestion cannot outrun the graph. */
  async extendGraph(count: number, until = Infinity): Promise<number> {
    const { shape } = this.#context.settings();
    if (shape === null || !this.#wantsGraph()) return 0;
    this.graph ??= new Graph(this.collection, shape);
    return this.#extend(this.graph, count, until);
  }

  requestRebuild(): void {
    this.#rebuildRequested = true;
  }

  /**
   * Does background work until about the time `until`.
   * @returns whether it did any
   */
  async maintain(until: number): Promise<boolean> {
    this.#planRebuild();
    if ((await this.extendGraph(Infinity, until)) > 0) return true;
    const replacement = this.#replacement;
    if (replacement !== undefined) {
      if ((await this.#extend(replacement, Infinity, until)) > 0) return true;
      // The replacement is complete, or memory has run out and only one graph can stay.
      this.#discardGraphs();
      this.graph = replacement;
      this.#unsavedChanges = replacement.size;
      this.#context.report({ type: "rebuilt", collection: this.collection.name });
      return true;
    }
    const isIdle = performance.now() - this.#changedAt >= idleMilliseconds;
    if (isIdle) await this.saveGraph();
    return false;
  }

  /** Saves the graph if at least `minChanges` changes would otherwise have to be replayed after a restart. */
  async saveGraph(minChanges = minGraphVectors): Promise<void> {
    if (this.graph === undefined || this.#unsavedChanges < minChanges) return;
    this.#unsavedChanges = 0;
    await this.#context.snapshots.save(this.table.number, this.graph).catch((error: unknown) => {
      const message = `cannot save the graph of collection ${this.collection.name}, so a restart will take longer`;
      this.#context.report({ type: "warning", message: `${message}: ${(error as Error).message}` });
    });
  }

  #wantsGraph(): boolean {
    const isLarge = this.graph !== undefined || this.table.counts.vectors >= minGraphVectors;
    return isLarge && this.#context.settings().shape !== null;
  }

  #planRebuild(): void {
    const { graph } = this;
    if (graph === undefined) return;
    const { shape, rebuildThreshold } = this.#context.settings();
    if (shape === null) {
      this.#discardGraphs();
      return;
    }
    if (isDeepStrictEqual(this.#replacement?.shape, shape)) return;
    this.#replacement = undefined;
    const isRequired = this.#rebuildRequested || !isDeepStrictEqual(graph.shape, shape);
    // A mostly empty graph is slow to search and wastes memory, however few vectors were removed.
    const isFragmented =
      graph.tombstones >= rebuildThreshold || graph.memoryBytes > 4 * graph.entries * graph.bytesPerVector;
    if (!isRequired && !isFragmented) return;
    this.#rebuildRequested = false;
    if (this.neededMemory <= this.#context.freeMemory()) this.#replacement = new Graph(this.collection, shape);
    else if (isRequired) this.#discardGraphs();
  }

  #discardGraphs(): void {
    this.graph = this.#replacement = undefined;
    this.#context.snapshots.forget(this.table.number);
  }

  async #extend(graph: Graph, count: number, until: number): Promise<number> {
    const { unplaced } = graph.duplicates;
    if (graph.watermark >= this.table.lastVectorKey && unplaced.size === 0) return 0;
    const limit = Math.min(count, 2_000);
    const keys = this.table.listVectorKeys(graph.watermark, null, limit);
    for (const key of unplaced) {
      if (keys.length >= limit) break;
      keys.push(key);
    }
    const slice = new TimeSlice();
    const { constructionThreads } = this.#context.settings();
    // The part of the memory budget that this graph may use.
    const maxBytes = this.#context.freeMemory() + graph.memoryBytes;
    let added = 0;
    while (added < keys.length) {
      // Vectors that do not fit stay outside the graph, where searches still find them.
      const fitting = graph.hasFreeSlot ? 1 : Math.floor((maxBytes - graph.memoryBytes) / graph.bytesPerVector);
      if (fitting < 1) break;
      const batch = keys.slice(added, added + Math.min(fitting, graph.planBatch(constructionThreads)));
      graph.add(batch, (key) => this.table.readVector(key), constructionThreads);
      added += batch.length;
      if (graph === this.graph) this.#noteChange(batch.length);
      if (slice.isDue) await slice.pause();
      if (performance.now() >= until) break;
    }
    // During a long ingestion, saving in proportion to the size bounds both the replay time and the write amplification.
    await this.saveGraph(Math.max(10_000, (this.graph?.size ?? 0) / 4));
    return added;
  }

  #noteChange(count = 1): void {
    this.#unsavedChanges += count;
    this.#changedAt = performance.now();
  }
}
