/** Runs searches: chooses the mode, embeds the query, and caches results. */
import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { Quota } from "../../http/access/quotas.ts";
import type { JsonParts } from "../../http/send-json.ts";
import type { VectorContext } from "./context.ts";
import type { Collections } from "./collections.ts";
import { checkSparseNames, checkVector, type DescribeMismatch } from "./input/vector.ts";
import { invalidBody, searchTimedOut } from "./problems.ts";
import { allowsStale, type ConsistencyLevel } from "./read-barrier.ts";
import { hasFilter, restrictFilter, type Scope } from "./scope.ts";
import type { VectorSettings } from "./settings.ts";
import { type Page, StagedSearch } from "./stages/staged-search.ts";
import { type Grouping, listStages, maxStages, type Similarity, type Stage } from "./stages/types.ts";
import type { Collection, DocumentView, SearchMode } from "./types.ts";

/** The key and the cache's own records. */
const cacheEntryOverhead = 200;

interface SearcherDeps extends VectorContext {
  readonly collections: Collections;
}

/** The last stage, and what to return of it. */
export interface SearchRequest extends Stage {
  readonly offset?: number | undefined;
  readonly grouping?: Grouping | undefined;
  readonly view: DocumentView;
  readonly consistency: ConsistencyLevel | undefined;
  /** Whether the results end at vectors.search.max_results. Otherwise, a request for more is an error. */
  readonly isTruncated?: boolean;
  readonly describeMismatch?: DescribeMismatch;
}

export interface SearchResults {
  /** Undefined if the default collection does not exist yet. */
  readonly collection: Collection | undefined;
  readonly mode: SearchMode | "sparse" | "fusion" | "order";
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
    const { collections, barrier, metrics } = this.#deps;
    const settings = this.#deps.settings();
    const { timeout, maxResults } = settings.search;
    if (request.isTruncated !== true) requireWithinLimit(request, maxResults);
    const deadline = Date.now() + timeout;
    let signal: AbortSignal | undefined;
    const getSignal = (): AbortSignal => (signal ??= AbortSignal.timeout(Math.max(0, deadline - Date.now())));
    try {
      const search = () =>
        collections.useIndexed(scope, name, async (indexed) => {
          const mode = checkStages(request, indexed?.collection);
          if (indexed === undefined) return { collection: undefined, mode, results: ["[]"] };
          const { collection, version } = indexed;
          const cache = this.#getCache(settings);
          const key = cache === undefined ? "" : `${version} ${request.view.metadataField} ${identify(scope, body)}`;
          let results = cache?.get(key);
          if (results === undefined) {
            results = await this.#run(scope, collection, request, deadline, getSignal);
            cache?.set(key, results);
          } else {
            metrics.cacheHits.inc();
          }
          return { collection, mode, results };
        });
      const found = await barrier.run<SearchResults>(request.consistency, getSignal, search);
      metrics.searches[found.mode].inc();
      metrics.searchDuration.observe((performance.now() - startedAt) / 1000);
      return found;
    } catch (error) {
      throw signal?.aborted === true ? searchTimedOut() : error;
    }
  }

  #run(
    scope: Scope,
    collection: Collection,
    request: SearchRequest,
    deadline: number,
    getSignal: () => AbortSignal,
  ): Promise<JsonParts> {
    const { engine, embedder } = this.#deps;
    const settings = this.#deps.settings();
    const { ef, maxResults } = settings.search;
    const read = { uid: collection.uid, deadline, allowsStale: allowsStale(request.consistency, settings) };
    const search = async (ranking: Similarity, { filter, offset, limit, view }: Page): Promise<JsonParts> => {
      const { text, sparse, exact, match = "any", alpha = 0.75 } = ranking;
      const mode = chooseMode(ranking, collection);
      const usesVector = mode === "vector" || mode === "hybrid";
      return engine.search({
        ...read,
        vector: usesVector
          ? (ranking.vector ?? (await embedder.embedQuery(collection, text ?? "", getSignal(), deadline)))
          : null,
        text: mode === "vector" ? null : text,
        sparse,
        exact,
        match,
        filter: restrictFilter(scope, filter),
        offset,
        limit,
        depth: offset === 0 ? limit : maxResults,
        ef: ranking.ef ?? ef,
        alpha,
        view,
      });
    };
    const { ranking, prefetch, grouping, filter, offset = 0, view } = request;
    const limit = Math.min(request.limit, maxResults);
    if (ranking.type === "similarity" && prefetch.length === 0 && grouping === undefined)
      return search(ranking, { filter, offset, limit, view });
    const query = { ...read, filter: restrictFilter(scope, null), hidesIds: hasFilter(scope) };
    const staged = new StagedSearch({ engine, query, metric: collection.distance, maxResults, search });
    return staged.run({ ...request, limit }, offset, grouping, view);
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

function requireWithinLimit({ offset, limit, grouping }: SearchRequest, maxResults: number): void {
  const count = (offset ?? 0) + limit * (grouping?.size ?? 1);
  if (count <= maxResults) return;
  const subject = grouping ? "times group_size is" : offset === undefined ? "is" : "plus offset is";
  throw invalidBody("top_k", `${subject} ${count}, more than vectors.search.max_results (${maxResults})`);
}

/**
 * @param collection undefined if the default collection does not exist yet
 * @returns the mode of the last stage
 * @throws ApiProblem if the search is impossible
 */
function checkStages(request: SearchRequest, collection: Collection | undefined): SearchResults["mode"] {
  const stages = listStages(request);
  if (stages.length > maxStages) throw invalidBody("prefetch", `must have fewer than ${maxStages} stages in total`);
  for (const { ranking, prefetch } of stages) {
    if (ranking.type === "similarity") checkSimilarity(ranking, collection, request.describeMismatch);
    if (ranking.type !== "fusion") continue;
    if (prefetch.length === 0) throw invalidBody("prefetch", "is required for a fusion");
    if ((ranking.weights ?? prefetch).length !== prefetch.length)
      throw invalidBody("prefetch", "must have as many stages as the fusion has weights");
  }
  return request.ranking.type === "similarity" ? chooseMode(request.ranking, collection) : request.ranking.type;
}

function chooseMode(
  { mode, text, vector, sparse }: Similarity,
  collection: Collection | undefined,
): SearchMode | "sparse" {
  if (sparse !== undefined) return "sparse";
  const canEmbed = collection !== undefined && collection.embeddingModel !== null;
  return mode ?? (vector === null ? (canEmbed ? "vector" : "keyword") : text === null ? "vector" : "hybrid");
}

function checkSimilarity(
  ranking: Similarity,
  collection: Collection | undefined,
  describeMismatch?: DescribeMismatch,
): void {
  const { text, vector, sparse } = ranking;
  const mode = chooseMode(ranking, collection);
  if ((mode === "keyword" || mode === "hybrid") && text === null)
    throw invalidBody("query", `is required for mode ${mode}`);
  if (collection === undefined || mode === "keyword") return;
  if (sparse !== undefined) {
    const unknown = checkSparseNames([sparse.name], collection);
    if (unknown !== undefined) throw invalidBody("sparse_vector", unknown);
    return;
  }
  if (vector === null && collection.embeddingModel === null) {
    throw invalidBody(
      "vector",
      `is required for mode ${mode}, because collection ${collection.name} has no embedding model`,
    );
  }
  const fault = vector === null ? undefined : checkVector(vector, collection, describeMismatch);
  if (fault !== undefined) throw invalidBody("vector", fault);
}
