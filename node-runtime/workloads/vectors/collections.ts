/** Creates, resolves, renames and deletes collections in the store. */
import { randomBytes } from "node:crypto";
import { Mutex } from "../../common/mutex.ts";
import type { Compare, Consistency, Entry, Operation } from "../../store/store.ts";
import { allNodesSupport } from "../format-version.ts";
import type { VectorContext } from "./context.ts";
import type { IndexedCollection } from "./engine.ts";
import {
  aliasesKey,
  collectionKey,
  collectionsPrefix,
  decodeAliases,
  decodeCollection,
  droppedPrefix,
  encodeAliases,
  encodeCollection,
  sparseFormat,
} from "./layout.ts";
import { collectionDeleted, collectionExists, collectionNotFound, invalidBody, vectorProblem } from "./problems.ts";
import { allowsName, requireName, requireNoFilter, type Scope } from "./scope.ts";
import type { Collection, Distance } from "./types.ts";

/** The collection of requests that name none. The first valid write creates it. */
export const defaultCollection = "default";

export interface CollectionRequest {
  readonly name: string;
  readonly dimension?: number | undefined;
  readonly distance?: Distance | undefined;
  readonly embed?: boolean | undefined;
  readonly vectorName?: string | undefined;
  readonly sparseVectors?: Collection["sparseVectors"];
}

export interface StoredCollection extends Collection {
  /** True in a transaction only while this collection exists under this name, unchanged. */
  readonly exists: Compare;
}

interface StoredAliases {
  readonly targets: ReadonlyMap<string, string>;
  /** True in a transaction only while no alias has changed. */
  readonly unchanged: Compare;
}

export class Collections {
  readonly #deps: VectorContext;
  /** Concurrent creations must not exceed the limit together. */
  readonly #creation = new Mutex();

  constructor(deps: VectorContext) {
    this.#deps = deps;
  }

  /** Follows an alias. Returns undefined only for the default collection, which counts as empty until it is created. */
  async resolve(scope: Scope, name: string, consistency?: Consistency): Promise<StoredCollection | undefined> {
    const found = await this.#find(scope, name, consistency);
    requireUsable(name, found);
    return found;
  }

  /** Like {@link resolve}, from the engine's copy, without a read from the store. The caller has passed the read barrier. */
  async useIndexed<Result>(
    scope: Scope,
    name: string,
    read: (indexed: IndexedCollection | undefined) => Promise<Result>,
  ): Promise<Result> {
    const indexed = this.findIndexed(scope, name);
    requireUsable(name, indexed?.collection);
    try {
      return await read(indexed);
    } catch (error) {
      // An alias may have been switched, and its previous collection deleted, during the read.
      if (this.findIndexed(scope, name)?.collection.uid === indexed?.collection.uid) throw error;
      return this.useIndexed(scope, name, read);
    }
  }

  /** Also finds a collection whose import has not finished. */
  findIndexed(scope: Scope, name: string): IndexedCollection | undefined {
    const { collections, aliases } = this.#deps.engine;
    requireName(scope, name);
    const target = collections.has(name) ? name : (aliases.get(name) ?? name);
    requireName(scope, name, target);
    return collections.get(target);
  }

  async readAliases(consistency: Consistency = "linearizable"): Promise<StoredAliases> {
    const entry = await this.#deps.store.get(aliasesKey, { consistency });
    return {
      targets: decodeAliases(entry?.value),
      unchanged: { key: aliasesKey, target: "modRevision", operator: "=", value: entry?.modRevision ?? 0 },
    };
  }

  /** Neither follows aliases nor checks a scope. */
  async get(name: string, consistency: Consistency = "linearizable"): Promise<StoredCollection | undefined> {
    const entry = await this.#deps.store.get(collectionKey(name), { consistency });
    return entry === null ? undefined : toStoredCollection(entry);
  }

