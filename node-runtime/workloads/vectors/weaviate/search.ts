/** Runs one search in Weaviate, and renders the results. */
import type { JsonParts } from "../../../http/send-json.ts";
import { toChunks } from "../chunks.ts";
import { measureDistance, prepareVector, toScores } from "../distance.ts";
import { decodeDocument, readContent, toBytes } from "../layout.ts";
import type { IndexQuery } from "../local-index/protocol.ts";
import { Pacer } from "../pacer.ts";
import { type Hit, rank, renderScores } from "../ranking.ts";
import { DocumentList, renderDocument, renderHit } from "../render.ts";
import { createPhraseMatcher, tokenizeQuery } from "../tokenizer.ts";
import type { Collection, KeywordMatch } from "../types.ts";
import { listReplaced } from "./change-log.ts";
import { exactIndex, spreadsDuplicates } from "./classes.ts";
import { displacedBucket } from "./duplicates.ts";
import { containsAny, selectIds } from "./filters.ts";
import { tokenizeFormat2 } from "./format-2-tokenizer.ts";
import type { Filters, SearchRequest } from "./generated/messages.ts";
import { objectsPerCall } from "./object-store.ts";
import { joinKeywords, readProperty, readValue, type Version } from "./objects.ts";
import { getOrder, type Match, type ClassReader, selectLatest } from "./class-reader.ts";

const notDisplaced: Filters = { operator: "NOT", filters: [containsAny("bucket", [displacedBucket])] };

/** The leader applies changes in order and in small steps, so later ones cannot have affected a search. */
const maxRechecks = 1_000;

const scanPageSize = 1_000;

/** Returns the first matches of the filter with greater IDs. */
type ListPage = (after: string, limit: number) => Promise<Version[]>;

export class Search {
  readonly #reader: ClassReader;
  readonly #collection: Collection;
  readonly #query: IndexQuery;
  /** Weaviate widens a search only to return more results. */
  readonly #width: number;
  /** Whether the ranking includes the documents. If it is longer than the page, only the page's documents are loaded. */
  readonly #isPage: boolean;
  /** By ID. */
  readonly #ranked = new Map<string, Version>();
  readonly #listPage: ListPage;

  /** @param classEf the width that Weaviate uses unless more results are requested */
  constructor(reader: ClassReader, collection: Collection, query: IndexQuery, classEf: number, listPage: ListPage) {
    const { depth, limit, ef, vector, text, match } = query;
    this.#reader = reader;
    this.#collection = collection;
    this.#query = query;
    this.#listPage = listPage;
    this.#width = ef > classEf ? ef : 0;
    const isSimple =
      query.exact !== true && !query.view.omitsBody && (text === null || (vector === null && match !== "phrase"));
    this.#isPage = isSimple && depth === limit && limit <= objectsPerCall && this.#width <= limit;
  }

  /** @returns a JSON array */
  async run(): Promise<JsonParts> {
    const { offset, limit, view, deadline } = this.#query;
    using pacer = new Pacer(deadline, false);
    const hits = await rank(this.#query, {
      byVector: (vector, depth) =>
        this.#query.exact === true ? this.#scan(vector, depth, pacer) : this.#rankByVector(vector, depth),
      byKeyword: (text, depth, match) => this.#rankByKeyword(text, depth, match, pacer),
    });
    const results = new DocumentList();
    if (view.omitsBody) {
      for (const hit of hits.slice(offset, offset + limit)) results.add(renderHit(hit.key, renderScores(hit)));
      return results.finish();
    }
    for (let next = offset; next < hits.length && results.size < limit;) {
      const page = hits.slice(next, (next += Math.min(objectsPerCall, limit - results.size)));
      const matches = page.map(({ key }) => this.#ranked.get(key) as Version);
      const documents = this.#isPage
        ? (matches as Match[]).map(({ result }) => decodeDocument(readValue(result)))
        : await this.#reader.load(matches, view.includeVector);
      for (const [at, hit] of page.entries()) {
        const document = documents[at];
        if (document !== undefined) results.add(renderDocument(hit.key, document, view, renderScores(hit)));
        if (pacer.isDue) await pacer.pause();
      }
    }
    return results.finish();
  }

