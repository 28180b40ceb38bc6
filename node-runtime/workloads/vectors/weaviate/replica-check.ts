/** Compares one collection in this member's Weaviate with etcd. An instance reads from its own replicas if it has them. */
import { getValueRevision, parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import { toChunks } from "../chunks.ts";
import { documentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import type { WeaviateClient } from "./client.ts";
import { readLatest } from "./entries.ts";
import type { Version } from "./objects.ts";
import { type DocumentDeps, toVersionedValue } from "./reconcile.ts";

export interface ReplicaCheckDeps extends DocumentDeps {
  readonly now: () => number;
}

/** Weaviate's asynchronous replication normally delivers a document within this time. */
const repairAfterMilliseconds = 15_000;

const idsPerQuery = 500;

export class ReplicaCheck {
  /** The revision of the last change of each document that has not been checked since, by ID. */
  readonly changed = new Map<string, number>();
  /** The documents that the instance lacks, by ID. */
  readonly missing = new Map<string, { repairAt: number; isOffloaded: boolean }>();
  /** The IDs of the documents that no instance has. */
  readonly lost = new Set<string>();
  /** The shards that have been compared in full since Weaviate started. */
  verifiedShards: readonly string[] = [];
  /** Whether the instance may have documents that were deleted while this node was not watching. */
  needsPurge = false;
  readonly collection: Collection;
  readonly #deps: ReplicaCheckDeps;
  readonly #onProgress: (documents: number) => void;

  constructor(deps: ReplicaCheckDeps, collection: Collection, onProgress: (documents: number) => void) {
    this.#deps = deps;
    this.collection = collection;
    this.#onProgress = onProgress;
  }

  async checkAll(client: WeaviateClient, signal: AbortSignal): Promise<void> {
    for await (const { entries } of pagesWithPrefix(this.#deps.store, documentKey(this.collection.uid))) {
      await this.#check(client, entries.map(toVersionedValue), signal);
      this.#onProgress(entries.length);
    }
  }

  /** Checks the documents that were missing, and the changes that the leader has applied up to a revision. */
  async checkChanges(client: WeaviateClient, applied: number, signal: AbortSignal): Promise<void> {
    const due = [...this.changed].flatMap(([id, revision]) => (revision <= applied ? { id, revision } : []));
    await this.#check(client, [...Array.from(this.missing.keys(), (id) => ({ id, revision: 0 })), ...due], signal);
    for (const { id, revision } of due) if (this.changed.get(id) === revision) this.changed.delete(id);
  }

  /** Deletes the objects of deleted documents. */
  async purge(client: WeaviateClient, signal: AbortSignal): Promise<void> {
    const { objects, store } = this.#deps;
    for await (const versions of objects.scan(this.collection.uid, client)) {
      signal.throwIfAborted();
      const entries = await readLatest(store, this.collection.uid, versions);
      await objects.delete(
        this.collection,
        versions.filter((_, at) => entries[at] === undefined),
      );
      this.#onProgress(versions.length);
    }
    this.needsPurge = false;
  }

  /** Writes the documents again that Weaviate has not delivered in time. */
  async repair(signal: AbortSignal): Promise<void> {
    const { store, pool, reconciler, now } = this.#deps;
    for (const chunk of toChunks([...this.missing].filter(([, { repairAt }]) => repairAt <= now()))) {
      for (const [, state] of chunk) state.repairAt = now() + repairAfterMilliseconds;
      const due = chunk.map(([id]) => ({ id }));
      const entries = await readLatest(store, this.collection.uid, due);
      const documents = entries.flatMap((entry) => (entry === undefined ? [] : toVersionedValue(entry)));
      const { isComplete } = pool;
      // A full backlog would block the repair, and with it the next check.
      const limit = AbortSignal.any([signal, AbortSignal.timeout(repairAfterMilliseconds)]);
      const { lost } = await reconciler.repairDocuments(this.collection, documents, limit);
      for (const { id } of isComplete ? lost : []) this.lost.add(id);
    }
  }

  /** @param expected etcd is read only for the documents of which the instance does not have exactly this revision */
  async #check(client: WeaviateClient, expected: readonly Version[], signal: AbortSignal): Promise<void> {
    const { store, mirror, objects, now } = this.#deps;
    const { uid } = this.collection;
    for (const chunk of toChunks(expected, idsPerQuery)) {
      signal.throwIfAborted();
      const applied = mirror.applied.value;
      const ids = chunk.map(({ id }) => id);
      const held = Map.groupBy(await objects.listVersions(client, uid, ids), ({ id }) => id);
      const differing = chunk.filter(
        ({ id, revision }) => held.get(id)?.some((each) => each.revision !== revision) ?? true,
      );
      const entries = await readLatest(store, uid, differing);
      const current = new Map(differing.map(({ id }, at) => [id, entries[at]]));
      const obsolete: Version[] = [];
      for (const { id } of chunk) {
        const entry = current.get(id);
        const versions = held.get(id) ?? [];
        const revision = entry === undefined ? 0 : getValueRevision(entry);
        const isOffloaded = entry !== undefined && parseReference(entry.value) !== undefined;
        // etcd has the copies of a rejected document.
        const isExpected = isOffloaded || (entry !== undefined && !mirror.isRejected(uid, id));
        if (!isOffloaded && revision > applied) this.changed.set(id, Math.max(revision, this.changed.get(id) ?? 0));
        else if (isExpected && !versions.some((each) => each.revision === revision)) {
          const repairAt = this.missing.get(id)?.repairAt ?? now() + repairAfterMilliseconds;
          if (isOffloaded && this.lost.has(id)) this.missing.delete(id);
          else this.missing.set(id, { repairAt, isOffloaded });
          continue;
        } else if (current.has(id)) obsolete.push(...versions.filter((each) => each.revision !== revision));
        this.lost.delete(id);
        if (this.missing.delete(id)) this.#onProgress(1);
      }
      await objects.delete(this.collection, obsolete);
    }
  }
}
