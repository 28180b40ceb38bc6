/** Runs searches: chooses the mode, embeds the query, and caches results. */
import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { Quota } from "../../http/access/quotas.ts";
import type { JsonParts } from "../../http/send-json.ts";
import type { VectorContext } from "./context.ts";
import type { Collections } from "./collections.ts";
import type { SearchRequest } from "./input/search.ts";
import { checkVector } from "./input/vector.ts";
import { invalidBody, searchTimedOut } from "./problems.ts";
import { allowsStale } from "./read-barrier.ts";
import { restrictFilter, type Scope } from "./scope.ts";
import type { VectorSettings } from "./settings.ts";
import type { Collection, SearchMode } from "./types.ts";

/** The key and the cache's own records. */
const cacheEntryOverhead = 200;

interface SearcherDeps extends VectorContext {
  readonly collections: Collections;
}

export interface SearchResults {
  /** Undefined if the default collection does not exist yet. */
  readonly collection: Collection | undefined;
  readonly mode: SearchMode;
  /** A JSON array. */
  readonly results: JsonParts;
}

export class Searcher {
  readonly #deps: SearcherDeps;
  /** Replaced when the config changes, because results depend on it. */
  #cache: { settings: VectorSettings; results: LRUCache<string, JsonParts> | undefined } | undefined;

  constructor(deps: SearcherDeps) {
    this.#deps = deps;
  }

  /** @param body identifies the search in the cache */
  async search(scope: Scope, name: string, request: SearchRequest, body: Buffer): Promise<SearchResults> {
    const startedAt = performance.now();
    const { collections, engine, barrier, embedder, metrics } = this.#deps;
    const settings = this.#deps.settings();
    const { ef, timeout, maxResults } = settings.search;
    const { offset, limit, view } = request;
    if ((offset ?? 0) + limit > maxResults) {
      const subject = offset === undefined ? "is" : "plus offset is";
      throw invalidBody(
        "top_k",
        `${subject} ${(offset ?? 0) + limit}, more than vectors.search.max_results (${maxResults})`,
      );
    }
    const deadline = Date.now() + timeout;
    let signal: AbortSignal | undefined;
    const getSignal = (): AbortSignal => (signal ??= AbortSignal.timeout(Math.max(0, deadline - Date.now())));
    try {
      const search = () =>
        collections.useIndexed(scope, name, async (indexed) => {
          const mode = chooseMode(request, indexed?.collection);
          let results: JsonParts = ["[]"];
          if (indexed !== undefined) {
            const { collection, version } = indexed;
            const cache = this.#getCache(settings);
            const key = cache === undefined ? "" : `${version} ${view.metadataField} ${identify(scope, body)}`;
            const cached = cache?.get(key);
            if (cached === undefined) {
              let vector = mode === "keyword" ? null : request.vector;
              if (vector === null && mode !== "keyword") {
                vector = await embedder.embedQuery(collection, request.text ?? "", getSignal(), deadline);
              }
              results = await engine.search({
                uid: collection.uid,
                vector,
                text: mode === "vector" ? null : request.text,
                match: request.match,
                filter: restrictFilter(scope, request.filter),
                offset: offset ?? 0,
                limit,
                depth: (offset ?? 0) === 0 ? limit : maxResults,
                ef: request.ef ?? ef,
                alpha: request.alpha,
                view,
                deadline,
                allowsStale: allowsStale(request.consistency, settings),
              });
              cache?.set(key, results);
            } else {
              results = cached;
              metrics.cacheHits.inc();
            }
          }
          return { collection: indexed?.collection, mode, results };
        });
      const found = await barrier.run(request.consistency, getSignal, search);
      metrics.searches[found.mode].inc();
      metrics.searchDuration.observe((performance.now() - startedAt) / 1000);
      return found;
    } catch (error) {
      throw signal?.aborted === true ? searchTimedOut() : error;
    }
  }

  /** Takes the quota for a request that has several searches, and refunds it if the request fails. */
  async withQuota<Result>(quota: Quota | undefined, count: number, run: () => Promise<Result>): Promise<Result> {
    const refund = await this.#deps.quotas.reserve(quota, count);
    try {
      return await run();
    } catch (error) {
      refund(count);
      throw error;
    }
  }

  #getCache(settings: VectorSettings): LRUCache<string, JsonParts> | undefined {
    if (this.#cache?.settings !== settings) {
      const { resultCache: limits } = settings;
      // A string takes two bytes per character if one of them is not Latin-1.
      const sizeCalculation = (results: JsonParts): number =>
        results.reduce((sum, part) => sum + 2 * part.length, cacheEntryOverhead);
      const results =
        limits === null
          ? undefined
          : new LRUCache<string, JsonParts>({ maxSize: limits.bytes, ttl: limits.ttl, sizeCalculation });
      this.#cache = { settings, results };
    }
    return this.#cache.results;
  }
}

/** Tenants that send the same body must not share results. */
function identify(scope: Scope, body: Buffer): string {
  const filter = scope?.filter ?? null;
  return hash("sha256", body, "base64") + (filter === null ? "" : hash("sha256", JSON.stringify(filter), "base64"));
}

/**
 * @param collection undefined if the default collection does not exist yet
 * @throws ApiProblem if the search is impossible
 */
function chooseMode(
  { mode: requested, text, vector, describeMismatch }: SearchRequest,
  collection: Collection | undefined,
): SearchMode {
  const canEmbed = collection !== undefined && collection.embeddingModel !== null;
  const mode = requested ?? (vector === null ? (canEmbed ? "vector" : "keyword") : text === null ? "vector" : "hybrid");
  if (mode !== "vector" && text === null) throw invalidBody("query", `is required for mode ${mode}`);
  if (collection === undefined || mode === "keyword") return mode;
  if (vector === null && !canEmbed) {
    throw invalidBody(
      "vector",
      `is required for mode ${mode}, because collection ${collection.name} has no embedding model`,
    );
  }
  const fault = vector === null ? undefined : checkVector(vector, collection, describeMismatch);
  if (fault !== undefined) throw invalidBody("vector", fault);
  return mode;
}