  async #find(scope: Scope, name: string, consistency?: Consistency): Promise<StoredCollection | undefined> {
    requireName(scope, name);
    let found = await this.get(name, consistency);
    // The alias may be switched, and its previous collection deleted, between the two reads.
    for (let missing: string | undefined; found === undefined;) {
      const target = (await this.readAliases(consistency)).targets.get(name);
      // A rename may have turned the alias into a collection.
      if (target === undefined) return this.get(name, consistency);
      if (target === missing) throw collectionNotFound(name);
      requireName(scope, name, target);
      found = await this.get(target, consistency);
      missing = target;
    }
    return found;
  }

  /** Fills in the defaults. An embedding model determines the dimension. */
  async define({
    name,
    dimension,
    distance,
    embed,
    vectorName,
    sparseVectors = {},
  }: CollectionRequest): Promise<Collection> {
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
      vectorName,
      ...(Object.keys(sparseVectors).length > 0 && { sparseVectors }),
      createdAt: new Date(now()).toISOString(),
      dimension: modelDimension ?? dimension ?? defaults.dimension,
      distance: distance ?? defaults.distance,
    };
  }

  /** @throws ApiProblem `collection-exists` if a collection or an alias has the name */
  async create(scope: Scope, request: CollectionRequest): Promise<StoredCollection> {
    requireName(scope, request.name);
    requireNoFilter(scope, "create collections");
    const created = await this.insert(await this.define(request));
    if (created === undefined) throw collectionExists(request.name);
    return created;
  }

  /** The caller has checked the scope. Returns undefined if the name is taken. */
  async insert(collection: Collection): Promise<StoredCollection | undefined> {
    const { store, capacity, barrier } = this.#deps;
    if (collection.sparseVectors !== undefined && !allNodesSupport(this.#deps, sparseFormat))
      throw vectorProblem("index-unavailable", "sparse vectors are available once all nodes are upgraded and running");
    const key = collectionKey(collection.name);
    const revision = await this.#creation.runExclusive(async () => {
      for (;;) {
        const { targets, unchanged } = await this.readAliases();
        const { entries } = await store.range({ prefix: collectionsPrefix, keysOnly: true });
        if (targets.has(collection.name) || entries.some((entry) => entry.key === key)) return undefined;
        await capacity.admitCollection(entries.length);
        const result = await store.txn({
          compare: [noCollection(collection.name), unchanged],
          then: [putCollection(collection)],
        });
        if (result.succeeded) return result.revision;
      }
    });
    if (revision === undefined) return undefined;
    await barrier.acknowledge(revision);
    return { ...collection, exists: storedAt(collection.name, revision) };
  }

  /** Makes an imported collection usable. The caller must acknowledge the returned revision. */
  async completeImport({ isImporting: _, exists, ...collection }: StoredCollection): Promise<number> {
    const { succeeded, revision } = await this.#deps.store.txn({
      compare: [exists],
      then: [putCollection(collection)],
    });
    if (!succeeded) throw collectionDeleted(collection.name);
    return revision;
  }

  /**
   * Renames a collection atomically, and deletes nothing. Its aliases follow it, and those of the new name keep that name.
   * @param existingTo the name that a collection called `to` gets
   */
  async rename(scope: Scope, name: string, to: string, existingTo?: string): Promise<void> {
    const { store, barrier } = this.#deps;
    requireNoFilter(scope, "rename collections");
    const names = existingTo === undefined ? [name, to] : [name, to, existingTo];
    for (const each of names) requireName(scope, each);
    if (new Set(names).size < names.length) throw invalidBody("to", "the names must all be different");
    for (;;) {
      const { targets, unchanged } = await this.readAliases();
      for (const each of names) requireName(scope, each, targets.get(each));
      const found = await Promise.all(names.map((each) => this.get(each)));
      const [source, existing, occupant] = found;
      if (source === undefined) throw collectionNotFound(name);
      for (const each of [source, existing]) if (each !== undefined) requireUsable(each.name, each);
      if ((targets.get(to) ?? name) !== name) throw collectionExists(to, "remove the alias with POST /api/v1/aliases");
      // In this order, no collection has two names for a member that applies the events one by one.
      const then: Operation[] = [
        { operation: "delete", key: collectionKey(name) },
        putCollection({ ...source, name: to }),
      ];
      if (existing !== undefined) {
        if (existingTo === undefined) throw collectionExists(to, "set rename_existing_to");
        if (occupant !== undefined || targets.has(existingTo))
          throw collectionExists(existingTo, "choose another name");
        then.push(putCollection({ ...existing, name: existingTo }));
      }
      const aliases = new Map([...targets].map(([alias, target]) => [alias, target === name ? to : target]));
      aliases.delete(to);
      then.push({ operation: "put", key: aliasesKey, value: encodeAliases(aliases) });
      const compare = [unchanged, ...names.map((each, at) => found[at]?.exists ?? noCollection(each))];
      const { succeeded, revision } = await store.txn({ compare, then });
      if (succeeded) return barrier.acknowledge(revision);
    }
  }

  /** @param removesAliases those that the scope allows, instead of rejecting the request */
  async delete(scope: Scope, name: string, { removesAliases = false } = {}): Promise<void> {
    requireNoFilter(scope, "delete collections");
    const collection = await this.#find(scope, name);
    if (collection === undefined) throw collectionNotFound(name);
    // If the alias is switched meanwhile, its previous collection must not be deleted.
    if (collection.name !== name) {
      throw vectorProblem(
        "collection-aliased",
        `${name} is an alias of ${collection.name}; remove it with POST /api/v1/aliases`,
      );
    }
    if (!(await this.drop(collection, (alias) => removesAliases && allowsName(scope, alias))))
      throw collectionNotFound(name);
  }

  /**
   * The documents become unreachable at once, and are removed in the background. The caller has checked the scope.
   * @returns false if the collection is already gone
   */
  async drop({ name, uid }: Collection, mayRemove: (alias: string) => boolean = () => false): Promise<boolean> {
    const { store, barrier } = this.#deps;
    for (;;) {
      const [current, { targets, unchanged }] = await Promise.all([this.get(name), this.readAliases()]);
      if (current?.uid !== uid) return false;
      const aliases = new Map([...targets].filter(([alias, target]) => target !== name || !mayRemove(alias)));
      if (new Set(aliases.values()).has(name)) {
        throw vectorProblem(
          "collection-aliased",
          `an alias points to collection ${name}; switch or remove it first with POST /api/v1/aliases`,
        );
      }
      const { succeeded, revision } = await store.txn({
        compare: [current.exists, unchanged],
        then: [
          { operation: "delete", key: collectionKey(name) },
          { operation: "put", key: droppedPrefix + uid, value: "" },
          { operation: "put", key: aliasesKey, value: encodeAliases(aliases) },
        ],
      });
      if (!succeeded) continue;
      await barrier.acknowledge(revision);
      return true;
    }
  }
}

export function toStoredCollection(entry: Entry): StoredCollection {
  const collection = decodeCollection(entry);
  return { ...collection, exists: storedAt(collection.name, entry.modRevision) };
}

/** True in a transaction only while no collection has the name. */
export function noCollection(name: string): Compare {
  return storedAt(name, 0);
}

export function putCollection(collection: Collection): Operation {
  return { operation: "put", key: collectionKey(collection.name), value: encodeCollection(collection) };
}

function requireUsable(name: string, collection: Collection | undefined): void {
  if (collection === undefined && name !== defaultCollection) throw collectionNotFound(name);
  if (collection?.isImporting !== true) return;
  const fix = "if the import was interrupted, delete the collection and import it again";
  throw vectorProblem("collection-incomplete", `the import of collection ${name} has not finished; ${fix}`);
}

function storedAt(name: string, revision: number): Compare {
  return { key: collectionKey(name), target: "modRevision", operator: "=", value: revision };
}
