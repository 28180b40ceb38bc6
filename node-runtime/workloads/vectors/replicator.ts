/** Copies the store's collections and documents into an open search index, and keeps the copy current. */
import { createProgressCounter } from "../../common/progress.ts";
import { getPrefixEnd } from "../../store/keys.ts";
import { pagesWithPrefix } from "../../store/pages.ts";
import type { Store, WatchEvent } from "../../store/store.ts";
import type { WorkerClient } from "../../common/worker-rpc.ts";
import type { IndexedCollection } from "./engine.ts";
import {
  aliasesKey,
  collectionsPrefix,
  decodeAliases,
  decodeCollection,
  documentKey,
  documentsPrefix,
  droppedPrefix,
  parseDocumentKey,
} from "./layout.ts";
import type { LocalIndex } from "./local-index/local-index.ts";
import type { DocumentChange, IndexTotals } from "./local-index/protocol.ts";
import type { Collection } from "./types.ts";

export interface ReconcileResult {
  checked: number;
  repaired: number;
}

/** The index holds its mutex while it applies this many changes. */
const changesPerCall = 200;

/** Versions are unique in the process, so cached results never match a different state. */
let lastVersion = 0;

export class Replicator {
  /** By name. */
  readonly collections = new Map<string, IndexedCollection>();
  aliases: ReadonlyMap<string, string> = new Map();
  totals: IndexTotals = { documents: 0, memoryBytes: 0, storedBytes: 0 };
  readonly index: WorkerClient<LocalIndex>;
  readonly #store: Pick<Store, "range">;
  readonly #onDropped: () => void;
  /** Of the collections in the index. Its own copy of a definition may be from before a rename or the end of an import. */
  readonly #uids = new Set<string>();

  /** @param onDropped called when a deleted collection needs cleanup */
  constructor(store: Pick<Store, "range">, index: WorkerClient<LocalIndex>, onDropped: () => void) {
    this.#store = store;
    this.index = index;
    this.#onDropped = onDropped;
  }

  async open(): Promise<void> {
    for (const { uid } of await this.index.call("open")) this.#uids.add(uid);
  }

