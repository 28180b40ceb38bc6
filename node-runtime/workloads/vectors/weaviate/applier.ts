/** Applies the changes of documents from etcd to Weaviate, in order. It runs on the leader, for one term. */
import { setTimeout as delay } from "node:timers/promises";
import { RevisionCompactedError } from "../../../store/errors.ts";
import { parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { Operation } from "../../../store/store.ts";
import { getEventRevision } from "../../../store/watcher.ts";
import { toChunks } from "../chunks.ts";
import { documentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import { ProgressRecorder } from "./progress.ts";
import { type CollectionChanges, describeWritten, listCreated, summarize, toSteps } from "./changes.ts";
import type { WeaviateDeps } from "./deps.ts";
import type { VersionedValue } from "./object-store.ts";
import { alwaysSuspect, type Offloader } from "./offloader.ts";
import { type DocumentDeps, toVersionedValue } from "./reconcile.ts";
import { type Progress, progressKey } from "./records.ts";
import { planMarkerCleanup, planMarkers, putOrReject, type Rejections } from "./rejections.ts";
import { repeat } from "./repeat.ts";

interface ApplierDeps extends DocumentDeps {
  readonly offloader: Offloader;
  /** Aborts at the end of the term. */
  readonly signal: AbortSignal;
}

/**
 * What a sweep knows about the documents that etcd has in full.
 * - `unsent`: Weaviate has none of them.
 * - `unknown`: an earlier leader may have sent them.
 * - `sent`: they have been sent, or the running watch sends them. Another write could revive a replaced document.
 */
type Delivery = "unsent" | "unknown" | "sent";

/** After this many failures of a write, which take 2.5 seconds, its documents are tried one by one. */
const maxBatchFailures = 5;

export class Applier {
  readonly #deps: ApplierDeps;
  readonly #progress: ProgressRecorder;

  private constructor(deps: ApplierDeps, progress: ProgressRecorder) {
    this.#deps = deps;
    this.#progress = progress;
  }

  /** Returns the tasks of the term. They reject if another node takes over, or if the store fails. */
  static async start(deps: ApplierDeps): Promise<Promise<void>[]> {
    const { store, mirror, offloader, log, signal } = deps;
    const { entries, revision } = await store.range({ prefix: progressKey });
    const progress = new ProgressRecorder(store, offloader, entries[0]);
    const applier = new Applier(deps, progress);
    await mirror.seen.reach(revision, signal);
    await applier.#saveMarkers(await planMarkerCleanup(deps));
    const offload = (): Promise<void> => offloader.run(signal, () => progress.saveIfDue());
    const offloading = repeat("offload documents from etcd", offload, { log, signal });
    offloading.catch(() => undefined);
    return [offloading, applier.#run(revision)];
  }

  /** Resumes where the previous leader stopped. Without that history, it sweeps and continues after `startRevision`. */
  async #run(startRevision: number): Promise<void> {
    const progress = this.#progress;
    const { applied } = progress.inherited;
    if (await this.#hasHistory(applied)) {
      await Promise.all([this.#follow(), this.#queueInheritedBacklog()]);
      return;
    }
    await this.#sweepAll(applied === 0 ? "unsent" : "unknown");
    this.#advance(startRevision);
    progress.inheritedBacklog = "queued";
    await progress.save();
    await this.#follow();
  }

  /** The record that acknowledges a write also names the instances that may lack it, so that no read can ask them. */
  #advance(revision: number): void {
    const { objects, mirror } = this.#deps;
    const progress = this.#progress;
    progress.applied = revision;
    if (objects.skipped.size === 0) return;
    const skipped = [
      ...Object.entries(progress.skipped ?? {}),
      ...Array.from(objects.skipped, (name) => [name, revision] as const),
    ];
    progress.skipped = Object.fromEntries(skipped.filter(([name]) => mirror.instances.has(name)));
    objects.skipped.clear();
  }

  #watch(after: number): ReturnType<WeaviateDeps["store"]["watch"]> {
    const { store, signal } = this.#deps;
    return store.watch({ prefix: "", fromRevision: after + 1, previousValue: true, joined: true, signal });
  }

  async #hasHistory(after: number): Promise<boolean> {
    if (after === 0) return false;
    try {
      const batches = this.#watch(after)[Symbol.asyncIterator]();
      await batches.next();
      await batches.return?.();
      return true;
    } catch (error) {
      if (error instanceof RevisionCompactedError) return false;
      throw error;
    }
  }

  async #follow(): Promise<void> {
    const { mirror, signal } = this.#deps;
    const progress = this.#progress;
    for await (const batch of this.#watch(progress.applied)) {
      await mirror.seen.reach(batch.revision, signal);
      for (const { events, revision } of toSteps(batch.events, batch.revision)) {
        // A standby may receive documents before their collection.
        for (const collection of listCreated(events)) await this.#sweep(collection, "unsent");
        for (const changes of summarize(events)) await this.#apply(changes);
        this.#advance(revision);
        await progress.save();
      }
      progress.applied = batch.revision;
      await progress.saveIfDue();
    }
  }

  async #apply({ changes, documents, ids, hasGap }: CollectionChanges): Promise<void> {
    const { objects, reconciler, offloader, signal } = this.#deps;
    const isIntact = await this.#put(changes.uid, documents, ids);
    await this.#retry(changes.uid, async (collection) => {
      await objects.delete(collection, changes.obsolete);
      if (hasGap) await reconciler.deleteObsolete(collection, signal);
      offloader.add(changes, isIntact ? changes.since : alwaysSuspect);
    });
  }

  /** Queues the changes that the previous leader has applied, but not offloaded. */
  async #queueInheritedBacklog(): Promise<void> {
    if (!(await this.#queueFromHistory(this.#progress.inherited))) await this.#sweepAll("sent");
    this.#progress.inheritedBacklog = "queued";
  }

  /** @returns false if compaction has removed a part of the history */
  async #queueFromHistory({ settled, applied }: Progress): Promise<boolean> {
    if (!(await this.#hasHistory(settled))) return false;
    if (settled >= applied) return true;
    for await (const batch of this.#watch(settled)) {
      const inherited = batch.events.filter((event) => getEventRevision(event) <= applied);
      for (const { events } of toSteps(inherited, batch.revision)) {
        for (const { changes, hasGap } of summarize(events)) {
          if (hasGap) return false;
          this.#deps.offloader.add(changes);
        }
      }
      if (batch.revision >= applied) return true;
    }
    this.#deps.signal.throwIfAborted();
    return true;
  }

  /** Needed if the history is gone, and for the documents of a release without Weaviate. */
  async #sweepAll(delivery: Delivery): Promise<void> {
    const { mirror, reconciler, signal } = this.#deps;
    for (const collection of Array.from(mirror.collectionsByUid.values())) {
      await this.#sweep(collection, delivery);
      await this.#retry(collection.uid, () => reconciler.deleteObsolete(collection, signal));
    }
  }

  /** Writes and queues the documents of a collection that etcd has in full. */
  async #sweep({ uid }: Collection, delivery: Delivery): Promise<void> {
    const { store, mirror, objects, offloader } = this.#deps;
    await this.#retry(uid, (collection) => objects.ensureClass(collection));
    for await (const { entries } of pagesWithPrefix(store, documentKey(uid))) {
      const documents = entries.filter(({ value }) => parseReference(value) === undefined).map(toVersionedValue);
      if (documents.length === 0) continue;
      // An earlier leader may have sent them before any crash.
      const sentAfter = delivery === "unsent" ? mirror.seen.value : 0;
      const isIntact = delivery === "sent" || (await this.#put(uid, documents));
      // The changes may be older than the history, so a new leader has to sweep again.
      offloader.add(
        { uid, since: 0, obsolete: [], ...describeWritten(documents) },
        isIntact ? sentAfter : alwaysSuspect,
      );
    }
  }

  /**
   * @param ids of the documents that were written or deleted
   * @returns false if they must be written again as new revisions, because an attempt has failed halfway
   */
  async #put(
    uid: string,
    documents: readonly VersionedValue[],
    ids: readonly string[] = documents.map(({ id }) => id),
  ): Promise<boolean> {
    const { mirror, objects, log } = this.#deps;
    const { failedBatches } = objects;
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
    // The offloader retries rejected documents at its own pace.
    return objects.failedBatches === failedBatches || (rejections?.size ?? 0) > 0;
  }

  async #saveMarkers(operations: readonly Operation[]): Promise<void> {
    const { mirror, signal } = this.#deps;
    for (const chunk of toChunks(operations)) await mirror.seen.reach(await this.#progress.save(chunk), signal);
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
        this.#progress.failure = undefined;
        return;
      } catch (error) {
        // Brief failures are normal while a member restarts.
        if (performance.now() >= reportAt && !signal.aborted) {
          reportAt = performance.now() + 30_000;
          log.warn({ err: error, collection: collection.name }, "cannot write to Weaviate; retrying");
          this.#progress.failure = (error as Error).message.slice(0, 500);
          await this.#progress.save();
        }
      }
      await delay(Math.min(1_000, 100 * 2 ** failures), undefined, { signal });
    }
  }
}
