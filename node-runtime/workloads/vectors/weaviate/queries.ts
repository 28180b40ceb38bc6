/** Searches and lists documents in Weaviate, and renders the results. */
import type { JsonParts } from "../../../http/send-json.ts";
import { Pacer } from "../pacer.ts";
import { searchTimedOut } from "../problems.ts";
import { toScores } from "../distance.ts";
import { decodeDocument, toBytes } from "../layout.ts";
import type { IndexQuery, ListQuery } from "../local-index/protocol.ts";
import { type Hit, rank, renderScores } from "../ranking.ts";
import { DocumentList, renderDocument } from "../render.ts";
import { tokenizeQuery } from "../tokenizer.ts";
import type { Collection, DocumentView } from "../types.ts";
import type { WeaviateDeps } from "./deps.ts";
import { Listing } from "./listing.ts";
import type { Availability } from "./availability.ts";
import { toFilters } from "./filters.ts";
import type { SearchRequest, SearchResult } from "./generated/messages.ts";
import { objectsPerCall, searchObjects, selectObjects, toChunks } from "./object-store.ts";
import { joinKeywords, readValue, readVersion, type Version } from "./objects.ts";
import type { InstancePool } from "./pool.ts";

const keyAndHead = { non_ref_properties: ["key", "head"] };

export class Queries {
  readonly #store: WeaviateDeps["store"];
  readonly #pool: InstancePool;
  readonly #availability: Availability;

  constructor({ pool, store }: Pick<WeaviateDeps, "pool" | "store">, availability: Availability) {
    this.#store = store;
    this.#pool = pool;
    this.#availability = availability;
  }

  /**
   * @param classEf the width that Weaviate uses unless more results are requested
   * @returns a JSON array
   */
  async search(collection: Collection, query: IndexQuery, classEf: number): Promise<JsonParts> {
    const { uid, offset, limit, view, filter, deadline } = query;
    const width = query.ef > classEf ? query.ef : 0;
    // If the ranking is longer than the page, only the page's documents are loaded.
    const isPage =
      query.depth === limit &&
      limit <= objectsPerCall &&
      width <= limit &&
      (query.vector === null || query.text === null);
    const found = new Map<string, SearchResult>();
    const run = async (
      request: SearchRequest,
      toHit: (result: SearchResult) => Hit<string>,
    ): Promise<Hit<string>[]> => {
      if (filter !== null) request.filters = toFilters(filter);
      if (isPage) request.properties = keyAndHead;
      const results = await this.#run(uid, request, deadline - Date.now());
      for (const result of results) found.set(result.metadata.id, result);
      return results.map(toHit);
    };
    const vector = isPage && view.includeVector;
    const hits = await rank(query, {
      byVector: (near, depth) =>
        run(
          {
            near_vector: { vector_bytes: toBytes(near) },
            limit: Math.max(depth, width),
            metadata: { uuid: true, distance: true, vector },
          },
          // Weaviate's distance for the dot product is 1 less than usearch's.
          ({ metadata: { id, distance } }) => ({
            key: id,
            ...toScores(collection.distance === "dot" ? 1 + distance : distance, collection.distance),
          }),
        ),
      byKeyword: (text, depth) => {
        const keywords = joinKeywords(tokenizeQuery(text, "any"));
        if (keywords === "") return [];
        return run(
          {
            bm25_search: { query: keywords, properties: ["keywords"] },
            limit: depth,
            metadata: { uuid: true, score: true, vector },
          },
          ({ metadata: { id, score } }) => ({ key: id, score }),
        );
      },
    });
    const results = new DocumentList();
    const ids = new Set<string>();
    using pacer = new Pacer(deadline, false);
    for (const page of toChunks(hits.slice(offset, offset + limit))) {
      const ranked = page.map(({ key }) => found.get(key) as SearchResult);
      const loaded = isPage ? ranked : await this.#load(query, ranked);
      for (const [at, hit] of page.entries()) {
        const result = loaded[at];
        if (result === undefined) continue;
        const { id } = readVersion(result);
        // While a document is being replaced, both revisions exist.
        if (ids.has(id)) continue;
        ids.add(id);
        results.add(renderDocument(id, decodeDocument(readValue(result)), view, renderScores(hit)));
        if (pacer.isDue) await pacer.pause();
      }
    }
    return results.finish();
  }

  async list(query: ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }> {
    using pacer = new Pacer(query.deadline, false);
    const listing = this.#createListing(query);
    const ids = (await listing.listVersions(query.limit + 1)).map(({ id }) => id);
    const fields = { properties: keyAndHead, metadata: { uuid: true, vector: view.includeVector } };
    const documents = new DocumentList();
    for (const page of toChunks(ids.slice(0, query.limit))) {
      for (const result of await listing.read(page, fields)) {
        documents.add(renderDocument(readVersion(result).id, decodeDocument(readValue(result)), view));
        if (pacer.isDue) await pacer.pause();
      }
    }
    return { documents: documents.finish(), last: ids.length > query.limit ? (ids.at(-2) ?? null) : null };
  }

  /** Returns the latest revision of each document. */
  listVersions(query: ListQuery): Promise<Version[]> {
    return this.#createListing(query).listVersions(query.limit);
  }

  #createListing(query: ListQuery): Listing {
    return new Listing(this.#store, query, (request) => this.#run(query.uid, request, query.deadline - Date.now()));
  }

  /** Returns the documents in the same order, and undefined for one that has been deleted or no longer matches the filter. */
  async #load(query: IndexQuery, ranked: readonly SearchResult[]): Promise<(SearchResult | undefined)[]> {
    const { uid, view, deadline } = query;
    const fields = { properties: keyAndHead, metadata: { uuid: true, vector: view.includeVector } };
    const uuids = ranked.map(({ metadata }) => metadata.id);
    const results = await this.#run(uid, { ...selectObjects(uuids), ...fields }, deadline - Date.now());
    const byUuid = new Map(results.map((result) => [result.metadata.id, result]));
    // A document that was replaced after the ranking has a new UUID.
    const replaced = ranked.filter(({ metadata }) => !byUuid.has(metadata.id)).map((each) => readVersion(each).id);
    const latest = await this.#createListing({ ...query, after: "" }).read(replaced, fields);
    const byId = new Map(latest.map((result) => [readVersion(result).id, result]));
    return ranked.map((each) => byUuid.get(each.metadata.id) ?? byId.get(readVersion(each).id));
  }

  async #run(uid: string, request: SearchRequest, timeout: number): Promise<SearchResult[]> {
    if (timeout <= 0) throw searchTimedOut();
    await this.#availability.requireComplete(uid);
    return this.#pool.use((client) => searchObjects(client, uid, request, timeout), this.#pool.searchable);
  }
}