  /**
   * Compares every document with the store. Revisions alone cannot show what is missing, because a restore or a recovery
   * can reuse them.
   * @returns the revision after which {@link apply} must continue
   */
  async reconcile(trust: "digest" | "nothing", signal: AbortSignal): Promise<ReconcileResult & { revision: number }> {
    // One range has the aliases and the collections at the same revision.
    const { entries, revision } = await this.#store.range({
      start: aliasesKey,
      end: getPrefixEnd(collectionsPrefix) ?? "",
    });
    const stored = entries.filter(({ key }) => key.startsWith(collectionsPrefix)).map(decodeCollection);
    await this.#keepOnly(stored);
    const result = { checked: 0, repaired: 0, revision };
    const onPage = createProgressCounter("documents indexed");
    for (const collection of stored) {
      const { checked, repaired } = await this.#copy(collection, trust, signal, onPage);
      result.checked += checked;
      result.repaired += repaired;
    }
    this.aliases = decodeAliases(entries.find(({ key }) => key === aliasesKey)?.value);
    return result;
  }

  async apply(events: readonly WatchEvent[], signal: AbortSignal): Promise<void> {
    const pending = new Map<string, DocumentChange[]>();
    // A rename changes several keys at once.
    const changed = new Map<string, Collection | undefined>();
    for (const event of events) {
      const { key, modRevision: revision } = event.type === "put" ? event.entry : event;
      if (changed.size > 0 && !key.startsWith(collectionsPrefix))
        await this.#applyDefinitions(changed, pending, signal);
      if (key.startsWith(documentsPrefix)) {
        const { uid, id } = parseDocumentKey(key);
        const changes = pending.get(uid) ?? [];
        changes.push({ id, value: event.type === "put" ? event.entry.value : null, revision });
        pending.set(uid, changes);
      } else if (key.startsWith(collectionsPrefix)) {
        changed.set(
          key.slice(collectionsPrefix.length),
          event.type === "put" ? decodeCollection(event.entry) : undefined,
        );
      } else if (key === aliasesKey) {
        // An alias must not lead to a collection that lacks earlier writes.
        await this.#flush(pending, signal);
        this.aliases = decodeAliases(event.type === "put" ? event.entry.value : undefined);
      } else if (key.startsWith(droppedPrefix) && event.type === "put") {
        this.#onDropped();
      }
    }
    if (changed.size > 0) await this.#applyDefinitions(changed, pending, signal);
    await this.#flush(pending, signal);
  }

  /** @param changed by name, and undefined if it is deleted; it is emptied */
  async #applyDefinitions(
    changed: Map<string, Collection | undefined>,
    pending: Map<string, DocumentChange[]>,
    signal: AbortSignal,
  ): Promise<void> {
    // A name must not lead to a collection that lacks earlier writes.
    await this.#flush(pending, signal);
    const kept = [...this.collections].flatMap(([name, { collection }]) => (changed.has(name) ? [] : collection));
    const stored = [...changed.values()].filter((collection) => collection !== undefined);
    changed.clear();
    await this.#keepOnly([...kept, ...stored]);
    // A standby that copies the primary's keys may receive the documents before their collection.
    for (const collection of stored)
      if (!this.#uids.has(collection.uid)) await this.#copy(collection, "digest", signal);
  }

  /** Switches all names at once, and then drops the other collections from the index. */
  async #keepOnly(stored: readonly Collection[]): Promise<void> {
    this.collections.clear();
    for (const collection of stored) if (this.#uids.has(collection.uid)) this.#register(collection);
    const wanted = new Set(stored.map(({ uid }) => uid));
    for (const uid of [...this.#uids].filter((each) => !wanted.has(each))) {
      await this.index.call("dropCollection", uid);
      this.#uids.delete(uid);
      this.totals = await this.index.call("totals");
    }
  }

  /** @param pending by UID; it is emptied */
  async #flush(pending: Map<string, DocumentChange[]>, signal: AbortSignal): Promise<void> {
    if (pending.size === 0) return;
    for (const indexed of this.collections.values()) {
      const { uid } = indexed.collection;
      const changes = pending.get(uid) ?? [];
      for (let at = 0; at < changes.length; at += changesPerCall) {
        signal.throwIfAborted();
        this.totals = await this.index.call("apply", uid, changes.slice(at, at + changesPerCall));
        indexed.version = lastVersion += 1;
      }
    }
    pending.clear();
  }

  async #copy(
    collection: Collection,
    trust: "digest" | "nothing",
    signal: AbortSignal,
    onPage?: (documents: number) => void,
  ): Promise<ReconcileResult> {
    if (!this.#uids.has(collection.uid)) {
      await this.index.call("addCollection", collection);
      this.#uids.add(collection.uid);
      this.#register(collection);
    }
    const prefix = documentKey(collection.uid);
    const result = { checked: 0, repaired: 0 };
    // The index compares one page while the store reads the next.
    let comparing = Promise.resolve(0);
    for await (const { start, end, entries } of pagesWithPrefix(this.#store, prefix)) {
      result.repaired += await comparing;
      signal.throwIfAborted();
      const documents = entries.map(({ key, value, modRevision }) => ({
        id: key.slice(prefix.length),
        value,
        revision: modRevision,
      }));
      const range = {
        start: start.slice(prefix.length),
        end: end.startsWith(prefix) ? end.slice(prefix.length) : null,
      };
      comparing = this.index.call("reconcile", collection.uid, { ...range, documents }, trust);
      comparing.catch(() => undefined);
      result.checked += documents.length;
      onPage?.(documents.length);
    }
    result.repaired += await comparing;
    // The new version invalidates the results that were cached meanwhile.
    this.#register(collection);
    this.totals = await this.index.call("totals");
    return result;
  }

  #register(collection: Collection): void {
    this.collections.set(collection.name, { collection, version: (lastVersion += 1) });
  }
}
