/** Creates, reads and deletes collections in the store. */
import { randomBytes } from "node:crypto";
import { Mutex } from "../../common/mutex.ts";
import type { Compare, Consistency } from "../../store/store.ts";
import type { VectorContext } from "./context.ts";
import { collectionKey, collectionsPrefix, decodeCollection, droppedPrefix, encodeCollection } from "./layout.ts";
import { collectionNotFound, invalidBody, vectorProblem } from "./problems.ts";
import type { Collection, Distance } from "./types.ts";

/** The collection of requests that name none. The first valid write creates it. */
export const defaultCollection = "default";

export interface CollectionRequest {
  readonly name: string;
  readonly dimension?: number | undefined;
  readonly distance?: Distance | undefined;
  readonly embed?: boolean | undefined;
}

export interface StoredCollection extends Collection {
  /** True in a transaction only while this collection exists. */
  readonly exists: Compare;
}

export class Collections {
  readonly #deps: VectorContext;
  /** Concurrent creations must not exceed the limit together. */
  readonly #creation = new Mutex();

  constructor(deps: VectorContext) {
    this.#deps = deps;
  }

  async find(name: string, consistency: Consistency = "linearizable"): Promise<StoredCollection | undefined> {
    const entry = await this.#deps.store.get(collectionKey(name), { consistency });
    return entry === null ? undefined : { ...decodeCollection(entry), exists: createdAt(name, entry.createRevision) };
  }

  /** Returns undefined only for the default collection, which counts as empty until it is created. */
  async resolve(name: string, consistency?: Consistency): Promise<StoredCollection | undefined> {
    const found = await this.find(name, consistency);
    if (found === undefined && name !== defaultCollection) throw collectionNotFound(name);
    return found;
  }

  /** Fills in the defaults. An embedding model determines the dimension. */
  async define({ name, dimension, distance, embed }: CollectionRequest): Promise<Collection> {
    const { settings, embedder, now } = this.#deps;
    const { embedding, ...defaults } = settings();
    if (embed === true && embedding === null) throw invalidBody("embed", "needs vectors.embedding in the cluster spec");
    const embeddingModel = embed === false ? null : (embedding?.model ?? null);
    const modelDimension = embeddingModel === null ? undefined : await embedder.probeDimension();
    if (dimension !== undefined && modelDimension !== undefined && dimension !== modelDimension) {
      const fix = `omit it, or set "embed": false to supply your own vectors`;
      throw invalidBody("dimension", `is ${dimension}, but model ${embeddingModel} has ${modelDimension}; ${fix}`);
    }
    return {
      name,
      uid: randomBytes(8).toString("hex"),
      embeddingModel,
      createdAt: new Date(now()).toISOString(),
      dimension: modelDimension ?? dimension ?? defaults.dimension,
      distance: distance ?? defaults.distance,
    };
  }

  /** Returns undefined if the name is taken. */
  async create(collection: Collection): Promise<StoredCollection | undefined> {
    const { store, capacity, barrier } = this.#deps;
    const key = collectionKey(collection.name);
    const { succeeded, revision } = await this.#creation.runExclusive(async () => {
      const { entries } = await store.range({ prefix: collectionsPrefix, keysOnly: true });
      if (!entries.some((entry) => entry.key === key)) await capacity.admitCollection(entries.length);
      return store.txn({
        compare: [createdAt(collection.name, 0)],
        then: [{ operation: "put", key, value: encodeCollection(collection) }],
      });
    });
    if (!succeeded) return undefined;
    await barrier.acknowledge(revision);
    return { ...collection, exists: createdAt(collection.name, revision) };
  }

  /** The documents become unreachable at once, and are removed in the background. */
  async delete(name: string): Promise<void> {
    const { store, barrier } = this.#deps;
    const collection = await this.find(name);
    if (collection === undefined) throw collectionNotFound(name);
    const { succeeded, revision } = await store.txn({
      compare: [collection.exists],
      then: [
        { operation: "delete", key: collectionKey(name) },
        { operation: "put", key: droppedPrefix + collection.uid, value: "" },
      ],
    });
    if (!succeeded) throw collectionNotFound(name);
    await barrier.acknowledge(revision);
  }
}

export function collectionExists(name: string): Error {
  return vectorProblem("collection-exists", `collection ${JSON.stringify(name)} already exists`);
}

function createdAt(name: string, revision: number): Compare {
  return { key: collectionKey(name), target: "createRevision", operator: "=", value: revision };
}
