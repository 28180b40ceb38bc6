/** Writes and deletes documents. A write is acknowledged only after the store has committed it. */
import { type Quota, quotaExceeded } from "../../http/access/quotas.ts";
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem } from "../../http/problem.ts";
import { StoreFullError } from "../../store/errors.ts";
import type { Compare, Operation, TxnResult } from "../../store/store.ts";
import type { VectorContext } from "./context.ts";
import type { Collections, StoredCollection } from "./collections.ts";
import { type DocumentError, type DocumentInput, type ParsedWrite, rejectDocuments } from "./input/documents.ts";
import { checkVector } from "./input/vector.ts";
import { documentKey, encodeDocument, readContent } from "./layout.ts";
import { vectorProblem } from "./problems.ts";
import type { Collection, Filter } from "./types.ts";

interface WriterDeps extends VectorContext {
  /** Converts the revisions in the index to those of `store`. */
  readonly revisionShift: () => number;
  readonly collections: Collections;
}

export interface WriteOptions {
  /** Writes the valid documents even if others are invalid. */
  readonly partial: boolean;
  readonly quota: Quota | undefined;
  readonly signal: AbortSignal;
}

export interface WriteResult {
  readonly written: number;
  /** By position in the request. Null for a rejected document. */
  readonly ids: (string | null)[];
  readonly errors: DocumentError[];
}

/** Below the limits of both stores, and of the replication to standbys. */
const maxTransactionBytes = 1024 * 1024;

const maxDeletePasses = 3;

export class Writer {
  readonly #deps: WriterDeps;

  constructor(deps: WriterDeps) {
    this.#deps = deps;
  }

