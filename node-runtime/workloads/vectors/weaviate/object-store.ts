/** Writes, deletes and reads the objects of documents. Every operation is idempotent. */
import { LRUCache } from "lru-cache";
import { digestValue } from "../../../store/offloaded-store.ts";
import { toChunks } from "../chunks.ts";
import { decodeDocument } from "../layout.ts";
import type { Collection } from "../types.ts";
import { type ClassSettings, toClassName } from "./classes.ts";
import { RestError, type WeaviateClient } from "./client.ts";
import { createClass } from "./create-class.ts";
import type { WeaviateDeps } from "./deps.ts";
import { placeVectors } from "./duplicates.ts";
import { containsAny, selectIds } from "./filters.ts";
import type { BatchObject, SearchRequest, SearchResult } from "./generated/messages.ts";
import * as methods from "./generated/methods.ts";
import {
  measureObject,
  readValue,
  readVersion,
  toObject,
  toUuid,
  type Version,
  type VersionedValue,
} from "./objects.ts";

export type { VersionedValue };

/** A second class that receives the writes of a collection. */
export interface ClassCopy {
  readonly uid: string;
  readonly objects: ObjectStore;
  hasFailed: boolean;
  /** Whether a failure fails the write, because the copy is about to replace the class. */
  isRequired: boolean;
}

export interface StoredObject {
  readonly value: string;
  /** The vector in the graph, which may be displaced. Empty if there is none. */
  readonly vector: Buffer;
}

export interface ExpectedValue extends Version {
  readonly digest: string;
}

/** The stored values of 100 of the largest documents fit into one gRPC response. */
export const objectsPerCall = 100;

/** With its terms and keywords, an object can be 100 times as large as its document. Weaviate indexes this much in seconds. */
const bytesPerWrite = 2 * 1024 * 1024;
const timeoutMilliseconds = 60_000;

/** Reads one replica of each shard. By default, the results have only what `readVersion` needs. */
export async function searchObjects(
  client: WeaviateClient,
  className: string,
  query: SearchRequest,
  timeout = timeoutMilliseconds,
): Promise<SearchResult[]> {
  const request: SearchRequest = {
    collection: className,
    consistency_level: "ONE",
    uses_127_api: true,
    // Without this list, Weaviate would return all properties.
    properties: { non_ref_properties: ["key"] },
    metadata: { uuid: true },
    ...query,
  };
  return (await client.call(methods.search, request, timeout)).results;
}

export function selectObjects(uuids: readonly string[]): SearchRequest {
  return { limit: uuids.length, filters: containsAny("_id", uuids) };
}

export class ObjectStore {
  copy: ClassCopy | undefined;
  /** The names of the instances that were down during a write. The reader removes them. */
  readonly skipped = new Set<string>();
  /**
   * Counts the batches in which an object has failed. Weaviate may have stored that object without indexing it, for example
   * during a change of its class, and does not index it if it is written again.
   */
  failedBatches = 0;
  /** The UUIDs of those objects, which a filter may not find. */
  readonly #failed = new LRUCache<string, true>({ max: 10_000 });
  readonly #deps: WeaviateDeps;
  readonly #class: ClassSettings | undefined;
  /** The names of the classes that are known to exist. */
  readonly #existing = new Set<string>();

  /** @param fixedClass default: the current class of each collection */
  constructor(deps: WeaviateDeps, fixedClass?: ClassSettings) {
    this.#deps = deps;
    this.#class = fixedClass;
  }

  async ensureClass(collection: Collection): Promise<void> {
    if (this.#existing.has(this.getName(collection.uid))) return;
    const getClass = (): ClassSettings => this.getClass(collection.uid);
    this.#existing.add(await this.#deps.pool.use((client) => createClass(this.#deps, client, collection, getClass)));
  }

  put(collection: Collection, documents: readonly VersionedValue[]): Promise<void> {
    return this.#withCopy(collection, (store) => store.#put(collection, documents));
  }

  /** Writes and deletes empty objects, which no search returns. Their UUIDs spread them over the shards. */
  async probeWrites(collection: Collection): Promise<void> {
    // No document has the empty ID, so a repair deletes any that remain.
    const versions = Array.from({ length: objectsPerCall }, (_, at) => ({ id: "", revision: at + 1 }));
    await this.ensureClass(collection);
    const name = this.getName(collection.uid);
    await this.#putObjects(
      name,
      versions.map((version) => ({ collection: name, uuid: toUuid(version) })),
    );
    await this.#delete(collection, versions);
  }

