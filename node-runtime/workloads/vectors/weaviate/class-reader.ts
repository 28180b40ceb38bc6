/** The reads of one request from one collection. They return complete results although documents change meanwhile, or fail. */
import { listConditions } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { compareKeys } from "../../../store/keys.ts";
import { getValueRevision } from "../../../store/offloaded-store.ts";
import type { Store } from "../../../store/store.ts";
import { toChunks } from "../chunks.ts";
import type { CurrentDocument } from "../document-store.ts";
import { decodeDocument, documentKey } from "../layout.ts";
import type { CountQuery } from "../local-index/protocol.ts";
import { matchesFilter } from "../match-filter.ts";
import { searchTimedOut } from "../problems.ts";
import { readStoreRevision } from "../read-barrier.ts";
import type { Availability, ReadKind, Route } from "./availability.ts";
import type { TrackedChanges } from "./change-log.ts";
import type { ClassSettings } from "./classes.ts";
import type { WeaviateDeps } from "./deps.ts";
import { readLatest } from "./entries.ts";
import { maxResults } from "./environment.ts";
import { allOf, approximateOperators, hasNegation, toFilters } from "./filters.ts";
import type { Filters, SearchRequest, SearchResult } from "./generated/messages.ts";
import * as methods from "./generated/methods.ts";
import { searchObjects, selectObjects } from "./object-store.ts";
import { readValue, readVersion, toUuid, type Version } from "./objects.ts";

export interface ClassReaderDeps extends WeaviateDeps {
  readonly availability: Availability;
  /** Resolves references. */
  readonly documents: Pick<Store, "get" | "range">;
}

export interface Match extends Version {
  readonly result: SearchResult;
}

interface FindOptions {
  /** In addition to the query's filter. */
  readonly conditions?: readonly Filters[];
  /** Returns the candidates that count. It may stop after the wanted number. */
  readonly select?: ((candidates: Match[]) => Promise<Match[]>) | undefined;
  /** Whether a short result must be confirmed with etcd. */
  readonly isExact?: boolean;
}

export class ClassReader {
  readonly class: ClassSettings;
  /** Whether Weaviate returns documents that do not match the filter. */
  readonly isApproximate: boolean;
  readonly #deps: ClassReaderDeps;
  readonly #query: CountQuery;
  readonly #className: string;
  readonly #filters: Filters[];
  /** A negation also matches an object that Weaviate has stored, but whose terms it has not indexed yet. */
  readonly #hasNegation: boolean;

  constructor(deps: ClassReaderDeps, query: CountQuery) {
    this.#deps = deps;
    this.#query = query;
    this.class = deps.mirror.getClass(query.uid);
    this.#className = deps.mirror.getClassName(query.uid);
    this.#filters = query.filter === null ? [] : [toFilters(query.filter)];
    this.#hasNegation = this.#filters.some(hasNegation);
    this.isApproximate = listConditions(query.filter).some(({ operator }) => approximateOperators.has(operator));
  }

  track(): TrackedChanges {
    return this.#deps.mirror.changeLog.track(this.#query.uid);
  }

