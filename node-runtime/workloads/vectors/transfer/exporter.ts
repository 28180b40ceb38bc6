/** Exports a collection from the store. It reads a page only when the client has received the previous ones. */
import { pagesWithPrefix } from "../../../store/pages.ts";
import type { StoredCollection } from "../collections.ts";
import type { CurrentDocument } from "../document-store.ts";
import { decodeDocument, documentKey } from "../layout.ts";
import { TimeSlice } from "../pacer.ts";
import { collectionNotFound } from "../problems.ts";
import { renderDocument } from "../render.ts";
import { hasFilter, mayRead, type Scope } from "../scope.ts";
import type { WriterDeps } from "../writer.ts";
import { formatHeader, formatTrailer } from "./format.ts";

const view = { includeVector: true, metadataField: "metadata" } as const;

const chunkLength = 64 * 1024;

export class Exporter {
  readonly #deps: WriterDeps;

  constructor(deps: WriterDeps) {
    this.#deps = deps;
  }

  /** The export has each document that exists throughout exactly once. If that is not certain, it throws before the trailer. */
  async export(scope: Scope, name: string, signal: AbortSignal): Promise<AsyncIterable<string>> {
    const collection = await this.#deps.collections.resolve(scope, name);
    if (collection === undefined) throw collectionNotFound(name);
    return this.#render(scope, collection, signal);
  }

  async *#render(scope: Scope, collection: StoredCollection, signal: AbortSignal): AsyncGenerator<string, void> {
    const slice = new TimeSlice();
    let chunk = formatHeader(collection);
    let count = 0;
    for await (const [id, document] of this.#read(scope, collection, signal)) {
      signal.throwIfAborted();
      chunk += `${renderDocument(id, document, view)}\n`;
      count += 1;
      if (slice.isDue) await slice.pause();
      if (chunk.length < chunkLength) continue;
      yield chunk;
      chunk = "";
    }
    await this.#deps.documents.requireExists(collection);
    yield chunk + formatTrailer(count);
  }

  async *#read(
    scope: Scope,
    collection: StoredCollection,
    signal: AbortSignal,
  ): AsyncGenerator<[string, CurrentDocument], void> {
    const { store, documents } = this.#deps;
    if (!hasFilter(scope)) {
      const prefix = documentKey(collection.uid);
      for await (const { entries } of pagesWithPrefix(store, prefix)) {
        for (const { key, value } of entries) yield [key.slice(prefix.length), decodeDocument(value)];
      }
      return;
    }
    // A small tenant must not cause a read of the whole collection.
    for await (const ids of documents.listIds(scope, collection, null, signal)) {
      for await (const { id, document } of documents.read(collection, ids)) {
        if (document !== null && mayRead(scope, document.fields)) yield [id, document];
      }
    }
  }
}
