/** Compares Weaviate with etcd, which names the current revision of every document. Safe on any node, at any time. */
import { setTimeout as delay } from "node:timers/promises";
import { digestValue, getValueRevision, parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Entry } from "../../../store/store.ts";
import { toChunks } from "../chunks.ts";
import { documentKey, parseDocumentKey, toVector } from "../layout.ts";
import type { Collection } from "../types.ts";
import type { WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";
import { readLatest, replaceValues, selectCurrent } from "./entries.ts";
import { type ExpectedValue, type ObjectStore, searchObjects, type VersionedValue } from "./object-store.ts";
import { toUuid, type Version } from "./objects.ts";
import { incompletePrefix } from "./records.ts";

/** For the parts that write and repair documents. */
export interface DocumentDeps extends WeaviateDeps {
  readonly objects: ObjectStore;
  readonly reconciler: Reconciler;
}

/** `value` may be a reference. */
export function toVersionedValue(entry: Entry): VersionedValue {
  return { id: parseDocumentKey(entry.key).id, revision: getValueRevision(entry), value: entry.value };
}

export function toExpected({ id, revision, value }: VersionedValue): ExpectedValue {
  return { id, revision, digest: parseReference(value)?.digest ?? digestValue(value) };
}

/** If more vectors are unreachable, the graph is probably split, and only a rebuild joins it. */
export const splitShare = 0.02;
const minSplitVectors = 100;

/** Per instance. Vector searches may be waiting for the repair, or competing with it. */
const concurrentSearches = 4;

interface RepairOptions {
  /** Default: all. */
  readonly collections?: readonly Collection[];
  readonly onChecked?: (documents: number) => void;
  /** Called for each collection that has lost no documents. */
  readonly onRepaired?: (collection: Collection) => Promise<void>;
}

interface RepairResult {
  readonly repaired: Version[];
  /** No ready instance has these. */
  readonly lost: Version[];
  /** The number of offloaded documents that at least one instance lacks. */
  readonly missing: number;
  readonly unreachable: number;
}

export class Reconciler {
  readonly #deps: WeaviateDeps;
  readonly #objects: ObjectStore;

  constructor(deps: WeaviateDeps, objects: ObjectStore) {
    this.#deps = deps;
    this.#objects = objects;
  }

  /**
   * Deletes the objects of replaced and deleted documents.
   * @returns their number
   */
  async deleteObsolete(collection: Collection, signal: AbortSignal, through?: WeaviateClient): Promise<number> {
    await this.#objects.ensureClass(collection);
    let deleted = 0;
    for await (const versions of this.#objects.scan(collection.uid, through)) {
      signal.throwIfAborted();
      const current = new Set(await selectCurrent(this.#deps.store, collection.uid, versions));
      const obsolete = versions.filter((version) => !current.has(version));
      await this.#objects.delete(collection, obsolete);
      await this.#objects.deleteUnindexed(collection, obsolete);
      // A failed `probeWrites` leaves objects without an ID, which are not documents.
      deleted += obsolete.filter(({ id }) => id !== "").length;
    }
    return deleted;
  }

  /**
   * @param suspects the instances whose graphs are searched for every vector
   * @returns `loss` if documents are lost. All others have been repaired.
   */
  async repairAll(
    suspects: readonly WeaviateClient[],
    signal: AbortSignal,
    { collections = [...this.#deps.mirror.collectionsByUid.values()], onChecked, onRepaired }: RepairOptions = {},
  ): Promise<{ checked: number; repaired: number; loss?: Error }> {
    const total = { checked: 0, repaired: 0 };
    const losses: string[] = [];
    for (const collection of collections) {
      const startRevision = this.#deps.mirror.seen.value;
      const { checked, repaired, lost } = await this.#repair(collection, suspects, signal, onChecked);
      if (lost.length === 0) {
        await this.allowSearches(collection.uid, startRevision);
        await onRepaired?.(collection);
      }
      total.checked += checked;
      total.repaired += repaired;
      const examples = lost.slice(0, 10).map(({ id }) => JSON.stringify(id));
      if (lost.length > 0) losses.push(`${lost.length} in collection ${collection.name} (${examples.join(", ")})`);
    }
    if (losses.length === 0) return total;
    const loss = new Error(
      `no reachable replica has these documents: ${losses.join("; ")}. Start the members that are down, write or delete the documents, or restore a backup`,
    );
    return { ...total, loss };
  }

  /** Lets searches of a collection that has lost a shard succeed, unless it has lost another one after this revision. */
  async allowSearches(uid: string, revision: number): Promise<void> {
    const { mirror, store } = this.#deps;
    if (!mirror.incomplete.has(uid)) return;
    const key = incompletePrefix + uid;
    await store.txn({
      compare: [{ key, target: "modRevision", operator: "<", value: revision + 1 }],
      then: [{ operation: "delete", key }],
    });
  }

  async #repair(
    collection: Collection,
    suspects: readonly WeaviateClient[],
    signal: AbortSignal,
    onChecked: RepairOptions["onChecked"],
  ): Promise<{ checked: number; repaired: number; lost: Version[] }> {
    const result = { checked: 0, repaired: await this.deleteObsolete(collection, signal), lost: [] as Version[] };
    let unreachable = 0;
    for await (const { entries } of pagesWithPrefix(this.#deps.store, documentKey(collection.uid))) {
      // Documents that are still on their way to Weaviate need no repair.
      const recent = entries.filter(({ value }) => parseReference(value) === undefined);
      await this.#deps.mirror.awaitApplied(Math.max(0, ...recent.map(getValueRevision)), signal);
      const page = await this.repairGraph(collection, entries.map(toVersionedValue), signal, suspects);
      const { repaired, lost } = page;
      result.checked += entries.length;
      result.repaired += repaired.length;
      result.lost.push(...lost);
      unreachable += page.unreachable;
      onChecked?.(entries.length);
    }
    if (unreachable > Math.max(minSplitVectors, splitShare * result.checked))
      await this.#deps.mirror.updateClass(collection.uid, () => ({ isSplit: true }));
    return result;
  }

  /** Like {@link repairDocuments}, and also checks the documents that it has written again. */
  async repairGraph(
    collection: Collection,
    documents: readonly VersionedValue[],
    signal: AbortSignal,
    suspects: readonly WeaviateClient[],
  ): Promise<RepairResult> {
    const result = await this.repairDocuments(collection, documents, signal, suspects);
    // A new revision may have been linked only to its unreachable predecessor, which is now deleted.
    const entries = await readLatest(this.#deps.store, collection.uid, result.repaired);
    const rewritten = entries.flatMap((entry) => (entry === undefined ? [] : toVersionedValue(entry)));
    if (rewritten.length > 0) await this.repairDocuments(collection, rewritten, signal, suspects);
    return result;
  }

  /**
   * Verifies documents through every ready instance. If one of them lacks a document or its vector, the document is written
   * again as a new revision, because Weaviate would skip a write of the same object.
   */
  async repairDocuments(
    collection: Collection,
    documents: readonly VersionedValue[],
    signal: AbortSignal,
    suspects: readonly WeaviateClient[] = [],
  ): Promise<RepairResult> {
    const { store, pool, mirror, settings } = this.#deps;
    signal.throwIfAborted();
    const expected = documents.map(toExpected);
    const copies = await Promise.all(
      pool.ready.map((client) => this.#objects.inspect(client, collection.uid, expected)),
    );
    if (copies.length === 0) throw new Error("no Weaviate instance is ready");
    const incomplete: VersionedValue[] = [];
    const absent: Version[] = [];
    const lacking: Version[] = [];
    const indexed: (VersionedValue & { vector: Buffer | undefined })[] = [];
    for (const [at, document] of documents.entries()) {
      // The offloader retries these.
      if (mirror.isRejected(collection.uid, document.id)) continue;
      const found = copies.map((copy) => copy[at]);
      const object = found.find(Boolean);
      const isOffloaded = parseReference(document.value) !== undefined;
      const value = isOffloaded ? object?.value : document.value;
      if (isOffloaded && found.includes(undefined)) lacking.push(document);
      if (value === undefined) absent.push(document);
      else if (!found.every((each) => each?.isIndexed)) incomplete.push({ ...document, value });
      else indexed.push({ ...document, value, vector: object?.vector });
    }
    const { length: missing } = await selectCurrent(store, collection.uid, lacking);
    let unreachable = 0;
    for (const chunk of toChunks(indexed, concurrentSearches)) {
      const found = await Promise.all(chunk.map((each) => this.#isReachable(collection, each, each.vector, suspects)));
      const missed = chunk.filter((_, at) => found[at] === false);
      // A document that has been replaced meanwhile says nothing about the graph.
      const current = await selectCurrent(store, collection.uid, missed);
      incomplete.push(...current);
      unreachable += current.length;
      signal.throwIfAborted();
    }
    if (incomplete.length > 0) {
      while (mirror.backlogBytes >= settings().weaviate.maxBacklogBytes) await delay(500, undefined, { signal });
      await mirror.awaitApplied(await replaceValues(store, collection.uid, incomplete, ({ value }) => value), signal);
    }
    return { repaired: incomplete, missing, unreachable, lost: await selectCurrent(store, collection.uid, absent) };
  }

  async #isReachable(
    collection: Collection,
    version: Version,
    vector: Buffer | undefined,
    clients: readonly WeaviateClient[],
  ): Promise<boolean> {
    const isFlat =
      this.#deps.mirror.classes.has(collection.uid) && this.#objects.getClass(collection.uid).shape === null;
    if (vector === undefined || vector.length === 0 || isFlat) return true;
    const name = this.#objects.getName(collection.uid);
    const results = await Promise.all(clients.map((client) => isReachable(client, name, collection, version, vector)));
    return results.every(Boolean);
  }
}

/**
 * A crash during an insert can leave a vector in the graph without any links to it. Only a search for that vector shows this.
 * Also true if the results are full of vectors that are at least as near, which hides the result.
 */
async function isReachable(
  client: WeaviateClient,
  className: string,
  { distance }: Collection,
  version: Version,
  vector: Buffer,
): Promise<boolean> {
  const limit = 5;
  const results = await searchObjects(client, className, {
    limit,
    near_vector: { vector_bytes: vector },
    properties: { non_ref_properties: ["vectors"] },
    metadata: { uuid: true, distance: true },
  });
  const uuid = toUuid(version);
  if (results.some(({ metadata }) => metadata.id === uuid)) return true;
  const own = distance === "dot" ? -toVector(vector).reduce((sum, value) => sum + value * value, 0) : 0;
  return (results[limit - 1]?.metadata.distance ?? Infinity) <= own + 1e-5 * Math.max(1, -own);
}
