/** Updates the metadata of existing documents, and deletes documents. */
import { allOf } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import type { Quota } from "../../http/access/quotas.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Compare, Operation, TxnResult } from "../../store/store.ts";
import { toChunks } from "./chunks.ts";
import type { StoredCollection } from "./collections.ts";
import { type CurrentDocument, type Plan } from "./document-store.ts";
import { parseMetadata } from "./input/metadata.ts";
import type { Selection, Update } from "./input/selection.ts";
import { checkSize, documentKey, encodeDocument } from "./layout.ts";
import { matchesFilter } from "./match-filter.ts";
import { invalidBody } from "./problems.ts";
import { hasFilter, mayRead, mayWrite, outsideFilter, type Scope } from "./scope.ts";
import type { Filter } from "./types.ts";
import { explainFailure, type WriterDeps } from "./writer.ts";

interface EditorDeps extends WriterDeps {
  /** Converts the revisions in the index to those of `store`. */
  readonly revisionShift: () => number;
}

/** A change of the selected documents, based on their current values in the store. */
interface Edit {
  readonly collection: StoredCollection;
  /** Pages of IDs. */
  readonly list: () => AsyncIterable<readonly string[]> | Iterable<readonly string[]>;
  readonly plan: Plan;
  readonly signal: AbortSignal;
}

export class Editor {
  readonly #deps: EditorDeps;

  constructor(deps: EditorDeps) {
    this.#deps = deps;
  }

  /** @returns the number of documents that were updated. Unknown IDs are skipped */
  async update(
    scope: Scope,
    name: string,
    selection: Selection,
    update: Update,
    { quota, signal }: { quota: Quota | undefined; signal: AbortSignal },
  ): Promise<number> {
    const { collections, documents, capacity, engine, barrier, metrics, quotas } = this.#deps;
    const collection = await collections.resolve(scope, name);
    if (collection === undefined) return 0;
    engine.requireWritable?.(collection.uid, hasFilter(scope));
    const edit = this.#prepare(scope, collection, selection, signal, (id, document) =>
      applyUpdate(scope, id, document, update),
    );
    const expected = await this.#dryRun(edit);
    if (expected === 0) return 0;
    const shortage = (await capacity.listShortages()).find(({ reason }) => reason === "disk");
    if (shortage !== undefined) throw capacity.reject(shortage);
    const refund = await quotas.reserve(quota, expected);
    let updated = 0;
    try {
      for await (const page of edit.list()) {
        for await (const { ids, result } of documents.rewrite(collection, page, edit.plan, signal)) {
          updated += ids.length;
          metrics.written.inc(ids.length);
          await barrier.acknowledge(result.revision);
          engine.requireAccepted?.(collection.uid, ids);
        }
      }
      return updated;
    } catch (error) {
      throw explainFailure(
        capacity,
        error,
        updated,
        `${updated} documents were updated, and it is safe to repeat the request`,
      );
    } finally {
      refund(Math.max(0, expected - updated));
    }
  }

  /** @returns the number of documents that existed */
  async delete(scope: Scope, name: string, selection: Selection, signal: AbortSignal): Promise<number> {
    const { collections, documents } = this.#deps;
    const collection = await collections.resolve(scope, name);
    if (collection === undefined) return 0;
    let deleted = 0;
    if (hasFilter(scope)) {
      const edit = this.#prepare(scope, collection, selection, signal, () => null);
      await this.#dryRun(edit);
      for await (const page of edit.list()) {
        for await (const { result } of documents.rewrite(collection, page, edit.plan, signal)) {
          deleted += await this.#countDeleted(result);
        }
      }
    } else if ("ids" in selection) {
      const changes = Array.from(new Set(selection.ids), (id) => ({ id, value: null }));
      for await (const { result } of documents.write(collection, changes, signal))
        deleted += await this.#countDeleted(result);
    } else {
      deleted = await this.#deleteMatching(collection, selection.filter, signal);
    }
    return deleted;
  }

  #prepare(
    scope: Scope,
    collection: StoredCollection,
    selection: Selection,
    signal: AbortSignal,
    change: (id: string, document: CurrentDocument) => string | null,
  ): Edit {
    // A filter selects among the documents that the key may change.
    const filter = "filter" in selection ? allOf([selection.filter, scope?.writeFilter ?? null]) : null;
    return {
      collection,
      signal,
      list: () =>
        "ids" in selection
          ? [[...new Set(selection.ids)]]
          : this.#deps.documents.listIds(scope, collection, filter, signal),
      plan: (id, document) => {
        if (
          document === null ||
          !mayRead(scope, document.fields) ||
          !matchesFilter(filter, document.fields, "some", id, document.content)
        )
          return undefined;
        if (mayWrite(scope, document.fields)) return change(id, document);
        const cause = "has values outside the filter of this API key, so the key can only read it";
        throw new ApiProblem("forbidden", `document ${JSON.stringify(id)} ${cause}`);
      },
    };
  }

  /**
   * Finds an error in any document before the first one is changed.
   * @returns the number of changes
   */
  async #dryRun({ collection, list, plan, signal }: Edit): Promise<number> {
    let changes = 0;
    for await (const page of list()) {
      for await (const { id, document } of this.#deps.documents.read(collection, page)) {
        signal.throwIfAborted();
        if (plan(id, document) !== undefined) changes += 1;
      }
    }
    return changes;
  }

  /** Reads only the documents that have changed since the index listed them. */
  async #deleteMatching(collection: StoredCollection, filter: Filter | null, signal: AbortSignal): Promise<number> {
    const { documents, settings, store, revisionShift } = this.#deps;
    const { plan } = this.#prepare(null, collection, { filter }, signal, () => null);
    let deleted = 0;
    for await (const page of documents.listRevisions(null, collection, filter, signal)) {
      for (const chunk of toChunks(page, settings().writes.transactionSize)) {
        signal.throwIfAborted();
        const result = await store.txn({
          compare: chunk.map(({ id, revision }): Compare => ({
            key: documentKey(collection.uid, id),
            target: "modRevision",
            operator: "=",
            value: revision + revisionShift(),
          })),
          then: chunk.map(({ id }): Operation => ({ operation: "delete", key: documentKey(collection.uid, id) })),
        });
        const ids = chunk.map(({ id }) => id);
        for await (const commit of result.succeeded ? [{ result }] : documents.rewrite(collection, ids, plan, signal))
          deleted += await this.#countDeleted(commit.result);
      }
    }
    return deleted;
  }

  async #countDeleted({ results, revision }: TxnResult): Promise<number> {
    const deleted = results.reduce((sum, result) => sum + (result.operation === "delete" ? result.deleted : 0), 0);
    this.#deps.metrics.deleted.inc(deleted);
    await this.#deps.barrier.acknowledge(revision);
    return deleted;
  }
}

/** @returns the document's new value */
function applyUpdate(scope: Scope, id: string, document: CurrentDocument, { field, apply }: Update): string {
  const { content, fields: updated } = apply(document);
  const subject = `the new metadata of document ${JSON.stringify(id)}`;
  const metadata = parseMetadata(updated);
  if (typeof metadata !== "string") throw invalidBody(field, `${subject} ${metadata.message}`);
  if (!mayWrite(scope, updated)) throw new ApiProblem("forbidden", `${subject} ${outsideFilter}`);
  const changed = { ...document, content, metadata };
  const excess = checkSize(changed);
  if (excess !== undefined) throw invalidBody(field, `document ${JSON.stringify(id)} ${excess}`);
  return encodeDocument(changed);
}
