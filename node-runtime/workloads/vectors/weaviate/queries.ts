/** Searches and lists documents in Weaviate, and renders the results. */
import { toScores } from "../distance.ts";
import { decodeDocument, toBytes } from "../layout.ts";
import type { IndexQuery, ListQuery } from "../local-index/protocol.ts";
import { type Hit, rank, renderScores } from "../ranking.ts";
import { DocumentList, renderDocument } from "../render.ts";
import { tokenizeQuery } from "../tokenizer.ts";
import type { Collection, DocumentView } from "../types.ts";
import type { Availability } from "./availability.ts";
import { toFilters } from "./filters.ts";
import type { Filters, SearchRequest, SearchResult } from "./generated/messages.ts";
import * as methods from "./generated/methods.ts";
import { selectObjects } from "./object-store.ts";
import { encodeId, joinKeywords, readValue, readVersion, toClassName, type Version } from "./objects.ts";
import type { InstancePool } from "./pool.ts";

const listTimeoutMilliseconds = 60_000;

/** Without this list, Weaviate would return all properties. */
const keyOnly = { non_ref_properties: ["key"] };
const keyAndHead = { non_ref_properties: ["key", "head"] };

export class Queries {
  readonly #pool: InstancePool;
  readonly #availability: Availability;

  constructor(pool: InstancePool, availability: Availability) {
    this.#pool = pool;
    this.#availability = availability;
  }

  /** @param classEf the width that Weaviate uses unless more results are requested @returns a JSON array */
  async search(collection: Collection, query: IndexQuery, classEf: number): Promise<string> {
    const { uid, offset, limit, view, filter, deadline } = query;
    const width = query.ef > classEf ? query.ef : 0;
    // If the ranking is longer than the page, only the page's documents are loaded.
    const isPage = query.depth === limit && width <= limit && (query.vector === null || query.text === null);
    const found = new Map<string, SearchResult>();
    const run = async (
      request: SearchRequest,
      toHit: (result: SearchResult) => Hit<string>,
    ): Promise<Hit<string>[]> => {
      if (filter !== null) request.filters = toFilters(filter);
      request.properties = isPage ? keyAndHead : keyOnly;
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
        const keywords = joinKeywords(tokenizeQuery(text));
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
    const page = hits.slice(offset, offset + limit);
    const loaded = isPage
      ? found
      : await this.#load(
          uid,
          page.map(({ key }) => key),
          view,
          deadline - Date.now(),
        );
    const results = new DocumentList();
    const ids = new Set<string>();
    for (const hit of page) {
      const result = loaded.get(hit.key);
      if (result === undefined) continue;
      const { id } = readVersion(result);
      // While a document is being replaced, both revisions exist.
      if (ids.has(id)) continue;
      ids.add(id);
      results.add(renderDocument(id, decodeDocument(readValue(result)), view, renderScores(hit)));
    }
    return results.toString();
  }

  async list(query: ListQuery, view: DocumentView): Promise<{ documents: string; last: string | null }> {
    const results = await this.#list(
      { ...query, limit: query.limit + 1 },
      { properties: keyAndHead, metadata: { uuid: true, vector: view.includeVector } },
    );
    const page = new Map(results.slice(0, query.limit).map((result) => [readVersion(result).id, result]));
    const documents = new DocumentList();
    for (const [id, result] of page) documents.add(renderDocument(id, decodeDocument(readValue(result)), view));
    return {
      documents: documents.toString(),
      last: results.length > query.limit ? ([...page.keys()].at(-1) ?? null) : null,
    };
  }

  /** Returns the latest revision of each document. */
  async listVersions(query: ListQuery): Promise<Version[]> {
    const versions = (await this.#list(query, { properties: keyOnly, metadata: { uuid: true } })).map(readVersion);
    const groups = Map.groupBy(versions, ({ id }) => id);
    return Array.from(groups, ([id, group]) => ({ id, revision: Math.max(...group.map(({ revision }) => revision)) }));
  }

  #list({ uid, filter, after, limit }: ListQuery, request: SearchRequest): Promise<SearchResult[]> {
    const conditions: Filters[] = filter === null ? [] : [toFilters(filter)];
    if (after !== "")
      conditions.push({ operator: "GREATER_THAN", target: { property: "key" }, value_text: encodeId(after) });
    const [first] = conditions;
    if (first !== undefined)
      request.filters = conditions.length === 1 ? first : { operator: "AND", filters: conditions };
    return this.#run(
      uid,
      { ...request, limit, sort_by: [{ ascending: true, path: ["key"] }] },
      listTimeoutMilliseconds,
    );
  }

  async #load(
    uid: string,
    uuids: readonly string[],
    view: DocumentView,
    timeout: number,
  ): Promise<Map<string, SearchResult>> {
    if (uuids.length === 0) return new Map();
    const request = {
      ...selectObjects(uid, uuids),
      properties: keyAndHead,
      metadata: { uuid: true, vector: view.includeVector },
    };
    return new Map((await this.#run(uid, request, timeout)).map((result) => [result.metadata.id, result]));
  }

  async #run(uid: string, request: SearchRequest, timeout: number): Promise<SearchResult[]> {
    await this.#availability.requireComplete(uid);
    request.collection = toClassName(uid);
    request.consistency_level = "ONE";
    request.uses_127_api = true;
    return (
      await this.#pool.use(
        (client) => client.call(methods.search, request, Math.max(1, timeout)),
        this.#pool.searchable,
      )
    ).results;
  }
}
