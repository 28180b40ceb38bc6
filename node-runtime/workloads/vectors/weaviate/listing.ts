/** Lists documents in the order of their IDs. To sort by text, Weaviate reads every match, so the order comes from etcd. */
import { compareKeys, getPrefixEnd } from "../../../store/keys.ts";
import type { Store } from "../../../store/store.ts";
import { documentKey } from "../layout.ts";
import type { ListQuery } from "../local-index/protocol.ts";
import { containsAny, toFilters } from "./filters.ts";
import type { Filters, SearchRequest, SearchResult } from "./generated/messages.ts";
import { encodeId, readVersion, type Version } from "./objects.ts";

const idsPerStep = 1_000;

/** If a smaller share of the IDs matches, reading all matches is cheaper than checking each ID. */
const minMatchShare = 1 / 32;

/** Up to this many matches are sorted here, because Weaviate's condition for the cursor reads every later key. */
const fewMatches = 1_000;

export class Listing {
  readonly #store: Pick<Store, "range">;
  readonly #query: ListQuery;
  readonly #search: (request: SearchRequest) => Promise<SearchResult[]>;

  constructor(
    store: Pick<Store, "range">,
    query: ListQuery,
    search: (request: SearchRequest) => Promise<SearchResult[]>,
  ) {
    this.#store = store;
    this.#query = query;
    this.#search = search;
  }

  /** Returns the latest revision of the first `limit` matches. */
  async listVersions(limit: number): Promise<Version[]> {
    const { uid, filter } = this.#query;
    const prefix = documentKey(uid);
    const found: Version[] = [];
    for (let [after, checked] = [this.#query.after, 0]; found.length < limit;) {
      if (filter !== null && found.length + 1 < checked * minMatchShare) {
        found.push(...(await this.#listSparse(after, limit - found.length)));
        break;
      }
      // The caller has passed the read barrier.
      const { entries, more } = await this.#store.range({
        start: `${prefix}${after}\0`,
        end: getPrefixEnd(prefix) ?? "",
        limit: Math.min(idsPerStep, Math.max(Math.min(limit, 128), checked)),
        keysOnly: true,
        consistency: "stale",
      });
      const ids = entries.map(({ key }) => key.slice(prefix.length));
      found.push(...(await this.read(ids)).map(readVersion));
      if (!more) break;
      [after, checked] = [ids.at(-1) ?? "", checked + ids.length];
    }
    return found.slice(0, limit);
  }

  /** Returns the latest revision of those of the documents that match, in order. */
  async read(ids: readonly string[], fields: SearchRequest = {}): Promise<SearchResult[]> {
    if (ids.length === 0) return [];
    for (let limit = 100 + 2 * ids.length; ; limit *= 2) {
      const results = await this.#find([containsAny("key", ids.map(encodeId))], { ...fields, limit });
      if (results.length < limit) return sortLatest(results);
    }
  }

  async #listSparse(after: string, limit: number): Promise<Version[]> {
    const all = await this.#find([], { limit: fewMatches + 1 });
    if (all.length <= fewMatches) {
      return sortLatest(all)
        .map(readVersion)
        .filter(({ id }) => compareKeys(id, after) > 0);
    }
    const found: Version[] = [];
    for (let more = true; more && found.length < limit;) {
      const cursor = encodeId(found.at(-1)?.id ?? after);
      const later: Filters = { operator: "GREATER_THAN", target: { property: "key" }, value_text: cursor };
      const results = await this.#find([later], { limit, sort_by: [{ ascending: true, path: ["key"] }] });
      found.push(...sortLatest(results).map(readVersion));
      more = results.length === limit;
    }
    return found;
  }

  #find(conditions: readonly Filters[], request: SearchRequest): Promise<SearchResult[]> {
    const { filter } = this.#query;
    const all = filter === null ? conditions : [...conditions, toFilters(filter)];
    const [first] = all;
    const filters: Filters = first !== undefined && all.length === 1 ? first : { operator: "AND", filters: all };
    return this.#search({ ...request, filters });
  }
}

/** While a document is being replaced, both revisions exist. */
function sortLatest(results: readonly SearchResult[]): SearchResult[] {
  const versions = results.map((result) => ({ ...readVersion(result), result }));
  versions.sort((left, right) => compareKeys(left.id, right.id) || left.revision - right.revision);
  return [...new Map(versions.map(({ id, result }) => [id, result])).values()];
}
