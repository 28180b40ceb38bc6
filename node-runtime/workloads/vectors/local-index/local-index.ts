/** A node's search index over all collections. It runs in a worker thread, because every call to usearch or SQLite blocks. */
import { mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { JsonParts } from "../../../http/send-json.ts";
import { Loop } from "../../../common/loop.ts";
import { Mutex } from "../../../common/mutex.ts";
import type { IndexSettings } from "../settings.ts";
import { countListed } from "../count.ts";
import { Pacer } from "../pacer.ts";
import { vectorProblem } from "../problems.ts";
import type { Collection, DocumentView } from "../types.ts";
import { Matcher } from "./matching.ts";
import { CollectionIndex, type IndexContext } from "./collection-index.ts";
import { IndexDatabase, indexVersion } from "./database.ts";
import { DocumentTable } from "./document-table.ts";
import { NeedsLock } from "./nearest.ts";
import type * as Protocol from "./protocol.ts";
import { runList, runQuery } from "./query.ts";
import { Snapshots } from "./snapshots.ts";

const databaseFile = `index-v${indexVersion}.db`;

export class LocalIndex {
  readonly #directory: string;
  readonly #context: IndexContext;
  /** By UID. */
  readonly #collections = new Map<string, CollectionIndex>();
  /** Held by everything that writes. Most searches do not need it. */
  readonly #mutex = new Mutex();
  #settings: IndexSettings;
  #events: Protocol.IndexEvent[] = [];
  #maintenance: Loop | undefined;

  constructor(directory: string, settings: IndexSettings) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const file of readdirSync(directory)) {
      if (file.startsWith("index-v") && !file.startsWith(databaseFile)) rmSync(join(directory, file));
    }
    const database = new IndexDatabase(join(directory, databaseFile));
    this.#directory = directory;
    this.#settings = settings;
    this.#context = {
      database,
      snapshots: new Snapshots(database, directory),
      settings: () => this.#settings,
      freeMemory: () => this.#settings.memoryBudget - this.#sum(({ usedMemory }) => usedMemory),
      report: (event) => this.#events.push(event),
    };
    this.configure(settings);
  }

  /**
   * Loads the saved state.
   * @returns the collections that the index has
   */
  async open(): Promise<Collection[]> {
    const sql = "SELECT number, definition FROM collections WHERE definition IS NOT NULL";
    for (const [number, definition] of this.#context.database.all<[number, string]>(sql)) {
      const index = new CollectionIndex(this.#context, number, JSON.parse(definition) as Collection);
      this.#collections.set(index.collection.uid, index);
      await index.loadGraph();
    }
    await this.#context.snapshots.removeUnusedFiles();
    return [...this.#collections.values()].map(({ collection }) => collection);
  }

  /** Starts to build, rebuild and save graphs in the background. */
  startMaintenance(): void {
    this.#maintenance ??= new Loop({
      round: () => this.#maintain(),
      onError: (error) => {
        this.#context.report({ type: "warning", message: `index maintenance failed: ${(error as Error).message}` });
      },
      backoffMilliseconds: { initial: 1_000, max: 60_000 },
    });
    this.#maintenance.wake();
  }

  configure(settings: IndexSettings): void {
    this.#settings = settings;
    this.#context.database.exec(`PRAGMA cache_size = -${Math.ceil(settings.pageCacheBytes / 1024)}`);
    this.#maintenance?.wake();
  }

  addCollection(collection: Collection): Promise<void> {
    return this.#mutex.runExclusive(() => {
      const sql = "INSERT INTO collections (definition) VALUES (?)";
      const number = this.#context.database.run(sql, JSON.stringify(collection));
      this.#collections.set(collection.uid, new CollectionIndex(this.#context, number, collection));
      return Promise.resolve();
    });
  }

  dropCollection(uid: string): Promise<void> {
    return this.#mutex.runExclusive(async () => {
      const { database, snapshots } = this.#context;
      const { number } = this.#get(uid).table;
      await database.transaction(() => {
        database.run("UPDATE collections SET definition = NULL WHERE number = ?", number);
        snapshots.forget(number);
      });
      this.#collections.delete(uid);
      this.#maintenance?.wake();
    });
  }

  /** Applies changes from the store's watch. */
  apply(uid: string, changes: readonly Protocol.DocumentChange[]): Promise<Protocol.IndexTotals> {
    return this.#mutex.runExclusive(async () => {
      const index = this.#get(uid);
      const { addedVectors } = await index.apply(changes, "revision");
      await index.extendGraph(addedVectors);
      return this.totals();
    });
  }

  /**
   * Makes a range of IDs equal to the store's.
   * @returns the number of documents that differed
   */
  reconcile(uid: string, page: Protocol.DocumentPage, trust: "digest" | "nothing"): Promise<number> {
    return this.#mutex.runExclusive(async () => {
      const index = this.#get(uid);
      let { changed } = await index.apply(page.documents, trust);
      const stored = new Set(page.documents.map(({ id }) => id));
      for (;;) {
        const extra = index.table.listIds(page.start, page.end, stored.size + 1_000).filter((id) => !stored.has(id));
        if (extra.length === 0) return changed;
        const deletions = extra.map((id) => ({ id, value: null, revision: 0 }));
        changed += (await index.apply(deletions, trust)).changed;
      }
    });
  }

  rebuildGraphs(): void {
    for (const index of this.#collections.values()) if (index.graph !== undefined) index.requestRebuild();
    this.#maintenance?.wake();
  }

  /** @returns a JSON array */
  async search(query: Protocol.IndexQuery): Promise<JsonParts> {
    const threads = this.#settings.searchThreads;
    try {
      return await this.#read(query.uid, (index) => runQuery(index, query, { threads, locked: false }));
    } catch (error) {
      if (!(error instanceof NeedsLock)) throw error;
      return this.#mutex.runExclusive(() => runQuery(this.#get(query.uid), query, { threads, locked: true }));
    }
  }

  async list(query: Protocol.ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }> {
    return this.#read(query.uid, (index) => runList(index, query, view));
  }

  async listRevisions(query: Protocol.ListQuery): Promise<{ id: string; revision: number }[]> {
    using pacer = new Pacer(query.deadline);
    const rows = await this.#read(query.uid, ({ table }) => new Matcher(table, query.filter, pacer).list(query));
    return rows.map(([, id, revision]) => ({ id, revision }));
  }

  async count({ uid, filter, deadline }: Protocol.CountQuery): Promise<number> {
    if (filter === null) return this.#get(uid).table.counts.documents;
    return countListed((after, limit) => this.listRevisions({ uid, filter, after, limit, deadline }));
  }

  countExisting(uid: string, ids: readonly string[]): number {
    return this.#collections.get(uid)?.table.countExisting(ids) ?? 0;
  }

  totals(): Protocol.IndexTotals {
    return {
      documents: this.#sum(({ table }) => table.counts.documents),
      memoryBytes: this.#sum(({ neededMemory }) => neededMemory),
      storedBytes: this.#sum(({ table }) => table.counts.bytes),
    };
  }

  stats(): Protocol.IndexStats {
    const events = this.#events;
    this.#events = [];
    const sizes = readdirSync(this.#directory).map(
      (file) => statSync(join(this.#directory, file), { throwIfNoEntry: false })?.size ?? 0,
    );
    const collections = [...this.#collections.values()].map((index) => index.stats());
    return { collections, diskBytes: sizes.reduce((sum, size) => sum + size, 0), events };
  }

  async close(): Promise<void> {
    await this.#maintenance?.close();
    await this.#mutex.runExclusive(async () => {
      for (const index of this.#collections.values()) await index.saveGraph();
      this.#context.database.close();
    });
  }

  #get(uid: string): CollectionIndex {
    const index = this.#collections.get(uid);
    if (index === undefined)
      throw vectorProblem("collection-not-found", "the collection was deleted during the request");
    return index;
  }

  /** A read pauses, so its collection may be deleted and partly purged before it ends. */
  #read<Result>(uid: string, work: (index: CollectionIndex) => Promise<Result>): Promise<Result> {
    return work(this.#get(uid)).finally(() => this.#get(uid));
  }

  #sum(read: (index: CollectionIndex) => number): number {
    let sum = 0;
    for (const index of this.#collections.values()) sum += read(index);
    return sum;
  }

  /** @returns the delay until the next round */
  #maintain(): Promise<number> {
    const queuedAt = performance.now();
    return this.#mutex.runExclusive(async () => {
      // A round lasts as long as it has waited, so that slow scans cannot starve the graph that would replace them.
      const now = performance.now();
      const until = now + Math.min(Math.max(now - queuedAt, 50), 2_000);
      for (const index of this.#collections.values()) if (await index.maintain(until)) return 0;
      const { database, snapshots } = this.#context;
      const [dropped] = database.column<number>("SELECT number FROM collections WHERE definition IS NULL LIMIT 1");
      if (dropped !== undefined) {
        await database.transaction(() => new DocumentTable(database, dropped).purge());
        return 0;
      }
      await snapshots.removeUnusedFiles();
      return 2_000;
    });
  }
}