  /** Waits until this node has seen all changes that Weaviate may have. */
  async sync(): Promise<void> {
    const { store, mirror } = this.#deps;
    if (this.#query.allowsStale === true) return;
    const revision = await readStoreRevision(store);
    await mirror.seen.reach(revision, AbortSignal.timeout(this.#getTimeout()));
  }

  /** Whether {@link find} and {@link count} can serve a list or a count now. */
  async isIndexUsable(): Promise<boolean> {
    return this.#query.allowsStale === true || this.#deps.availability.hasCaughtUp(this.#query.uid);
  }

  /** Returns the latest revisions of at least `wanted` documents that match the filter, if there are that many. */
  async find(wanted: number, request: SearchRequest, options: FindOptions = {}): Promise<Match[]> {
    const filters = allOf([...(options.conditions ?? []), ...this.#filters]);
    const checked = new Map<string, boolean>();
    for (let limit = wanted; ;) {
      using changes = this.track();
      const applied = this.#deps.mirror.applied.value;
      const route = await this.#deps.availability.route(this.#query, this.#classify(request));
      const filtered = { ...request, limit, ...(filters && { filters }) };
      const { matches: candidates, received } = await this.#search(route, filtered);
      let matches = this.#hasNegation ? await this.#confirm(candidates, applied) : candidates;
      if (this.isApproximate) matches = await this.#selectMatching(matches, checked);
      const selected = (await options.select?.(matches)) ?? matches;
      if (selected.length >= wanted) return selected;
      if (options.isExact === true) await this.sync();
      const omitted = changes.list().filter(({ type }) => type !== "create").length;
      if (received + omitted < limit) return selected;
      if (limit === maxResults) throw new Error(`the request has more than ${maxResults} candidates; narrow it`);
      limit = Math.min(maxResults, (received < limit ? 2 : 4) * limit + omitted);
    }
  }

  /** Whether {@link find} has to check at most this many documents. */
  async hasFewCandidates(count: number): Promise<boolean> {
    const filters = allOf(this.#filters);
    const route = await this.#deps.availability.route(this.#query, "exact");
    return (await this.#search(route, { limit: count + 1, ...(filters && { filters }) })).received <= count;
  }

  /** Returns the documents in the same order, and undefined for one that has been deleted or no longer matches the filter. */
  async load(versions: readonly Version[], vector: boolean): Promise<(CurrentDocument | undefined)[]> {
    const ids = versions.map(({ id }) => id);
    const fields = { properties: { non_ref_properties: ["key", "head"] }, metadata: { uuid: true, vector } };
    // Any replica will do: an object never changes, and one that the replica lacks is read through etcd.
    const route = await this.#deps.availability.route({ ...this.#query, allowsStale: true }, "exact");
    const { matches } = await this.#search(route, { ...selectObjects(versions.map(toUuid)), ...fields });
    const found = new Map<string, CurrentDocument>(
      matches.map(({ id, result }) => [id, decodeDocument(readValue(result))]),
    );
    for (const { id, document } of await this.readFromEtcd(ids.filter((id) => !found.has(id)))) found.set(id, document);
    return ids.map((id) => found.get(id));
  }

  /** Returns those of the documents that match the filter. etcd has a document in full for a while after each change. */
  async readFromEtcd(ids: readonly string[]): Promise<(Version & { document: CurrentDocument })[]> {
    const { uid, filter, allowsStale } = this.#query;
    const options = { consistency: allowsStale === true ? "stale" : "linearizable" } as const;
    const found: (Version & { document: CurrentDocument })[] = [];
    for (const chunk of toChunks(ids)) {
      this.#getTimeout();
      const entries = await Promise.all(chunk.map((id) => this.#deps.documents.get(documentKey(uid, id), options)));
      for (const [at, entry] of entries.entries()) {
        if (entry === null) continue;
        const document = decodeDocument(entry.value);
        const id = chunk[at] ?? "";
        if (matchesFilter(filter, document.fields, "some", id, document.content))
          found.push({ id, revision: entry.modRevision, document });
      }
    }
    return found;
  }

  /** Returns undefined if a document may count twice, or if no single instance can count. */
  async count(): Promise<number | undefined> {
    if (this.isApproximate || !(await this.isIndexUsable())) return undefined;
    using changes = this.track();
    const { clients, isPartial } = await this.#deps.availability.route(this.#query, "exact");
    if (isPartial) return undefined;
    const filters = allOf(this.#filters);
    const request = { collection: this.#className, objects_count: true, ...(filters && { filters }) };
    const reply = await this.#deps.pool.use(
      (client) => client.call(methods.aggregate, request, this.#getTimeout()),
      clients,
    );
    await this.sync();
    const isExact = !changes.list().some(({ type }) => type === "replace" || this.#hasNegation);
    return isExact ? Number(reply.single_result.objects_count) : undefined;
  }

  /** @param checked the results of earlier calls, by UUID */
  async #selectMatching(candidates: readonly Match[], checked: Map<string, boolean>): Promise<Match[]> {
    for (const chunk of toChunks(candidates.filter(({ result }) => !checked.has(result.metadata.id)))) {
      const documents = await this.load(chunk, false);
      for (const [at, { id, result }] of chunk.entries()) {
        const document = documents[at];
        const isMatch = document && matchesFilter(this.#query.filter, document.fields, "some", id, document.content);
        checked.set(result.metadata.id, isMatch === true);
      }
    }
    return candidates.filter(({ result }) => checked.get(result.metadata.id));
  }

  /** Checks the objects that were written after this revision against etcd. */
  async #confirm(matches: readonly Match[], applied: number): Promise<Match[]> {
    const recent = await this.readFromEtcd(matches.flatMap(({ id, revision }) => (revision > applied ? id : [])));
    const confirmed = new Map(recent.map(({ id, revision }) => [id, revision]));
    return matches.filter(({ id, revision }) => revision <= applied || confirmed.get(id) === revision);
  }

  #classify({ near_vector, bm25_search }: SearchRequest): ReadKind {
    if (near_vector === undefined) return bm25_search === undefined ? "exact" : "ranking";
    return this.class.shape === null ? "ranking" : "graph";
  }

  async #search(
    { clients, isPartial }: Route,
    request: SearchRequest,
  ): Promise<{ matches: Match[]; received: number }> {
    const { pool, mirror, store } = this.#deps;
    const applied = mirror.applied.value;
    const search = async (client: Route["clients"][number]): Promise<Match[]> =>
      (await searchObjects(client, this.#className, request, this.#getTimeout())).map((result) => ({
        ...readVersion(result),
        result,
      }));
    if (!isPartial) {
      const matches = await pool.use(search, clients);
      return { matches: selectLatest(matches), received: matches.length };
    }
    const union = new Map(
      (await Promise.all(clients.map(search))).flat().map((each) => [each.result.metadata.id, each]),
    );
    const merged = [...union.values()].sort(getOrder(request)).slice(0, request.limit);
    // A replica that has not caught up may still have replaced and deleted documents.
    const entries = this.#query.allowsStale === true ? undefined : await readLatest(store, this.#query.uid, merged);
    const live = merged.filter(({ revision }, at) => {
      if (entries === undefined) return true;
      const latest = entries[at] && getValueRevision(entries[at]);
      return latest !== undefined && (latest === revision || latest > applied);
    });
    return { matches: selectLatest(live), received: merged.length };
  }

  /** @throws ApiProblem after the deadline */
  #getTimeout(): number {
    const timeout = this.#query.deadline - Date.now();
    if (timeout <= 0) throw searchTimedOut();
    return timeout;
  }
}

/** Returns the order in which Weaviate sorts the results of a request. */
export function getOrder({ near_vector, bm25_search }: SearchRequest): (left: Match, right: Match) => number {
  if (near_vector !== undefined) return (left, right) => left.result.metadata.distance - right.result.metadata.distance;
  if (bm25_search !== undefined) return (left, right) => right.result.metadata.score - left.result.metadata.score;
  return (left, right) => compareKeys(left.id, right.id);
}

/** While a document is being replaced, both revisions exist. */
export function selectLatest(matches: readonly Match[]): Match[] {
  const latest = new Map<string, Match>();
  for (const match of matches) if (match.revision > (latest.get(match.id)?.revision ?? -1)) latest.set(match.id, match);
  return matches.filter((match) => latest.get(match.id) === match);
}
