/** Lists documents in the order of their IDs. To sort by text, Weaviate reads every match, so the order comes from etcd. */
import { compareKeys, getPrefixEnd } from "../../../store/keys.ts";
import { getValueRevision } from "../../../store/offloaded-store.ts";
import { pagesBetween } from "../../../store/pages.ts";
import type { Store } from "../../../store/store.ts";
import { decodeDocument, documentKey } from "../layout.ts";
import type { ListQuery } from "../local-index/protocol.ts";
import { matchesFilter } from "../match-filter.ts";
import { Pacer } from "../pacer.ts";
import { listStoredIds } from "../stored-ids.ts";
import type { Filter } from "../types.ts";
import { listReplaced } from "./change-log.ts";
import { encodeId, selectIds } from "./filters.ts";
import type { Filters } from "./generated/messages.ts";
import type { Version } from "./objects.ts";
import type { ClassReader, ClassReaderDeps } from "./class-reader.ts";

type Stores = Pick<ClassReaderDeps, "store" | "documents">;

const idsPerStep = 1_000;

/** If a smaller share of the IDs matches, reading all matches is cheaper than checking each ID. */
const minMatchShare = 1 / 32;

/** Up to this many matches are sorted here, because Weaviate's condition for the cursor reads every later key. */
const fewMatches = 1_000;

/** Returns the first matches. */
export async function listVersions(stores: Stores, reader: ClassReader, query: ListQuery): Promise<Version[]> {
  if (await reader.isIndexUsable()) return listThroughIndex(stores.store, reader, query);
  const { found, rest } = await scanUntilCaughtUp(stores, reader, query);
  return rest === undefined ? found : found.concat(await listThroughIndex(stores.store, reader, rest));
}

/**
 * Needs no replica that has caught up: etcd names every document, and the read fails if no replica has that revision.
 * @returns `rest`: the query for the remaining matches, if the index has become usable
 */
async function scanUntilCaughtUp(
  { store, documents }: Stores,
  reader: ClassReader,
  query: ListQuery,
): Promise<{ found: Version[]; rest?: ListQuery }> {
  const { uid, filter, after, limit, deadline } = query;
  using pacer = new Pacer(deadline);
  const prefix = documentKey(uid);
  // Only a filter needs the documents themselves.
  const source = filter === null ? store : documents;
  const found: Version[] = [];
  for await (const { entries } of pagesBetween(source, `${prefix}${after}\0`, getPrefixEnd(prefix) ?? "")) {
    let id = after;
    for (const entry of entries) {
      id = entry.key.slice(prefix.length);
      const document = filter && decodeDocument(entry.value);
      if (document === null || matchesFilter(filter, document.fields, "some", id, document.content))
        found.push({ id, revision: getValueRevision(entry) });
      if (found.length === limit) return { found };
      if (pacer.isDue) await pacer.pause();
    }
    if (entries.length > 0 && (await reader.isIndexUsable()))
      return { found, rest: { ...query, after: id, limit: limit - found.length } };
  }
  return { found };
}

async function listThroughIndex(
  store: Pick<Store, "range">,
  reader: ClassReader,
  query: ListQuery,
): Promise<Version[]> {
  const { after, limit } = query;
  using changes = reader.track();
  const found = sortById(await listIndexed(store, reader, query)).slice(0, limit);
  await reader.sync();
  const known = new Set(found.map(({ id }) => id));
  const last = found[limit - 1]?.id;
  const isOnPage = (id: string): boolean => compareKeys(id, after) > 0 && compareKeys(id, last ?? id) <= 0;
  const replaced = await reader.readFromEtcd(listReplaced(changes).filter((id) => !known.has(id) && isOnPage(id)));
  return sortById([...found, ...replaced])
    .slice(0, limit)
    .map(({ id, revision }) => ({ id, revision }));
}

/** Can omit a document that is replaced meanwhile. */
async function listIndexed(store: Pick<Store, "range">, reader: ClassReader, query: ListQuery): Promise<Version[]> {
  const { filter, limit } = query;
  if (filter !== null && namesFewIds(filter)) return listSparse(reader, query.after, limit);
  const found: Version[] = [];
  let mayReadAll: boolean | undefined;
  for (let after = query.after, checked = 0; found.length < limit;) {
    if (filter !== null && found.length + 1 < checked * minMatchShare) {
      mayReadAll ??= !reader.isApproximate || (await reader.hasFewCandidates(fewMatches));
      if (mayReadAll) return found.concat(await listSparse(reader, after, limit - found.length));
    }
    const size = Math.min(idsPerStep, Math.max(Math.min(limit, 128), checked));
    const { ids, more } = await listStoredIds(store, { ...query, after, limit: size });
    // The limit exceeds the revisions that these documents have.
    if (ids.length > 0) found.push(...(await reader.find(100 + 4 * ids.length, {}, { conditions: [selectIds(ids)] })));
    if (!more) break;
    after = ids.at(-1) ?? "";
    checked += ids.length;
  }
  return found;
}

function namesFewIds(filter: Filter): boolean {
  if (filter.operator === "and") return filter.filters.some(namesFewIds);
  return filter.operator === "ids" && filter.ids.length <= fewMatches;
}

async function listSparse(reader: ClassReader, after: string, limit: number): Promise<Version[]> {
  const all = await reader.find(fewMatches + 1, {}, { isExact: true });
  if (all.length <= fewMatches) return all.filter(({ id }) => compareKeys(id, after) > 0);
  const later: Filters = { operator: "GREATER_THAN", target: { property: "key" }, value_text: encodeId(after) };
  return reader.find(limit, { sort_by: [{ ascending: true, path: ["key"] }] }, { conditions: [later], isExact: true });
}

function sortById(versions: Version[]): Version[] {
  return versions.sort((left, right) => compareKeys(left.id, right.id));
}
