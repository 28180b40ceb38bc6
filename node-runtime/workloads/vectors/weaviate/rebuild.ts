/**
 * Copies a collection to a new class if its format or its index options are out of date. It runs on the leader, for one
 * collection at a time. The old class serves until every replica of the new one has been compared with etcd, and has had time
 * to reach the disk. Both classes receive the writes meanwhile.
 */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { formatSize } from "../../../common/format-size.ts";
import { parseReference } from "../../../store/offloaded-store.ts";
import { pagesWithPrefix } from "../../../store/pages.ts";
import { toChunks } from "../chunks.ts";
import { checkDisk } from "../capacity.ts";
import { documentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import { firstCopyGeneration, latestFormat, needsRebuild } from "./classes.ts";
import type { Counts } from "./counts.ts";
import { selectCurrent } from "./entries.ts";
import { type ClassCopy, ObjectStore, type VersionedValue } from "./object-store.ts";
import { type DocumentDeps, Reconciler, toExpected, toVersionedValue } from "./reconcile.ts";
import { formatKey } from "./records.ts";
import type { Topology } from "./topology.ts";

export interface RebuildDeps extends DocumentDeps {
  readonly topology: Pick<Topology, "isTransferring">;
  readonly counts: Counts;
}

/** The share of Weaviate's memory that the graphs may use while both exist. It rejects writes at 97%. */
const peakMemoryShare = 0.8;

/** After this many failures in a row, the copy is deleted and the health is degraded. */
const maxResumes = 5;

/** The rebuild must wait for the cluster, which the health check already reports. */
class Interrupted extends Error {}

/** The copy cannot be completed. */
class Blocked extends Error {}

export class Rebuilder {
  readonly #deps: RebuildDeps;
  /** By UID. */
  readonly #failures = new Map<string, { count: number; retryAt: number }>();

  constructor(deps: RebuildDeps) {
    this.#deps = deps;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { mirror, settings, log } = this.#deps;
    if (mirror.format < latestFormat) return this.#raiseFormat();
    // An interrupted copy goes first, because it already uses memory.
    const records = [...mirror.classes].sort(([, left], [, right]) => Number(!left.next) - Number(!right.next));
    for (const [uid, record] of records) {
      const collection = mirror.collectionsByUid.get(uid);
      if (collection === undefined) continue;
      if (!needsRebuild(record, settings())) {
        if ((record.next ?? record.failure) !== undefined) await this.#abandon(uid, undefined);
        continue;
      }
      const { count = 0, retryAt = 0 } = this.#failures.get(uid) ?? {};
      if (!this.#isStable() || performance.now() < retryAt) continue;
      try {
        await this.#rebuild(collection, signal);
        this.#failures.delete(uid);
      } catch (error) {
        if (signal.aborted || error instanceof Interrupted || !this.#isStable()) return;
        this.#failures.set(uid, { count: count + 1, retryAt: performance.now() + Math.min(600, 2 ** count) * 1_000 });
        if (count < maxResumes && !(error instanceof Blocked)) return;
        const failure = (error as Error).message.slice(0, 500);
        if (failure !== record.failure)
          log.warn({ collection: collection.name, failure }, "cannot rebuild a collection");
        await this.#abandon(uid, failure);
      }
    }
  }

  /** A node of an earlier release would look for the first class of each collection. */
  async #raiseFormat(): Promise<void> {
    const { cluster, store, log } = this.#deps;
    const nodes = cluster.nodes();
    if (nodes.length === 0 || nodes.some(({ formatVersion = 0 }) => formatVersion < latestFormat)) return;
    await store.txn({ then: [{ operation: "put", key: formatKey, value: String(latestFormat) }] });
    log.info("all nodes are upgraded, so the collections are rebuilt");
  }

  #isStable(): boolean {
    const { pool, mirror, topology, cluster } = this.#deps;
    const { expected } = pool;
    return (
      !topology.isTransferring &&
      mirror.pendingMoves === 0 &&
      mirror.importer === undefined &&
      expected.length === cluster.members().length &&
      expected.every(({ name, state }) => state === "active" && pool.serves(name))
    );
  }

  /** A copy is not repaired after a crash, and its replicas are not moved. If this text changes, it starts again. */
  #describeConditions(): string {
    const { mirror, settings } = this.#deps;
    return [mirror.suspectBefore, settings().weaviate.replicationFactor, ...[...mirror.instances.keys()].sort()].join();
  }

  async #rebuild(collection: Collection, signal: AbortSignal): Promise<void> {
    const { mirror, pool, objects, settings, log } = this.#deps;
    const { uid, name } = collection;
    const { shape } = settings().index;
    const conditions = this.#describeConditions();
    await this.#requireCapacity(collection, mirror.classes.get(uid)?.next === undefined);
    await mirror.updateClass(uid, (record) => {
      if (record.next?.conditions === conditions && isDeepStrictEqual(record.next.shape, shape)) return undefined;
      const generation = Math.max(firstCopyGeneration, record.lastGeneration + 1);
      const next = { generation, shape, shards: record.current.shards, conditions };
      return { next, lastGeneration: generation, failure: undefined };
    });
    const next = mirror.classes.get(uid)?.next;
    if (next === undefined) return;
    const copy: ClassCopy = { uid, objects: new ObjectStore(this.#deps, next), hasFailed: false, isRequired: false };
    const { outage } = pool;
    const requireProgress = async (): Promise<void> => {
      signal.throwIfAborted();
      const isWanted = mirror.collectionsByUid.has(uid) && isDeepStrictEqual(shape, settings().index.shape);
      const hasFailed = copy.hasFailed || copy.objects.failedBatches > 0;
      const isIntact = !hasFailed && !outage.aborted && conditions === this.#describeConditions();
      if (!isWanted || !isIntact || !this.#isStable()) throw new Interrupted();
      await this.#requireCapacity(collection, false);
    };
    log.info({ collection: name, generation: next.generation }, "rebuilding a collection");
    await copy.objects.ensureClass(collection);
    objects.copy = copy;
    try {
      await this.#copyMissing(collection, copy.objects, requireProgress);
      const reconciler = new Reconciler(this.#deps, copy.objects);
      await this.#relink(collection, reconciler, requireProgress, signal);
      do await delay(settings().weaviate.offloadAfter, undefined, { signal });
      while ((await this.#copyMissing(collection, copy.objects, requireProgress)) > 0);
      for (const client of pool.ready) await reconciler.deleteObsolete(collection, signal, client);
      copy.isRequired = true;
      await requireProgress();
      const current = { generation: next.generation, shape, shards: next.shards };
      await mirror.updateClass(uid, (record) =>
        record.next?.generation === next.generation
          ? { current, next: undefined, isSplit: undefined, failure: undefined }
          : undefined,
      );
      log.info({ collection: name, generation: next.generation }, "rebuilt a collection");
    } finally {
      if (objects.copy === copy) objects.copy = undefined;
      if (copy.objects.failedBatches > 0)
        await mirror.updateClass(uid, (record) =>
          record.next?.generation === next.generation ? { next: undefined } : undefined,
        );
    }
  }

  /** @returns the number of documents that a replica of the new class lacked */
  async #copyMissing(collection: Collection, target: ObjectStore, onPage: () => Promise<void>): Promise<number> {
    const { store, mirror, pool } = this.#deps;
    const { uid } = collection;
    let copied = 0;
    for await (const { entries } of pagesWithPrefix(store, documentKey(uid))) {
      for (const chunk of toChunks(entries.map(toVersionedValue))) {
        await onPage();
        // The applier writes the others.
        const due = chunk.filter(
          ({ id, revision, value }) =>
            parseReference(value) !== undefined || (revision <= mirror.applied.value && !mirror.isRejected(uid, id)),
        );
        const expected = due.map(toExpected);
        const copies = await Promise.all(pool.ready.map((client) => target.inspect(client, uid, expected)));
        const missing = await selectCurrent(
          this.#deps.store,
          uid,
          due.filter((_, at) => !copies.every((found) => found[at]?.isIndexed)),
        );
        if (missing.some((each) => copies.some((found) => found[due.indexOf(each)]?.isIndexed === false)))
          throw new Blocked("Weaviate has stored a document without indexing it");
        await target.put(collection, await this.#readValues(uid, missing));
        copied += missing.length;
      }
    }
    return copied;
  }

  /** Weaviate inserts in parallel, which can leave a vector unreachable. This searches for each, and writes those again. */
  async #relink(
    collection: Collection,
    reconciler: Reconciler,
    onPage: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, mirror, pool } = this.#deps;
    for await (const { entries, revision } of pagesWithPrefix(store, documentKey(collection.uid))) {
      await onPage();
      await mirror.awaitApplied(revision, signal);
      await reconciler.repairDocuments(collection, entries.map(toVersionedValue), signal, pool.ready);
    }
  }

  /** Reads offloaded documents from the old class, which checks their digests. */
  async #readValues(uid: string, documents: readonly VersionedValue[]): Promise<VersionedValue[]> {
    const offloaded = documents.filter(({ value }) => parseReference(value) !== undefined);
    const values = await this.#deps.objects.read(uid, offloaded.map(toExpected));
    const [lost] = await selectCurrent(
      this.#deps.store,
      uid,
      offloaded.filter((_, at) => values[at] === undefined),
    );
    if (lost !== undefined) throw new Blocked("documents are lost; POST /admin/cluster/repair lists them");
    return [
      ...documents.filter((each) => !offloaded.includes(each)),
      ...offloaded.flatMap((each, at) => (values[at] === undefined ? [] : { ...each, value: values[at] })),
    ];
  }

  /** @param isNew whether all of the copy still has to be written */
  async #requireCapacity(collection: Collection, isNew: boolean): Promise<void> {
    const { counts, settings, pool } = this.#deps;
    const { index, weaviate, dataDirectory } = settings();
    if (isNew) await counts.refresh(true);
    const needed = counts.totals.memoryBytes + counts.estimateMemory(collection, index.shape);
    const available = peakMemoryShare * weaviate.memoryLimit;
    if (needed > available) {
      const figures = `the old and the new graph need ${formatSize(needed)} of memory, and ${formatSize(available)} is available`;
      throw new Blocked(`${figures}; raise resources.limits.memory until the rebuild has ended`);
    }
    const bytes = counts.list().find((each) => each.collection.uid === collection.uid)?.storedBytes ?? 0;
    if (pool.expected.some(({ diskFull }) => diskFull) || (isNew && (await checkDisk(dataDirectory, bytes))))
      throw new Blocked("a data disk has no space for a second copy of the collection; grow the volumes");
  }

  #abandon(uid: string, failure: string | undefined): Promise<void> {
    return this.#deps.mirror.updateClass(uid, () => ({ next: undefined, failure }));
  }
}
