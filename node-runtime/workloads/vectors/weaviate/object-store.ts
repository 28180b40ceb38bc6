/** Writes, deletes and reads the objects of documents. Every operation is idempotent. */
import { digestValue } from "../../../store/offloaded-store.ts";
import { decodeDocument, toBytes } from "../layout.ts";
import type { Collection } from "../types.ts";
import { RestError, type WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";
import { containsAny } from "./filters.ts";
import type { BatchObject, SearchRequest, SearchResult } from "./generated/messages.ts";
import * as methods from "./generated/methods.ts";
import {
  defineClass,
  encodeId,
  measureObject,
  readValue,
  readVersion,
  toClassName,
  toObject,
  toUuid,
  type Version,
} from "./objects.ts";

export interface VersionedValue extends Version {
  readonly value: string;
}

export interface ExpectedValue extends Version {
  readonly digest: string;
}

/** The stored values of 100 of the largest documents fit into one gRPC response. */
export const objectsPerCall = 100;

/** With its terms and keywords, an object can be 100 times as large as its document. Weaviate indexes this much in seconds. */
const bytesPerWrite = 2 * 1024 * 1024;
const timeoutMilliseconds = 60_000;

export function* toChunks<Item>(items: readonly Item[], size = objectsPerCall): Generator<Item[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}

/** A batch ends with the object that reaches {@link bytesPerWrite}. */
function* toBatches(uid: string, documents: readonly VersionedValue[]): Generator<BatchObject[]> {
  let batch: BatchObject[] = [];
  let bytes = 0;
  for (const document of documents) {
    const object = toObject(uid, document, document.value);
    bytes += measureObject(object);
    if (batch.push(object) < objectsPerCall && bytes < bytesPerWrite) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

/** Reads one replica of each shard. By default, the results have only what `readVersion` needs. */
export async function searchObjects(
  client: WeaviateClient,
  uid: string,
  query: SearchRequest,
  timeout = timeoutMilliseconds,
): Promise<SearchResult[]> {
  const request: SearchRequest = {
    collection: toClassName(uid),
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
  readonly #deps: WeaviateDeps;
  /** The UIDs of the classes that are known to exist. */
  readonly #classes = new Set<string>();

  constructor(deps: WeaviateDeps) {
    this.#deps = deps;
  }

  /** A class starts with the replicas that the running instances can hold. The others are added later. */
  async ensureClass(collection: Collection): Promise<void> {
    if (this.#classes.has(collection.uid)) return;
    const { pool, settings } = this.#deps;
    const candidates = pool.expected.filter(({ name, state }) => state === "active" && pool.readiness(name) !== "down");
    const factor = Math.max(1, Math.min(settings().weaviate.replicationFactor, candidates.length));
    await pool.use(async (client) => {
      if (await client.hasClass(toClassName(collection.uid))) return;
      await client.rest("POST", "schema", defineClass(collection, settings(), factor)).catch((error: unknown) => {
        if (!(error instanceof RestError && error.message.includes("already exists"))) throw error;
      });
    });
    this.#classes.add(collection.uid);
  }

  async put(collection: Collection, documents: readonly VersionedValue[]): Promise<void> {
    for (const objects of toBatches(collection.uid, documents)) await this.#putObjects(collection, objects);
  }

  /** Writes and deletes empty objects, which no search returns. Their UUIDs spread them over the shards. */
  async probeWrites(collection: Collection): Promise<void> {
    // No document has the empty ID, so a repair deletes any that remain.
    const versions = Array.from({ length: objectsPerCall }, (_, at) => ({ id: "", revision: at + 1 }));
    const objects = versions.map((version) => ({ collection: toClassName(collection.uid), uuid: toUuid(version) }));
    await this.#putObjects(collection, objects);
    await this.delete(collection, versions);
  }

  async delete(collection: Collection, versions: readonly Version[]): Promise<void> {
    for (const chunk of toChunks(versions, 500)) {
      await this.ensureClass(collection);
      const request = { collection: toClassName(collection.uid), filters: containsAny("_id", chunk.map(toUuid)) };
      await this.#write(collection.uid, async (client, level, signal) => {
        const { failed } = await client.call(
          methods.batchDelete,
          { ...request, consistency_level: level },
          timeoutMilliseconds,
          signal,
        );
        if (failed !== "0") throw new Error(`Weaviate could not delete ${failed} documents`);
      });
    }
  }

  /** Returns the values that the replicas behind one instance have, and undefined for missing or corrupted ones. */
  async readFrom(
    client: WeaviateClient,
    uid: string,
    wanted: readonly ExpectedValue[],
  ): Promise<(string | undefined)[]> {
    const values: (string | undefined)[] = [];
    for (const chunk of toChunks(wanted)) {
      const uuids = chunk.map(toUuid);
      const results = await searchObjects(client, uid, {
        ...selectObjects(uuids),
        properties: { non_ref_properties: ["head"] },
        metadata: { uuid: true, vector: true },
      });
      const found = new Map(results.map((result) => [result.metadata.id, readValue(result)]));
      for (const [at, { digest }] of chunk.entries()) {
        const value = found.get(uuids[at] ?? "");
        values.push(value !== undefined && digestValue(value) === digest ? value : undefined);
      }
    }
    return values;
  }

  /** Like {@link readFrom}, and also checks that each vector is in the index. */
  async inspect(
    client: WeaviateClient,
    uid: string,
    wanted: readonly ExpectedValue[],
  ): Promise<({ value: string; isIndexed: boolean } | undefined)[]> {
    const values = await this.readFrom(client, uid, wanted);
    const vectors = values.map((value) => (value === undefined ? null : decodeDocument(value).vector));
    const unindexed = new Set(wanted.filter((_, at) => vectors[at] !== null).map(toUuid));
    // A search with a narrow filter compares every match that the index has, so any query vector finds them all.
    const near = { vector_bytes: toBytes(vectors.find(Boolean) ?? new Float32Array()) };
    for (const uuids of toChunks([...unindexed])) {
      const results = await searchObjects(client, uid, { ...selectObjects(uuids), near_vector: near });
      for (const { metadata } of results) unindexed.delete(metadata.id);
    }
    return wanted.map((each, at) =>
      values[at] === undefined ? undefined : { value: values[at], isIndexed: !unindexed.has(toUuid(each)) },
    );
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
        for (const [at, value] of (await this.readFrom(client, uid, missing)).entries()) {
          values.set(missing[at] as ExpectedValue, value);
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
    const query = { filters: containsAny("key", ids.map(encodeId)), limit: 100 + 4 * ids.length };
    return (await searchObjects(client, uid, query)).map(readVersion);
  }

  /**
   * Lists all objects of a collection.
   * @param through default: any ready instance
   */
  async *scan(uid: string, through?: WeaviateClient): AsyncGenerator<Version[], void> {
    for (let after = "00000000-0000-0000-0000-000000000000"; ;) {
      const page = { limit: objectsPerCall, after };
      const results = await this.#deps.pool.use((client) => searchObjects(client, uid, page), through && [through]);
      const last = results.at(-1);
      if (last === undefined) return;
      yield results.map(readVersion);
      after = last.metadata.id;
    }
  }

  async #putObjects(collection: Collection, objects: BatchObject[]): Promise<void> {
    await this.ensureClass(collection);
    await this.#write(collection.uid, async (client, level, signal) => {
      const request = { objects, consistency_level: level };
      const [failure] = (await client.call(methods.batchObjects, request, timeoutMilliseconds, signal)).errors;
      if (failure !== undefined) throw new Error(`Weaviate rejected a document: ${failure.error}`);
    });
  }

  /** A search reads one replica, so a write waits for all replicas unless one of them is down. */
  async #write(
    uid: string,
    work: (client: WeaviateClient, level: "ALL" | "QUORUM", signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { pool } = this.#deps;
    try {
      await pool.use(async (client) => {
        await client.leaderChecked;
        await work(client, pool.isComplete ? "ALL" : "QUORUM", pool.outage);
      });
    } catch (error) {
      this.#classes.delete(uid);
      throw error;
    }
  }
}
