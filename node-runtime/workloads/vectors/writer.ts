/** Creates and replaces documents. A write is acknowledged only after the store has committed it. */
import type { Quota } from "../../http/access/quotas.ts";
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem } from "../../http/problem.ts";
import { StoreFullError } from "../../store/errors.ts";
import { Batch, toError, type WriteResult } from "./batch.ts";
import type { Capacity } from "./capacity.ts";
import type { Collections, StoredCollection } from "./collections.ts";
import type { VectorContext } from "./context.ts";
import type { Change, Commit, DocumentStore } from "./document-store.ts";
import { describeError, type DocumentInput, type ParsedWrite, rejectDocuments } from "./input/documents.ts";
import { checkSparseNames, checkVector, type DescribeMismatch } from "./input/vector.ts";
import { encodeDocument, estimateBytes, readContent } from "./layout.ts";
import { invalidBody, reviseProblem } from "./problems.ts";
import { hasFilter, mayWrite, outsideFilter, type Scope } from "./scope.ts";
import type { Collection } from "./types.ts";

export interface WriterDeps extends VectorContext {
  readonly collections: Collections;
  readonly documents: DocumentStore;
}

export interface WriteOptions {
  /** Writes the valid documents even if others are invalid. */
  readonly partial: boolean;
  readonly quota: Quota | undefined;
  readonly signal: AbortSignal;
  readonly describeMismatch?: DescribeMismatch;
}

const foreignId = "belongs to a document that this API key may not change";

export class Writer {
  readonly #deps: WriterDeps;

  constructor(deps: WriterDeps) {
    this.#deps = deps;
  }

  async upsert(scope: Scope, name: string, request: ParsedWrite, options: WriteOptions): Promise<WriteResult> {
    const { collections } = this.#deps;
    for (;;) {
      const collection = (await collections.resolve(scope, name)) ?? (await collections.define({ name }));
      const result = await this.write(scope, collection, request, options);
      if (result !== undefined) return result;
    }
  }

  /**
   * @param collection created after all checks have passed, unless it is stored
   * @returns undefined if a concurrent request has created it, possibly with other settings
   */
  async write(
    scope: Scope,
    collection: Collection | StoredCollection,
    request: ParsedWrite,
    options: WriteOptions,
  ): Promise<WriteResult | undefined> {
    const { collections, capacity, engine, barrier, metrics, quotas } = this.#deps;
    const batch = await this.#check(scope, collection, request, options);
    const documents = batch.list();
    if (documents.length === 0) return batch.toResult(0);

    engine.requireWritable?.(collection.uid, hasFilter(scope));
    const vectors = documents.filter((document) => document.vector !== null || needsEmbedding(document, collection));
    const bytes = documents.reduce((sum, document) => sum + estimateSize(document, collection), 0);
    const documentIds = documents.map(({ id }) => id);
    using reservation = await capacity.reserve(collection, documentIds, vectors.length, bytes);
    const { quota, signal } = options;
    const refund = await quotas.reserve(quota, documents.length);
    let written = 0;
    try {
      const ready = await this.#embed(batch, documents, collection, options);
      const target = "exists" in collection ? collection : await collections.insert(collection);
      if (target === undefined) return undefined;
      let indexed = Promise.resolve();
      for await (const { ids, result } of this.#commit(scope, target, ready, request, signal)) {
        written += ids.length;
        metrics.written.inc(ids.length);
        // The index works on one transaction while the store commits the next.
        await indexed;
        indexed = barrier.acknowledge(result.revision).then(() => {
          reservation.settle(ids.length);
          engine.requireAccepted?.(collection.uid, ids);
        });
        // It is awaited after the next commit.
        indexed.catch(() => undefined);
      }
      await indexed;
      return batch.toResult(written);
    } catch (error) {
      const progress = `${written} of ${documents.length} documents were written, and it is safe to resend documents that have IDs`;
      throw explainFailure(capacity, error, written, progress);
    } finally {
      refund(documents.length - written);
    }
  }

