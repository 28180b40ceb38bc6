/** Reads and commits the documents of a collection in the store, in transactions of a bounded size. */
import { ApiProblem } from "../../http/problem.ts";
import { parseReference } from "../../store/offloaded-store.ts";
import type { Compare, Operation, TxnResult } from "../../store/store.ts";
import { toChunks } from "./chunks.ts";
import { type StoredCollection, toStoredCollection } from "./collections.ts";
import type { VectorContext } from "./context.ts";
import { collectionsPrefix, decodeDocument, documentKey } from "./layout.ts";
import { collectionDeleted } from "./problems.ts";
import { hasFilter, restrictFilter, type Scope } from "./scope.ts";
import type { Collection, Filter } from "./types.ts";

export type CurrentDocument = ReturnType<typeof decodeDocument>;

export interface Change {
  readonly id: string;
  /** Null deletes the document. */
  readonly value: string | null;
  /** The revision that the document must still have, or 0 if it must not exist. */
  readonly revision?: number;
}

export interface Commit {
  readonly ids: readonly string[];
  readonly result: TxnResult;
}

/** Returns a document's new value, null to delete it, or undefined to leave it. It is called again after a conflict. */
export type Plan = (id: string, current: CurrentDocument | null) => string | null | undefined;

/** A document can have 1 MiB. */
const documentsPerRead = 25;

const maxConflicts = 100;

export class DocumentStore {
  readonly #deps: VectorContext;

  constructor(deps: VectorContext) {
    this.#deps = deps;
  }

  async *read(
    { uid }: Collection,
    ids: readonly string[],
  ): AsyncGenerator<{ id: string; revision: number; document: CurrentDocument | null }, void> {
    const { store } = this.#deps;
    for (const part of toChunks(ids, documentsPerRead)) {
      const { results } = await store.txn({
        then: part.map((id) => ({ operation: "get", key: documentKey(uid, id) })),
      });
      const entries = await Promise.all(
        results.map(async (result) => {
          const entry = result.operation === "get" ? result.entry : null;
          // A transaction does not resolve offloaded values.
          return entry === null || parseReference(entry.value) === undefined ? entry : store.get(entry.key);
        }),
      );
      for (const [at, id] of part.entries()) {
        const entry = entries[at] ?? null;
        yield { id, revision: entry?.modRevision ?? 0, document: entry && decodeDocument(entry.value) };
      }
    }
  }

  /** Yields pages of the matches in the search index. The documents may have changed when they are read. */
  async *listRevisions(
    scope: Scope,
    { uid }: Collection,
    filter: Filter | null,
    signal: AbortSignal,
  ): AsyncGenerator<{ id: string; revision: number }[], void> {
    const { barrier, engine, settings } = this.#deps;
    await barrier.pass("quorum", () => signal);
    const query = { uid, filter: restrictFilter(scope, filter), hidesIds: hasFilter(scope), limit: 10_000 };
    for (let after: string | undefined = ""; after !== undefined;) {
      signal.throwIfAborted();
      const deadline = Date.now() + settings().requestTimeout;
      const page: { id: string; revision: number }[] = await engine.listRevisions({ ...query, after, deadline });
      yield page;
      after = page.at(-1)?.id;
    }
  }

  async *listIds(...args: Parameters<DocumentStore["listRevisions"]>): AsyncGenerator<string[], void> {
    for await (const page of this.listRevisions(...args)) yield page.map(({ id }) => id);
  }

  /** Commits changes whatever the documents are now. */
  async *write(
    collection: StoredCollection,
    changes: Iterable<Change>,
    signal?: AbortSignal,
  ): AsyncGenerator<Commit, void> {
    for (const chunk of this.#split(collection, changes)) {
      signal?.throwIfAborted();
      let result = await this.#commit(collection, chunk);
      while (!result.succeeded) {
        collection = await this.requireExists(collection);
        result = await this.#commit(collection, chunk);
      }
      yield { ids: chunk.map(({ id }) => id), result };
    }
  }

  /** Changes documents with compare-and-swap, so that no concurrent write is lost or overlooked. */
  async *rewrite(
    collection: StoredCollection,
    ids: readonly string[],
    plan: Plan,
    signal?: AbortSignal,
    conflicts = 0,
  ): AsyncGenerator<Commit, void> {
    for (const part of toChunks(ids, this.#deps.settings().writes.transactionSize)) {
      const changes: Change[] = [];
      for await (const { id, revision, document } of this.read(collection, part)) {
        const value = plan(id, document);
        if (value !== undefined) changes.push({ id, value, revision });
      }
      for (const chunk of this.#split(collection, changes)) {
        signal?.throwIfAborted();
        const result = await this.#commit(collection, chunk);
        const chunkIds = chunk.map(({ id }) => id);
        if (result.succeeded) {
          yield { ids: chunkIds, result };
          continue;
        }
        collection = await this.requireExists(collection);
        if (conflicts === maxConflicts) {
          throw new ApiProblem(
            "conflict",
            `other requests keep changing document ${JSON.stringify(chunkIds[0])}; try again`,
          );
        }
        // Halving isolates a document that changes often.
        for (const half of toChunks(chunkIds, Math.ceil(chunkIds.length / 2))) {
          yield* this.rewrite(collection, half, plan, signal, conflicts + 1);
        }
      }
    }
  }

  /**
   * Returns the collection under its current name, so that a request finishes in it after a rename.
   * @throws ApiProblem if it was deleted, because reads may then have missed documents
   */
  async requireExists({ name, uid }: Collection): Promise<StoredCollection> {
    const { entries } = await this.#deps.store.range({ prefix: collectionsPrefix });
    const current = entries.map(toStoredCollection).find((each) => each.uid === uid);
    if (current === undefined) throw collectionDeleted(name);
    return current;
  }

  #commit({ uid, exists }: StoredCollection, changes: readonly Change[]): Promise<TxnResult> {
    const compare: Compare[] = [exists];
    const then = changes.map(({ id, value, revision }): Operation => {
      const key = documentKey(uid, id);
      if (revision !== undefined) compare.push({ key, target: "modRevision", operator: "=", value: revision });
      return value === null ? { operation: "delete", key } : { operation: "put", key, value };
    });
    return this.#deps.store.txn({ compare, then });
  }

  *#split({ uid }: Collection, changes: Iterable<Change>): Generator<Change[]> {
    const { transactionSize, transactionBytes } = this.#deps.settings().writes;
    let chunk: Change[] = [];
    let bytes = 0;
    for (const change of changes) {
      const size = Buffer.byteLength(documentKey(uid, change.id)) + Buffer.byteLength(change.value ?? "");
      if (chunk.length === transactionSize || (chunk.length > 0 && bytes + size > transactionBytes)) {
        yield chunk;
        chunk = [];
        bytes = 0;
      }
      chunk.push(change);
      bytes += size;
    }
    if (chunk.length > 0) yield chunk;
  }
}