  delete(collection: Collection, versions: readonly Version[]): Promise<void> {
    return this.#withCopy(collection, (store) => store.#delete(collection, versions));
  }

  async #delete(collection: Collection, versions: readonly Version[]): Promise<void> {
    for (const chunk of toChunks(versions, 500)) {
      await this.ensureClass(collection);
      const request = { collection: this.getName(collection.uid), filters: containsAny("_id", chunk.map(toUuid)) };
      await this.#write(request.collection, async (client, level, signal) => {
        const { failed } = await client.call(
          methods.batchDelete,
          { ...request, consistency_level: level },
          timeoutMilliseconds,
          signal,
        );
        if (failed !== "0") throw new Error(`Weaviate could not delete ${failed} documents`);
      });
    }
    await this.deleteUnindexed(
      collection,
      versions.filter((each) => this.#failed.size > 0 && this.#failed.has(toUuid(each))),
    );
  }

  /** Deletes objects one at a time, which also works if Weaviate has not indexed them. */
  async deleteUnindexed({ uid }: Collection, versions: readonly Version[]): Promise<void> {
    const name = this.getName(uid);
    for (const uuid of versions.map(toUuid)) {
      await this.#write(name, async (client, level) => {
        await client.rest("DELETE", `objects/${name}/${uuid}?consistency_level=${level}`).catch((error: unknown) => {
          if (!(error instanceof RestError && error.message.includes(": 404 "))) throw error;
        });
      });
      this.#failed.delete(uuid);
    }
  }

  /** Returns the objects that the replicas behind one instance have, and undefined for missing or corrupted ones. */
  async readFrom(
    client: WeaviateClient,
    uid: string,
    wanted: readonly ExpectedValue[],
  ): Promise<(StoredObject | undefined)[]> {
    const objects: (StoredObject | undefined)[] = [];
    for (const chunk of toChunks(wanted)) {
      const uuids = chunk.map(toUuid);
      const results = await searchObjects(client, this.getName(uid), {
        ...selectObjects(uuids),
        properties: { non_ref_properties: ["head"] },
        metadata: { uuid: true, vector: true },
      });
      const found = new Map(
        results.map((result) => [
          result.metadata.id,
          { value: readValue(result), vector: result.metadata.vector_bytes },
        ]),
      );
      for (const [at, { digest }] of chunk.entries()) {
        const object = found.get(uuids[at] ?? "");
        objects.push(object !== undefined && digestValue(object.value) === digest ? object : undefined);
      }
    }
    return objects;
  }

  /** Like {@link readFrom}, and also checks that each vector is in the index. */
  async inspect(
    client: WeaviateClient,
    uid: string,
    wanted: readonly ExpectedValue[],
  ): Promise<((StoredObject & { isIndexed: boolean }) | undefined)[]> {
    const objects = await this.readFrom(client, uid, wanted);
    const vectors = objects.map((object) => (object?.vector.length === 0 ? undefined : object?.vector));
    const unindexed = new Set(wanted.filter((_, at) => vectors[at] !== undefined).map(toUuid));
    // A search with a narrow filter compares every match that the index has, so any query vector finds them all.
    const near = { vector_bytes: vectors.find(Boolean) ?? Buffer.alloc(0) };
    for (const uuids of toChunks([...unindexed])) {
      const results = await searchObjects(client, this.getName(uid), { ...selectObjects(uuids), near_vector: near });
      for (const { metadata } of results) unindexed.delete(metadata.id);
    }
    return wanted.map((each, at) => objects[at] && { ...objects[at], isIndexed: !unindexed.has(toUuid(each)) });
  }

  /**
   * Asks the instances in turn, because a replica may be behind.
   * @throws if none of them responds
   */
  async read(uid: string, wanted: readonly ExpectedValue[]): Promise<(string | undefined)[]> {
    const values = new Map<ExpectedValue, string | undefined>();
    let failure = new Error("no Weaviate instance is ready");
    for (const client of this.#deps.pool.ready) {
      const missing = wanted.filter((each) => values.get(each) === undefined);
      if (missing.length === 0) break;
      try {
        for (const [at, object] of (await this.readFrom(client, uid, missing)).entries()) {
          values.set(missing[at] as ExpectedValue, object?.value);
        }
      } catch (error) {
        failure = error as Error;
      }
    }
    if (values.size < wanted.length) throw failure;
    return wanted.map((each) => values.get(each));
  }

  /** Returns all revisions of these documents that the replicas behind one instance have. */
  async listVersions(client: WeaviateClient, uid: string, ids: readonly string[]): Promise<Version[]> {
    const query = { filters: selectIds(ids), limit: 100 + 4 * ids.length };
    return (await searchObjects(client, this.getName(uid), query)).map(readVersion);
  }

  /**
   * Lists all objects of a collection.
   * @param through default: any ready instance
   */
  async *scan(uid: string, through?: WeaviateClient): AsyncGenerator<Version[], void> {
    for (let after = "00000000-0000-0000-0000-000000000000"; ;) {
      const page = { limit: objectsPerCall, after };
      const results = await this.#deps.pool.use(
        (client) => searchObjects(client, this.getName(uid), page),
        through && [through],
      );
      const last = results.at(-1);
      if (last === undefined) return;
      yield results.map(readVersion);
      after = last.metadata.id;
    }
  }

  getClass(uid: string): ClassSettings {
    return this.#class ?? this.#deps.mirror.getClass(uid);
  }

  getName(uid: string): string {
    return toClassName(uid, this.getClass(uid).generation);
  }

  async #withCopy({ uid }: Collection, write: (store: ObjectStore) => Promise<void>): Promise<void> {
    const { copy } = this;
    if (copy?.uid !== uid || copy.objects.getName(uid) === this.getName(uid)) return write(this);
    if (copy.hasFailed && !copy.isRequired) return write(this);
    const [own, copied] = await Promise.allSettled([write(this), write(copy.objects)]);
    // The caller then repeats the write, or records that it was rejected.
    if (own.status === "rejected") throw own.reason;
    if (copied.status === "fulfilled") return;
    copy.hasFailed = true;
    if (!copy.isRequired) return;
    this.failedBatches += 1;
    throw copied.reason;
  }

  /** A batch ends with the object that reaches {@link bytesPerWrite}. */
  async #put(collection: Collection, documents: readonly VersionedValue[]): Promise<void> {
    const { uid } = collection;
    for (const chunk of toChunks(documents)) {
      await this.ensureClass(collection);
      const target = this.getClass(uid);
      const name = this.getName(uid);
      const decoded = chunk.map((version) => ({ version, document: decodeDocument(version.value) }));
      const positions = await placeVectors(collection, target, decoded, (request) =>
        this.#deps.pool.use((client) => searchObjects(client, name, request)),
      );
      let batch: BatchObject[] = [];
      let bytes = 0;
      for (const [at, { version, document }] of decoded.entries()) {
        const object = toObject({ uid, generation: target.generation }, version, document, positions[at]);
        bytes += measureObject(object);
        batch.push(object);
        if (bytes < bytesPerWrite && at < decoded.length - 1) continue;
        await this.#putObjects(name, batch);
        batch = [];
        bytes = 0;
      }
    }
  }

  async #putObjects(className: string, objects: BatchObject[]): Promise<void> {
    await this.#write(className, async (client, level, signal) => {
      const request = { objects, consistency_level: level };
      const { errors } = await client.call(methods.batchObjects, request, timeoutMilliseconds, signal);
      for (const { index } of errors) this.#failed.set(objects[index]?.uuid ?? "", true);
      const [failure] = errors;
      if (failure === undefined) return;
      this.failedBatches += 1;
      throw new Error(`Weaviate rejected a document: ${failure.error}`);
    });
  }

  /** A search reads one replica, so a write waits for all replicas unless one of them is down. */
  async #write(
    className: string,
    work: (client: WeaviateClient, level: "ALL" | "QUORUM", signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { pool } = this.#deps;
    try {
      await pool.use(async (client) => {
        await client.leaderChecked;
        const down = pool.expected.filter(({ name }) => !pool.serves(name));
        for (const { name } of down) this.skipped.add(name);
        await work(client, down.length === 0 ? "ALL" : "QUORUM", pool.outage);
      });
    } catch (error) {
      this.#existing.delete(className);
      throw error;
    }
  }
}