  /** Adds the checks that depend on the collection and the API key. */
  async #check(scope: Scope, collection: Collection, request: ParsedWrite, options: WriteOptions): Promise<Batch> {
    const { partial, describeMismatch } = options;
    const batch = new Batch(request);
    for (const document of request.documents) {
      const message = document.vector === null ? undefined : checkVector(document.vector, collection, describeMismatch);
      if (message !== undefined) batch.reject(document, "vector", message);
      const unknown = checkSparseNames(Object.keys(document.sparse ?? {}), collection);
      if (unknown !== undefined)
        batch.reject(document, request.kind === "points" ? "vector" : "sparse_vectors", unknown);
    }
    const invalid = batch.errors.length;
    if (hasFilter(scope)) {
      const field = request.kind === "vector" || request.kind === "points" ? "payload" : "metadata";
      for (const document of request.documents) {
        if (!mayWrite(scope, JSON.parse(document.metadata) as Record<string, unknown>))
          batch.reject(document, field, outsideFilter);
      }
      const ids = batch.list().flatMap(({ id, hasId }) => (hasId ? [id] : []));
      for await (const { id, document } of this.#deps.documents.read(collection, ids)) {
        if (document !== null && !mayWrite(scope, document.fields)) batch.rejectId(id, "id", foreignId);
      }
    }
    const { errors } = batch;
    if (errors.length === 0 || (partial && errors.length < request.count)) return batch;
    throw rejectDocuments(errors, request, errors.length > invalid ? "forbidden" : "invalid-request");
  }

  /** Embeds everything before the first write, so that a failing endpoint changes nothing. */
  async #embed(
    batch: Batch,
    documents: DocumentInput[],
    collection: Collection,
    { partial, signal }: WriteOptions,
  ): Promise<DocumentInput[]> {
    const missing = documents.filter((document) => needsEmbedding(document, collection));
    if (missing.length === 0) return documents;
    // The vectors can be far larger than the request, and the Qdrant API has a higher limit.
    const { maxBatchSize } = this.#deps.settings().writes;
    if (batch.request.kind === "points" && missing.length > maxBatchSize)
      throw invalidBody("points", `has more texts to embed than vectors.writes.max_batch_size (${maxBatchSize})`);
    const texts = missing.map(({ content }) => readContent(content) ?? "");
    const ready = new Map(documents.map((document) => [document.id, document]));
    let failure: ApiProblem | undefined;
    for await (const [at, result] of this.#deps.embedder.embedEach(collection, texts, signal)) {
      const document = missing[at] as DocumentInput;
      if (result instanceof Float32Array) {
        ready.set(document.id, { ...document, vector: result });
        continue;
      }
      failure ??= nameDocument(result, document, "content", batch.request);
      ready.delete(document.id);
      if (!partial || ready.size === 0) throw failure;
      batch.rejectId(document.id, "content", result.message);
    }
    return [...ready.values()];
  }

  #commit(
    scope: Scope,
    collection: StoredCollection,
    documents: readonly DocumentInput[],
    request: ParsedWrite,
    signal: AbortSignal,
  ): AsyncIterable<Commit> {
    const store = this.#deps.documents;
    if (!hasFilter(scope)) return store.write(collection, toChanges(documents), signal);
    const byId = new Map(documents.map((document) => [document.id, document]));
    return store.rewrite(
      collection,
      [...byId.keys()],
      (id, current) => {
        const document = byId.get(id) as DocumentInput;
        // Another tenant may have taken the ID since the check.
        if (current === null || mayWrite(scope, current.fields)) return encodeDocument(document);
        throw nameDocument(new ApiProblem("forbidden", foreignId), document, "id", request);
      },
      signal,
    );
  }
}

/** A request spans several transactions, so its error must say how far it got. */
export function explainFailure(capacity: Capacity, error: unknown, written: number, progress: string): unknown {
  const cause = error instanceof StoreFullError ? capacity.reject({ reason: "store", detail: error.message }) : error;
  if (written === 0) return cause;
  const problem = toProblem(cause);
  const members = { ...problem.members, outcome: "unknown", written };
  return problem.withDetail(`${problem.message}; ${progress}`, { members, cause });
}

function nameDocument(problem: ApiProblem, document: DocumentInput, field: string, { kind }: ParsedWrite): ApiProblem {
  const error = describeError(toError(document, field, problem.message), kind);
  const id = error.id === null ? "" : ` (ID ${JSON.stringify(error.id)})`;
  return reviseProblem(problem, `body ${error.field}${id}: ${error.message}`, { errors: [error] });
}

/** Encodes on demand, so that a batch is not in memory twice. */
function* toChanges(documents: readonly DocumentInput[]): Generator<Change> {
  for (const document of documents) yield { id: document.id, value: encodeDocument(document) };
}

function needsEmbedding({ vector, content }: DocumentInput, { embeddingModel }: Collection): boolean {
  return vector === null && embeddingModel !== null && content !== null && content.length > 0;
}

function estimateSize(document: DocumentInput, collection: Collection): number {
  return estimateBytes(document) + (needsEmbedding(document, collection) ? 6 * collection.dimension : 0);
}