  async upsert(name: string, request: ParsedWrite, options: WriteOptions): Promise<WriteResult> {
    const { collections, capacity, engine, quotas, now } = this.#deps;
    const existing = await collections.resolve(name);
    const collection = existing ?? (await collections.define({ name }));
    const { documents, errors, ids } = validate(request, collection);
    if (errors.length > 0 && (!options.partial || documents.length === 0)) throw rejectDocuments(errors, request);
    if (documents.length === 0) return { written: 0, ids, errors };

    engine.requireWritable?.(collection.uid);
    const vectors = documents.filter((document) => document.vector !== null || needsEmbedding(document, collection));
    const bytes = documents.reduce((sum, document) => sum + estimateSize(document, collection), 0);
    const documentIds = documents.map(({ id }) => id);
    using reservation = await capacity.reserve(collection, documentIds, vectors.length, bytes);
    const { quota, signal } = options;
    const takenAt = now();
    if (quota !== undefined && !(await quotas.take(quota, documents.length))) {
      throw quotaExceeded(quota, quotas.resetsAt(), now());
    }
    let written = 0;
    try {
      const ready = await this.#embed(documents, collection, signal);
      const target = existing ?? (await collections.create(collection));
      if (target !== undefined) {
        let indexed = Promise.resolve();
        for (const chunk of this.#split(ready, collection)) {
          signal.throwIfAborted();
          const { revision } = await this.#commit(target, chunk);
          const chunkIds = documentIds.slice(written, written + chunk.length);
          written += chunk.length;
          this.#deps.metrics.written.inc(chunk.length);
          // The index works on one transaction while the store commits the next.
          await indexed;
          indexed = this.#deps.barrier.acknowledge(revision).then(() => {
            reservation.settle(chunk.length);
            engine.requireAccepted?.(collection.uid, chunkIds);
          });
          // It is awaited after the next commit.
          indexed.catch(() => undefined);
        }
        await indexed;
        return { written, ids, errors };
      }
    } catch (error) {
      throw this.#explain(error, written, documents.length);
    } finally {
      if (quota !== undefined) quotas.refund(quota, takenAt, documents.length - written);
    }
    // A concurrent request has created the default collection, possibly with other settings.
    reservation.settle(documents.length);
    return await this.upsert(name, request, options);
  }

  /** @returns the number of documents that existed */
  async deleteIds(name: string, ids: readonly string[], signal?: AbortSignal): Promise<number> {
    const collection = await this.#deps.collections.resolve(name);
    if (collection === undefined) return 0;
    let deleted = 0;
    for (const chunk of this.#slice([...new Set(ids)])) {
      signal?.throwIfAborted();
      const operations = chunk.map((id): Operation => ({ operation: "delete", key: documentKey(collection.uid, id) }));
      deleted += await this.#countDeleted(await this.#commit(collection, operations));
    }
    return deleted;
  }

  /** A document that is rewritten during a pass may no longer match, so it is left to the next pass. */
  async deleteMatching(name: string, filter: Filter, signal: AbortSignal): Promise<number> {
    const collection = await this.#deps.collections.resolve(name);
    if (collection === undefined) return 0;
    let total = 0;
    for (let pass = 0; pass < maxDeletePasses; pass += 1) {
      const { matched, deleted } = await this.#deletePass(collection, filter, signal);
      total += deleted;
      if (deleted === matched) break;
    }
    return total;
  }

  async #deletePass(
    { uid }: Collection,
    filter: Filter,
    signal: AbortSignal,
  ): Promise<{ matched: number; deleted: number }> {
    const { barrier, engine, revisionShift } = this.#deps;
    await barrier.pass("quorum", () => signal);
    let [matched, deleted] = [0, 0];
    for (let after: string | undefined = ""; after !== undefined;) {
      const query = { uid, filter, after, limit: 10_000, deadline: Date.now() + this.#deps.settings().requestTimeout };
      const matches: { id: string; revision: number }[] = await engine.listRevisions(query);
      for (const chunk of this.#slice(matches)) {
        signal.throwIfAborted();
        deleted += await this.#deleteUnchanged(
          chunk.map(({ id, revision }) => ({ key: documentKey(uid, id), revision: revision + revisionShift() })),
        );
      }
      matched += matches.length;
      after = matches.at(-1)?.id;
    }
    return { matched, deleted };
  }

  async #deleteUnchanged(documents: readonly { key: string; revision: number }[]): Promise<number> {
    const result = await this.#deps.store.txn({
      compare: documents.map(({ key, revision }): Compare => ({
        key,
        target: "modRevision",
        operator: "=",
        value: revision,
      })),
      then: documents.map(({ key }): Operation => ({ operation: "delete", key })),
    });
    if (result.succeeded || documents.length === 1) return this.#countDeleted(result);
    const counts = await Promise.all(documents.map((document) => this.#deleteUnchanged([document])));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  async #countDeleted({ results, revision }: TxnResult): Promise<number> {
    const deleted = results.reduce((sum, result) => sum + (result.operation === "delete" ? result.deleted : 0), 0);
    this.#deps.metrics.deleted.inc(deleted);
    await this.#deps.barrier.acknowledge(revision);
    return deleted;
  }

  /** Embeds everything before the first write, so that a failing endpoint changes nothing. */
  async #embed(documents: DocumentInput[], collection: Collection, signal: AbortSignal): Promise<DocumentInput[]> {
    const missing = documents.filter((document) => needsEmbedding(document, collection));
    if (missing.length === 0) return documents;
    const texts = missing.map(({ content }) => readContent(content) ?? "");
    const vectors = await this.#deps.embedder.embed(collection, texts, signal);
    const embedded = new Map(missing.map((document, at) => [document, vectors[at]]));
    return documents.map((document) => ({ ...document, vector: embedded.get(document) ?? document.vector }));
  }

  *#split(documents: readonly DocumentInput[], { uid }: Collection): Generator<Operation[]> {
    const { transactionSize } = this.#deps.settings().writes;
    let chunk: Operation[] = [];
    let bytes = 0;
    for (const document of documents) {
      const [key, value] = [documentKey(uid, document.id), encodeDocument(document)];
      const size = Buffer.byteLength(key) + Buffer.byteLength(value);
      if (chunk.length === transactionSize || (chunk.length > 0 && bytes + size > maxTransactionBytes)) {
        yield chunk;
        [chunk, bytes] = [[], 0];
      }
      chunk.push({ operation: "put", key, value });
      bytes += size;
    }
    yield chunk;
  }

  *#slice<Item>(items: readonly Item[]): Generator<Item[]> {
    const { transactionSize } = this.#deps.settings().writes;
    for (let at = 0; at < items.length; at += transactionSize) yield items.slice(at, at + transactionSize);
  }

  async #commit(collection: StoredCollection, operations: readonly Operation[]): Promise<TxnResult> {
    const result = await this.#deps.store.txn({ compare: [collection.exists], then: operations });
    if (result.succeeded) return result;
    throw vectorProblem("collection-not-found", `collection ${collection.name} was deleted during the request`);
  }

  /** A batch spans several transactions, so the error must say how far it got. */
  #explain(error: unknown, written: number, total: number): unknown {
    const cause =
      error instanceof StoreFullError ? this.#deps.capacity.reject({ reason: "store", detail: error.message }) : error;
    if (written === 0) return cause;
    const { code, title, statusCode: status, message, headers, members } = toProblem(cause);
    const detail = `${message}; ${written} of ${total} documents were written, and it is safe to resend documents that have IDs`;
    const extras = { headers, members: { ...members, outcome: "unknown", written }, cause };
    return new ApiProblem({ code, title, status }, detail, extras);
  }
}

/** Adds the checks that depend on the collection. Of several valid documents with one ID, the last is written. */
function validate(
  request: ParsedWrite,
  collection: Collection,
): Omit<WriteResult, "written"> & { documents: DocumentInput[] } {
  const errors = [...request.errors];
  const ids = Array.from<unknown, string | null>({ length: request.count }, () => null);
  const latest = new Map<string, DocumentInput>();
  for (const document of request.documents) {
    const { index, id, vector } = document;
    const message = vector === null ? undefined : checkVector(vector, collection);
    if (message !== undefined) {
      errors.push({ index, id: document.hasId ? id : null, field: "vector", message });
      continue;
    }
    ids[index] = id;
    latest.set(id, document);
  }
  return { documents: [...latest.values()], ids, errors: errors.sort((left, right) => left.index - right.index) };
}

function needsEmbedding({ vector, content }: DocumentInput, { embeddingModel }: Collection): boolean {
  return vector === null && embeddingModel !== null && content !== null && content.length > 0;
}

function estimateSize(document: DocumentInput, collection: Collection): number {
  const hasVector = document.vector !== null || needsEmbedding(document, collection);
  return (
    Buffer.byteLength(document.content ?? "") + document.metadata.length + (hasVector ? 6 * collection.dimension : 0)
  );
}
