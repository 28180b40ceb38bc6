/**
 * Replaces documents in etcd with references, once Weaviate has them on disk. Weaviate acknowledges writes without fsync, so a
 * change first waits for `vectors.weaviate.offload_after`, and is then read back from every replica.
 *
 * A crash can leave a replica with an object that is missing from its indexes. Weaviate neither detects that, nor indexes the
 * same object again. So if an instance crashes or a replica moves while changes are queued, their documents are written again as new
 * revisions. The same happens to a document whose vector is not in the index, which a cancelled write can cause.
 */
import { formatReference, parseReference } from "../../../store/offloaded-store.ts";
import type { Collection } from "../types.ts";
import type { WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";
import { readEntries, replaceValues } from "./entries.ts";
import type { ObjectStore } from "./object-store.ts";
import type { Version } from "./objects.ts";
import { toExpected, toVersionedValue } from "./reconcile.ts";
import type { Topology } from "./topology.ts";

/** Changes of one collection that have been sent to Weaviate. */
export interface AppliedChanges {
  readonly uid: string;
  /** None of the changes is older. */
  readonly since: number;
  readonly written: readonly Version[];
  readonly obsolete: readonly Version[];
  readonly bytes: number;
}

interface Queued extends AppliedChanges {
  readonly sentAt: number;
  /** A revision. */
  readonly sentAfter: number;
}

/** As `sentAfter`, it has the documents written again at once. */
export const alwaysSuspect = -1;

export class Offloader {
  /** The size of the queued documents. */
  bytes = 0;
  readonly #deps: WeaviateDeps;
  readonly #objects: ObjectStore;
  readonly #listHolders: Topology["listHolders"];
  readonly #queue = new Set<Queued>();

  constructor(deps: WeaviateDeps, objects: ObjectStore, listHolders: Topology["listHolders"]) {
    this.#deps = deps;
    this.#objects = objects;
    this.#listHolders = listHolders;
  }

  /** The revision of the oldest queued change. Infinity if there is none. */
  get oldest(): number {
    let oldest = Infinity;
    for (const { since } of this.#queue) oldest = Math.min(oldest, since);
    return oldest;
  }

  add(changes: AppliedChanges, sentAfter = changes.since): void {
    this.#queue.add({ ...changes, sentAfter, sentAt: performance.now() });
    this.bytes += changes.bytes;
  }

  /**
   * Processes the changes that are due.
   * @param onProgress called after each step
   */
  async run(signal: AbortSignal, onProgress: () => Promise<void>): Promise<void> {
    const { mirror, settings } = this.#deps;
    const dueBefore = performance.now() - settings().weaviate.offloadAfter;
    const due = [...this.#queue].filter((changes) => changes.sentAt <= dueBefore || this.#isSuspect(changes));
    for (const [uid, all] of Map.groupBy(due, (changes) => changes.uid)) {
      for (const group of toGroups(all)) {
        signal.throwIfAborted();
        const collection = mirror.collectionsByUid.get(uid);
        // A member that stays down must not stop the writes. It reports these documents as missing when it returns.
        const level = this.bytes > settings().weaviate.maxBacklogBytes / 2 ? "majority" : "all";
        const holders = collection === undefined ? [] : this.#listHolders(uid, level);
        if (holders === undefined) break;
        const sentAfter = mirror.seen.value;
        if (collection !== undefined) await this.#settle(collection, group, holders, signal);
        for (const changes of group) {
          this.#queue.delete(changes);
          this.bytes -= changes.bytes;
          // These deletions have not waited yet.
          if (this.#isSuspect(changes) && changes.obsolete.length > 0)
            this.add({ ...changes, written: [], bytes: 0 }, sentAfter);
        }
        await onProgress();
      }
    }
  }

  #isSuspect({ sentAfter }: Queued): boolean {
    return sentAfter < this.#deps.mirror.suspectBefore;
  }

  async #settle(
    collection: Collection,
    group: readonly Queued[],
    holders: readonly WeaviateClient[],
    signal: AbortSignal,
  ): Promise<void> {
    const { store, mirror } = this.#deps;
    const { uid } = collection;
    // Deletes again, because a write that timed out may have arrived after the deletion.
    await this.#objects.delete(
      collection,
      group.flatMap(({ obsolete }) => obsolete),
    );
    const written = new Map(
      group.flatMap((changes) => changes.written).map((each) => [`${each.revision} ${each.id}`, each]),
    );
    const documents = (await readEntries(store, uid, [...written.values()])).flatMap((entry) =>
      entry === undefined || parseReference(entry.value) !== undefined ? [] : [toVersionedValue(entry)],
    );
    const expected = documents.map(toExpected);
    const copies = await Promise.all(holders.map((client) => this.#objects.inspect(client, uid, expected)));
    const isSuspect = group.some((changes) => this.#isSuspect(changes));
    const stored = new Set(
      isSuspect
        ? []
        : documents.filter(({ id }, at) => !mirror.isRejected(uid, id) && copies.every((copy) => copy[at]?.isIndexed)),
    );
    const revision = await replaceValues(store, uid, documents, (document) =>
      stored.has(document) ? formatReference(document.revision, document.value) : document.value,
    );
    // Otherwise the writes of clients would queue behind the whole backlog.
    if (stored.size < documents.length) await mirror.awaitApplied(revision, signal);
  }
}

/** Combines small changes, so that single writes are offloaded in batches. */
function* toGroups(all: readonly Queued[]): Generator<Queued[]> {
  let group: Queued[] = [];
  let count = 0;
  for (const changes of all) {
    group.push(changes);
    count += changes.written.length + changes.obsolete.length;
    if (count < 100) continue;
    yield group;
    group = [];
    count = 0;
  }
  if (group.length > 0) yield group;
}