  async #rankByVector(vector: Float32Array, depth: number): Promise<Hit<string>[]> {
    const { distance } = this.#collection;
    const hasBuckets = spreadsDuplicates(this.#reader.class);
    const request = { ...this.#selectFields(hasBuckets), near_vector: { vector_bytes: toBytes(vector) } };
    // Two results are needed to notice a group of equal vectors.
    const wanted = Math.max(depth, this.#width, 2);
    let matches = await this.#find(wanted, request);
    const buckets = new Set(hasBuckets ? matches.map(({ result }) => readProperty(result, "bucket")) : []);
    if (hasBuckets && (buckets.size < matches.length || buckets.has(displacedBucket))) {
      const near = { ...request.near_vector, targets: { target_vectors: [exactIndex] } };
      const parts = await Promise.all([
        this.#find(wanted, { ...request, near_vector: near }),
        buckets.has(displacedBucket) ? this.#find(wanted, request, { conditions: [notDisplaced] }) : matches,
      ]);
      matches = selectLatest(parts.flat()).sort(getOrder(request));
    }
    // Weaviate's distance for the dot product is 1 less than usearch's.
    const offset = distance === "dot" ? 1 : 0;
    return this.#toHits(matches.slice(0, wanted), (metadata) => toScores(offset + metadata.distance, distance));
  }

  /** Weaviate has no exact search in a class with a graph, so this reads every vector. */
  async #scan(vector: Float32Array, depth: number, pacer: Pacer): Promise<Hit<string>[]> {
    const { distance: metric } = this.#collection;
    const target = prepareVector(vector, metric);
    let best: (Version & { distance: number })[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await this.#listPage(after, scanPageSize);
      for (const chunk of toChunks(page)) {
        for (const [at, document] of (await this.#reader.load(chunk, true)).entries()) {
          if (document?.vector)
            best.push({ ...(chunk[at] as Version), distance: measureDistance(target, document.vector, metric) });
        }
        await pacer.pause();
      }
      best = best.sort((left, right) => left.distance - right.distance).slice(0, depth);
      after = page[scanPageSize - 1]?.id;
    }
    for (const version of best) this.#ranked.set(version.id, version);
    return best.map(({ id, distance }) => ({ key: id, ...toScores(distance, metric) }));
  }

  async #rankByKeyword(text: string, depth: number, match: KeywordMatch, pacer: Pacer): Promise<Hit<string>[]> {
    const isFormat2 = this.#reader.class.generation === 0;
    const query = joinKeywords(isFormat2 ? [...new Set(tokenizeFormat2(text))] : tokenizeQuery(text, match));
    if (query === "") return [];
    const operator = match === "any" ? {} : ({ search_operator: { operator: "AND" } } as const);
    const request = { ...this.#selectFields(false), bm25_search: { query, properties: ["keywords"], ...operator } };
    const select = match === "phrase" ? this.#createPhraseSelector(text, depth, pacer) : undefined;
    const matches = await this.#find(depth, request, { select });
    return this.#toHits(matches.slice(0, depth), ({ score }) => ({ score }));
  }

  /** Weaviate stores no positions, so the documents that have all words are read. */
  #createPhraseSelector(text: string, wanted: number, pacer: Pacer): (candidates: Match[]) => Promise<Match[]> {
    const hasPhrase = createPhraseMatcher(text);
    const results = new Map<string, boolean>();
    return async (candidates) => {
      const selected: Match[] = [];
      for (const chunk of toChunks(candidates)) {
        const unknown = chunk.filter(({ id }) => !results.has(id));
        const documents = unknown.length === 0 ? [] : await this.#reader.load(unknown, false);
        for (const [at, { id }] of unknown.entries()) {
          results.set(id, hasPhrase(readContent(documents[at]?.content ?? null) ?? ""));
          if (pacer.isDue) await pacer.pause();
        }
        if (selected.push(...chunk.filter(({ id }) => results.get(id))) >= wanted) break;
      }
      return selected;
    };
  }

  /** Searches again among the documents that were being replaced, because Weaviate may have skipped both revisions. */
  async #find(...[wanted, request, options = {}]: Parameters<ClassReader["find"]>): Promise<Match[]> {
    using changes = this.#reader.track();
    const matches = await this.#reader.find(wanted, request, options);
    const replaced = listReplaced(changes)
      .slice(0, maxRechecks)
      .filter((id) => !matches.some((each) => each.id === id));
    if (replaced.length === 0) return matches;
    const conditions = [...(options.conditions ?? []), selectIds(replaced)];
    const again = await this.#reader.find(Math.min(wanted, replaced.length), request, { ...options, conditions });
    return [...matches, ...again].sort(getOrder(request));
  }

  #selectFields(hasBuckets: boolean): SearchRequest {
    const vector = this.#isPage && this.#query.view.includeVector;
    return {
      properties: { non_ref_properties: ["key", ...(this.#isPage ? ["head"] : []), ...(hasBuckets ? ["bucket"] : [])] },
      metadata: { uuid: true, distance: true, score: true, vector },
    };
  }

  #toHits(
    matches: readonly Match[],
    getScores: (metadata: Match["result"]["metadata"]) => Omit<Hit<string>, "key">,
  ): Hit<string>[] {
    return matches.map((match) => {
      this.#ranked.set(match.id, match);
      return { key: match.id, ...getScores(match.result.metadata) };
    });
  }
}
