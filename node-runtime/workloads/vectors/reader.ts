/** Gets, lists and counts documents, and describes collections. */
import type { JsonParts } from "../../http/send-json.ts";
import type { Collections } from "./collections.ts";
import type { VectorContext } from "./context.ts";
import type { CurrentDocument } from "./document-store.ts";
import { decodeDocument, documentKey } from "./layout.ts";
import type { CollectionStats, ListQuery } from "./local-index/protocol.ts";
import { type CollectionDescription, describeCollection, type Monitor } from "./monitor.ts";
import { collectionNotFound, indexUnavailable } from "./problems.ts";
import { allowsStale, type ConsistencyLevel } from "./read-barrier.ts";
import { allowsName, hasFilter, mayRead, restrictFilter, type Scope } from "./scope.ts";
import { listStoredIds } from "./stored-ids.ts";
import type { Collection, DocumentView, Filter } from "./types.ts";

interface ReaderDeps extends VectorContext {
  readonly collections: Collections;
  readonly monitor: Monitor;
}

type ReadOptions = Pick<ListQuery, "deadline" | "allowsStale" | "hidesIds">;

type Level = ConsistencyLevel | undefined;

/** For a key with a filter, `documents` counts only its own, and the other totals are null. */
type ScopedDescription = Omit<CollectionDescription, "vectors" | "size_bytes"> &
  Record<"vectors" | "size_bytes", number | null>;

export class Reader {
  readonly #deps: ReaderDeps;

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
  }

  /** Returns undefined if the document does not exist or is outside the scope. */
  async get(scope: Scope, name: string, id: string, level: Level): Promise<CurrentDocument | undefined> {
    const { store, collections, settings } = this.#deps;
    const consistency = allowsStale(level, settings()) ? "stale" : "linearizable";
    let collection = await collections.resolve(scope, name, consistency);
    while (collection !== undefined) {
      const { uid } = collection;
      const entry = await store.get(documentKey(uid, id), { consistency });
      if (entry !== null) {
        const document = decodeDocument(entry.value);
        return mayRead(scope, document.fields) ? document : undefined;
      }
      // An alias may have been switched, and its previous collection deleted, during the read.
      if (collection.name !== name) collection = await collections.resolve(scope, name, consistency);
      if (collection?.uid === uid) break;
    }
    return undefined;
  }

  /** @returns a JSON array, and the last ID in it if there are more documents */
  async list(
    scope: Scope,
    name: string,
    { filter, after, limit }: Pick<ListQuery, "filter" | "after" | "limit">,
    view: DocumentView,
    level: Level,
  ): Promise<{ documents: JsonParts; last: string | null }> {
    const { barrier, collections, engine } = this.#deps;
    const query = { filter: restrictFilter(scope, filter), after, limit, ...this.#getOptions(scope, level) };
    await barrier.pass(level);
    return collections.useIndexed(scope, name, async (indexed) =>
      indexed === undefined
        ? { documents: ["[]"], last: null }
        : engine.list({ ...query, uid: indexed.collection.uid }, view),
    );
  }

  /** Returns the IDs of the documents that {@link list} would return. */
  async listIds(
    scope: Scope,
    name: string,
    { filter, after, limit }: Pick<ListQuery, "filter" | "after" | "limit">,
    level: Level,
  ): Promise<string[]> {
    const { barrier, collections, engine, store } = this.#deps;
    const query = { filter: restrictFilter(scope, filter), after, limit, ...this.#getOptions(scope, level) };
    await barrier.pass(level);
    return collections.useIndexed(scope, name, async (indexed) => {
      if (indexed === undefined) return [];
      const { uid } = indexed.collection;
      if (query.filter !== null) return (await engine.listRevisions({ ...query, uid })).map(({ id }) => id);
      return (await listStoredIds(store, { ...query, uid })).ids;
    });
  }

  async count(scope: Scope, name: string, filter: Filter | null, level: Level): Promise<number> {
    const { barrier, collections, engine } = this.#deps;
    const query = { filter: restrictFilter(scope, filter), ...this.#getOptions(scope, level) };
    await barrier.pass(level);
    return collections.useIndexed(scope, name, async (indexed) =>
      indexed === undefined ? 0 : engine.count({ ...query, uid: indexed.collection.uid }),
    );
  }

  /** Follows an alias. Unlike {@link getCollection}, it counts nothing, so it is cheap. */
  async findCollection(scope: Scope, name: string, level: Level): Promise<Collection | undefined> {
    await this.#deps.barrier.pass(level);
    return this.#deps.collections.findIndexed(scope, name)?.collection;
  }

  /** @throws ApiProblem unless the node can serve reads. It reveals no cause, because the caller may be unauthenticated */
  async requireReady(): Promise<void> {
    const { barrier, engine } = this.#deps;
    try {
      await barrier.pass(undefined);
      if (engine.isOpen) return;
    } catch {
      // The health routes have the cause.
    }
    throw indexUnavailable("the node cannot serve reads; see /api/v1/ready");
  }

  async listNames(scope: Scope, level: Level): Promise<string[]> {
    await this.#deps.barrier.pass(level);
    return [...this.#deps.engine.collections.keys()].filter((name) => allowsName(scope, name)).sort();
  }

  async listCollections(scope: Scope, level: Level): Promise<ScopedDescription[]> {
    const options = this.#getOptions(scope, level);
    await this.#deps.barrier.pass(level);
    const descriptions: ScopedDescription[] = [];
    for (const stats of await this.#deps.monitor.refresh(true)) {
      if (allowsName(scope, stats.collection.name)) descriptions.push(await this.#describe(scope, stats, options));
    }
    return descriptions;
  }

  async getCollection(scope: Scope, name: string, level: Level): Promise<ScopedDescription> {
    const { barrier, collections, monitor } = this.#deps;
    const options = this.#getOptions(scope, level);
    await barrier.pass(level);
    const all = await monitor.refresh(true);
    const uid = collections.findIndexed(scope, name)?.collection.uid;
    const stats = all.find(({ collection }) => collection.uid === uid);
    if (stats === undefined) throw collectionNotFound(name);
    return this.#describe(scope, stats, options);
  }

  async #describe(scope: Scope, stats: CollectionStats, options: ReadOptions): Promise<ScopedDescription> {
    if (!hasFilter(scope)) return describeCollection(stats);
    const documents = await this.#deps.engine.count({
      uid: stats.collection.uid,
      filter: restrictFilter(scope, null),
      ...options,
    });
    return { ...describeCollection(stats), documents, vectors: null, size_bytes: null };
  }

  #getOptions(scope: Scope, level: Level): ReadOptions {
    const settings = this.#deps.settings();
    return {
      deadline: Date.now() + settings.requestTimeout,
      allowsStale: allowsStale(level, settings),
      hidesIds: hasFilter(scope),
    };
  }
}
