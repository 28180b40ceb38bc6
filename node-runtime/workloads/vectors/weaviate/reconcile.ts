/** Compares Weaviate with etcd, which names the current revision of every document. Safe on any node, at any time. */
import { setTimeout as delay } from "node:timers/promises";
import { digestValue, getValueRevision, parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Entry } from "../../../store/store.ts";
import { documentKey, parseDocumentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import type { WeaviateDeps } from "./deps.ts";
import { readEntries, replaceValues } from "./entries.ts";
import type { ExpectedValue, ObjectStore, VersionedValue } from "./object-store.ts";
import type { Version } from "./objects.ts";

/** `value` may be a reference. */
export function toVersionedValue(entry: Entry): VersionedValue {
  return { id: parseDocumentKey(entry.key).id, revision: getValueRevision(entry), value: entry.value };
}

export function toExpected({ id, revision, value }: VersionedValue): ExpectedValue {
  return { id, revision, digest: parseReference(value)?.digest ?? digestValue(value) };
}

export class Reconciler {
  readonly #deps: WeaviateDeps;
  readonly #objects: ObjectStore;

  constructor(deps: WeaviateDeps, objects: ObjectStore) {
    this.#deps = deps;
    this.#objects = objects;
  }

  /** Deletes the objects of replaced and deleted documents. @returns their number */
  async deleteObsolete(collection: Collection, signal: AbortSignal): Promise<number> {
    await this.#objects.ensureClass(collection);
    let deleted = 0;
    for await (const versions of this.#objects.scan(collection.uid)) {
      signal.throwIfAborted();
      const obsolete = await this.#selectObsolete(collection, versions);
      await this.#objects.delete(collection, obsolete);
      deleted += obsolete.length;
    }
    return deleted;
  }

  async repair(
    collection: Collection,
    signal: AbortSignal,
  ): Promise<{ checked: number; repaired: number; lost: Version[] }> {
    const result = { checked: 0, repaired: await this.deleteObsolete(collection, signal), lost: [] as Version[] };
    for await (const { entries } of pagesWithPrefix(this.#deps.store, documentKey(collection.uid))) {
      const { repaired, lost } = await this.repairDocuments(collection, entries.map(toVersionedValue), signal);
      result.checked += entries.length;
      result.repaired += repaired;
      result.lost.push(...lost);
    }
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
  ): Promise<{ repaired: number; lost: Version[] }> {
    const { store, pool, mirror, settings } = this.#deps;
    signal.throwIfAborted();
    const expected = documents.map(toExpected);
    const copies = await Promise.all(
      pool.ready.map((client) => this.#objects.inspect(client, collection.uid, expected)),
    );
    if (copies.length === 0) throw new Error("no Weaviate instance is ready");
    const [damaged, absent]: [VersionedValue[], Version[]] = [[], []];
    for (const [at, document] of documents.entries()) {
      const found = copies.map((copy) => copy[at]);
      if (found.every((each) => each?.isIndexed === true)) continue;
      const value = parseReference(document.value) === undefined ? document.value : found.find(Boolean)?.value;
      if (value === undefined) absent.push(document);
      else damaged.push({ ...document, value });
    }
    if (damaged.length > 0) {
      while (mirror.backlogBytes >= settings().weaviate.maxBacklogBytes) await delay(500, undefined, { signal });
      await mirror.awaitApplied(await replaceValues(store, collection.uid, damaged, ({ value }) => value), signal);
    }
    const replaced = await this.#selectObsolete(collection, absent);
    return { repaired: damaged.length, lost: absent.filter((version) => !replaced.includes(version)) };
  }

  async #selectObsolete({ uid }: Collection, versions: readonly Version[]): Promise<Version[]> {
    const entries = await readEntries(this.#deps.store, uid, versions);
    return versions.filter((_, at) => entries[at] === undefined);
  }
}
