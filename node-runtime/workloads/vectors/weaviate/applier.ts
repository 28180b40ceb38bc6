/** Applies the changes of documents from etcd to Weaviate, in order. It runs on the leader, for one term. */
import { setTimeout as delay } from "node:timers/promises";
import { Mutex } from "../../../common/mutex.ts";
import { RevisionCompactedError } from "../../../store/errors.ts";
import { parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Operation } from "../../../store/store.ts";
import { getEventRevision } from "../../../store/watcher.ts";
import { collectionsPrefix, decodeCollection, documentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import { describeWritten, isRelevant, summarize } from "./changes.ts";
import type { WeaviateDeps } from "./deps.ts";
import { type ObjectStore, toChunks, type VersionedValue } from "./object-store.ts";
import type { Offloader } from "./offloader.ts";
import { type Reconciler, toVersionedValue } from "./reconcile.ts";
import { type Progress, progressKey } from "./records.ts";
import { planMarkerCleanup, planMarkers, putOrReject, type Rejections } from "./rejections.ts";
import { repeat } from "./repeat.ts";

interface ApplierDeps extends WeaviateDeps {
  readonly objects: ObjectStore;
  readonly reconciler: Reconciler;
  readonly offloader: Offloader;
  /** Aborts at the end of the term. */
  readonly signal: AbortSignal;
}

/** Writers are acknowledged after about this many changes. */
const eventsPerStep = 200;

/** Progress is also recorded after this many revisions of other keys, so that compaction does not pass it. */
const maxIdleRevisions = 500;

/** After this many failures of a write, which take 2.5 seconds, its documents are tried one by one. */
const maxBatchFailures = 5;

export class Applier {
  readonly #deps: ApplierDeps;
  readonly #saving = new Mutex();
  #applied = 0;
  #isFollowing = false;
  #failure: string | undefined;
  /** The changes after this revision have not all been queued yet. */
  #unqueuedAfter = Infinity;
  /** The record as this applier has last read or written it. */
  #saved: { progress: Progress; modRevision: number } = {
    progress: { applied: 0, settled: 0, backlogBytes: 0 },
    modRevision: 0,
  };

  constructor(deps: ApplierDeps) {
    this.#deps = deps;
  }

  /** Returns the tasks of the term. They reject if another node takes over, or if the store fails. */
  async start(): Promise<Promise<void>[]> {
    const { store, mirror, offloader, log, signal } = this.#deps;
    const { entries, revision } = await store.range({ prefix: progressKey });
    const [entry] = entries;
    if (entry !== undefined)
      this.#saved = { progress: JSON.parse(entry.value) as Progress, modRevision: entry.modRevision };
    const { applied, settled } = this.#saved.progress;
    this.#applied = applied;
    this.#unqueuedAfter = settled;
    await mirror.seen.reach(revision, signal);
    await this.#saveMarkers(await planMarkerCleanup(this.#deps));
    const offload = (): Promise<void> => offloader.run(signal, () => this.#save(false));
    const offloading = repeat("offload documents from etcd", offload, { log, signal });
    offloading.catch(() => undefined);
    return [offloading, this.#catchUp(revision)];
  }

  async #catchUp(revision: number): Promise<void> {
    const { applied, settled } = this.#saved.progress;
    if (applied > 0 && (await this.#hasHistory(applied))) {
      const requeue = async (): Promise<void> => {
        await ((await this.#hasHistory(settled)) ? this.#requeue(settled, applied) : this.#reconcileAll());
        this.#unqueuedAfter = Infinity;
      };
      await Promise.all([this.#follow(), requeue()]);
      return;
    }
    await this.#reconcileAll();
    [this.#applied, this.#unqueuedAfter] = [revision, Infinity];
    await this.#save(true);
    await this.#follow();
  }

  #watch(after: number, signal = this.#deps.signal): ReturnType<WeaviateDeps["store"]["watch"]> {
    return this.#deps.store.watch({ prefix: "", fromRevision: after + 1, previousValue: true, joined: true, signal });
  }

  async #hasHistory(after: number): Promise<boolean> {
    try {
      const batches = this.#watch(after)[Symbol.asyncIterator]();
      await batches.next();
      await batches.return?.();
      return after > 0;
    } catch (error) {
      if (error instanceof RevisionCompactedError) return false;
      throw error;
    }
  }

  async #follow(): Promise<void> {
    const { mirror, objects, offloader, signal } = this.#deps;
    this.#isFollowing = true;
    for await (const batch of this.#watch(this.#applied)) {
      await mirror.seen.reach(batch.revision, signal);
      const steps = [...toChunks(batch.events.filter(isRelevant), eventsPerStep)];
      for (const [at, events] of steps.entries()) {
        for (const event of events) {
          // A standby may receive documents before their collection.
          if (event.type === "put" && event.entry.key.startsWith(collectionsPrefix))
            await this.#sweep(decodeCollection(event.entry), true);
        }
        for (const { changes, documents, ids, hasGap } of summarize(events)) {
          await this.#put(changes.uid, documents, ids);
          await this.#retry(changes.uid, async (collection) => {
            await objects.delete(collection, changes.obsolete);
            if (hasGap) await this.#deps.reconciler.deleteObsolete(collection, signal);
            offloader.add(changes);
          });
        }
        const next = steps[at + 1]?.[0];
        this.#applied = next === undefined ? batch.revision : getEventRevision(next) - 1;
        await this.#save(true);
      }
      this.#applied = batch.revision;
      await this.#save(false);
    }
  }

  /** Queues the changes that the previous leader has applied, but not offloaded. */
  async #requeue(after: number, last: number): Promise<void> {
    if (after >= last) return;
    for await (const { events, revision } of this.#watch(after)) {
      const relevant = events.filter((event) => isRelevant(event) && getEventRevision(event) <= last);
      for (const step of toChunks(relevant, eventsPerStep)) {
        for (const { changes, hasGap } of summarize(step)) {
          if (hasGap) return this.#reconcileAll();
          this.#deps.offloader.add(changes);
        }
      }
      if (revision >= last) return;
    }
    this.#deps.signal.throwIfAborted();
  }

  /** Needed if the history is gone, and for the documents of a release without Weaviate. */
  async #reconcileAll(): Promise<void> {
    const { mirror, reconciler, signal } = this.#deps;
    for (const collection of Array.from(mirror.collectionsByUid.values())) {
      await this.#sweep(collection, this.#applied === 0);
      await this.#retry(collection.uid, () => reconciler.deleteObsolete(collection, signal));
    }
  }

  /**
   * Writes and queues the documents of a collection that etcd has in full.
   * @param isNew Weaviate has none of them
   */
  async #sweep({ uid }: Collection, isNew: boolean): Promise<void> {
    const { store, mirror, objects, offloader } = this.#deps;
    await this.#retry(uid, (collection) => objects.ensureClass(collection));
    for await (const { entries } of pagesWithPrefix(store, documentKey(uid))) {
      const documents = entries.filter(({ value }) => parseReference(value) === undefined).map(toVersionedValue);
      if (documents.length === 0) continue;
      const sentAfter = isNew ? mirror.seen.value : 0;
      // If another task follows the changes, this write could revive a replaced document.
      if (!this.#isFollowing || isNew) await this.#put(uid, documents);
      // The changes may be older than the history, so a new leader has to sweep again.
      offloader.add({ uid, since: 0, obsolete: [], ...describeWritten(documents) }, sentAfter);
    }
  }

  /** @param ids of the documents that were written or deleted */
  async #put(uid: string, documents: readonly VersionedValue[], ids = documents.map(({ id }) => id)): Promise<void> {
    const { mirror, objects, log } = this.#deps;
    let rejections: Rejections | undefined;
    await this.#retry(uid, async (collection, failures) => {
      if (failures < maxBatchFailures && !mirror.rejected.has(uid)) return objects.put(collection, documents);
      rejections = await putOrReject(objects, collection, documents);
      for (const [id, reason] of rejections) {
        if (!mirror.isRejected(uid, id))
          log.error({ collection: collection.name, id, reason }, "cannot index a document");
      }
    });
    await this.#saveMarkers(planMarkers(mirror, uid, ids, rejections));
  }

  async #saveMarkers(operations: readonly Operation[]): Promise<void> {
    for (const chunk of toChunks(operations)) {
      await this.#save(true, chunk);
      await this.#deps.mirror.seen.reach(this.#saved.modRevision, this.#deps.signal);
    }
  }

  /** Repeats the work until it succeeds or its collection is deleted. */
  async #retry(uid: string, work: (collection: Collection, failures: number) => Promise<unknown>): Promise<void> {
    const { mirror, log, signal } = this.#deps;
    let reportAt = performance.now() + 2_000;
    for (let failures = 0; ; failures += 1) {
      signal.throwIfAborted();
      const collection = mirror.collectionsByUid.get(uid);
      if (collection === undefined) return;
      try {
        await work(collection, failures);
        this.#failure = undefined;
        return;
      } catch (error) {
        // Brief failures are normal while a member restarts.
        if (performance.now() >= reportAt && !signal.aborted) {
          reportAt = performance.now() + 30_000;
          log.warn({ err: error, collection: collection.name }, "cannot write to Weaviate; retrying");
          this.#failure = (error as Error).message.slice(0, 500);
          await this.#save(true);
        }
      }
      await delay(Math.min(1_000, 100 * 2 ** failures), undefined, { signal });
    }
  }

  /**
   * @param isAwaited whether a writer waits for the new revision
   * @throws if another node has recorded progress
   */
  #save(isAwaited: boolean, alongside: readonly Operation[] = []): Promise<void> {
    const { store, offloader } = this.#deps;
    return this.#saving.runExclusive(async () => {
      const { progress: saved, modRevision } = this.#saved;
      const applied = this.#applied;
      if (!isAwaited && offloader.bytes === saved.backlogBytes && applied - saved.applied < maxIdleRevisions) return;
      const settled = Math.max(0, Math.min(applied, offloader.oldest - 1, this.#unqueuedAfter));
      const progress: Progress = { applied, settled, backlogBytes: offloader.bytes, failure: this.#failure };
      const { succeeded, revision } = await store.txn({
        compare: [{ key: progressKey, target: "modRevision", operator: "=", value: modRevision }],
        then: [{ operation: "put", key: progressKey, value: JSON.stringify(progress) }, ...alongside],
      });
      if (!succeeded) throw new Error("another node has applied changes to Weaviate");
      this.#saved = { progress, modRevision: revision };
    });
  }
}
