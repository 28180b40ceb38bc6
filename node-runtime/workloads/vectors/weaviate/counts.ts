/** The number and size of the documents in each collection. Weaviate is asked again only after a change. */
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import type { CollectionStats, GraphShape, IndexTotals } from "../local-index/protocol.ts";
import type { Collection } from "../types.ts";
import { needsRebuild } from "./classes.ts";
import type { WeaviateDeps } from "./deps.ts";
import * as methods from "./generated/methods.ts";

/** What a reference takes in etcd, with a key of average length. */
const referenceBytes = 250;

const refreshMilliseconds = 5_000;

const aggregations = ["bytes", "vectors"].map((property) => ({ property, int: { count: true, sum: true } }));

export class Counts {
  readonly #deps: WeaviateDeps;
  /** By UID, the least recently read first. */
  readonly #counts = new Map<string, { documents: number; vectors: number; storedBytes: number }>();
  /** The value of `mirror.created` that the counts include. */
  #created = 0;
  #refreshedAt = -Infinity;

  constructor(deps: WeaviateDeps) {
    this.#deps = deps;
  }

  /** Overestimates between two refreshes. The memory is the share of one member, and the size is what etcd holds. */
  get totals(): IndexTotals {
    const { mirror } = this.#deps;
    const collections = this.list();
    const counted = collections.reduce((sum, each) => sum + each.documents, 0);
    const documents = counted + mirror.created - this.#created;
    const memoryBytes = collections.reduce((sum, each) => sum + each.memoryBytes, 0) * (documents / (counted || 1));
    return { documents, memoryBytes, storedBytes: documents * referenceBytes + mirror.backlogBytes };
  }

  list(): CollectionStats[] {
    const { mirror, settings } = this.#deps;
    return Array.from(mirror.collectionsByUid.values(), (collection) => {
      const record = mirror.classes.get(collection.uid);
      return {
        collection,
        ...(this.#counts.get(collection.uid) ?? { documents: 0, vectors: 0, storedBytes: 0 }),
        memoryBytes: this.estimateMemory(collection, this.getShape(collection.uid)),
        backlog: 0,
        rebuilding: record !== undefined && needsRebuild(record, settings()),
      };
    });
  }

  /** Returns the options that the collection's graph really has. */
  getShape(uid: string): GraphShape | null {
    return (this.#deps.mirror.classes.get(uid)?.current ?? this.#deps.settings().index).shape;
  }

  /** Returns what a graph of the collection takes on the member with the most of its shards. */
  estimateMemory({ uid, dimension }: Collection, shape: GraphShape | null): number {
    const { mirror, settings, cluster } = this.#deps;
    if (shape === null) return 0;
    const { shards } = mirror.getClass(uid);
    const held = Math.ceil((shards * settings().weaviate.replicationFactor) / cluster.members().length);
    const vectors = Math.min(1, held / shards) * (this.#counts.get(uid)?.vectors ?? 0);
    return Math.round(vectors * estimateVectorMemory(dimension, shape));
  }

  /** @param exact reads all collections now, instead of the changed ones every few seconds */
  async refresh(exact: boolean): Promise<void> {
    if (!exact && performance.now() - this.#refreshedAt < refreshMilliseconds) return;
    this.#refreshedAt = performance.now();
    const { mirror } = this.#deps;
    const { created } = mirror;
    // A replica that catches up changes its counts without a write, so each refresh also includes the oldest.
    const [oldest = []] = this.#counts.keys();
    for (const uid of new Set(exact ? mirror.collectionsByUid.keys() : [...mirror.changed.keys(), oldest].flat())) {
      const collection = mirror.collectionsByUid.get(uid);
      const applied = mirror.applied.value;
      const counts = collection && (await this.#read(collection));
      this.#counts.delete(uid);
      if (counts !== undefined) this.#counts.set(uid, counts);
      if (collection === undefined || (mirror.changed.get(uid) ?? 0) <= applied) mirror.changed.delete(uid);
    }
    this.#created = created;
  }

  async #read({ uid }: Collection): Promise<{ documents: number; vectors: number; storedBytes: number } | undefined> {
    const { pool, mirror } = this.#deps;
    try {
      const reply = await pool.use(
        (client) => client.call(methods.aggregate, { collection: mirror.getClassName(uid), aggregations }, 30_000),
        new Set([...pool.listCurrent(uid).flatMap((name) => pool.clientOf(name) ?? []), ...pool.ready]),
      );
      const [bytes, vectors] = aggregations.map(
        ({ property }) => reply.single_result.aggregations.aggregations.find((each) => each.property === property)?.int,
      );
      return {
        documents: Number(bytes?.count ?? 0),
        vectors: Number(vectors?.sum ?? 0),
        storedBytes: Number(bytes?.sum ?? 0),
      };
    } catch (error) {
      // The class of a new collection may not exist yet.
      const isPending = (mirror.changed.get(uid) ?? 0) > mirror.applied.value && !this.#counts.has(uid);
      if (isPending || !mirror.collectionsByUid.has(uid)) return undefined;
      throw error;
    }
  }
}
