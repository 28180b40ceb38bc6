/** Reads and replaces the entries of particular revisions of documents in etcd. */
import { getValueRevision } from "../../../store/offloaded-store.ts";
import type { Compare, Entry, Operation, Store } from "../../../store/store.ts";
import { toChunks } from "../chunks.ts";
import { documentKey } from "../layout.ts";
import type { VersionedValue } from "./object-store.ts";
import type { Version } from "./objects.ts";

/** Below etcd's limit for a request, at three bytes per character. A single document always fits. */
const maxTransactionCharacters = 300_000;

type Entries = (Entry | undefined)[];

/** Returns the entries in the same order, and undefined for a document that does not exist. */
export async function readLatest(store: Store, uid: string, documents: readonly { id: string }[]): Promise<Entries> {
  const entries: Entries = [];
  for (const chunk of toChunks(documents)) {
    const { results } = await store.txn({
      then: chunk.map(({ id }) => ({ operation: "get", key: documentKey(uid, id) })),
    });
    for (const result of results) entries.push(result.operation === "get" ? (result.entry ?? undefined) : undefined);
  }
  return entries;
}

/** Like {@link readLatest}, and also returns undefined for a revision that is not the current one. */
export async function readEntries(store: Store, uid: string, versions: readonly Version[]): Promise<Entries> {
  const entries = await readLatest(store, uid, versions);
  return entries.map((entry, at) => (entry && getValueRevision(entry) === versions[at]?.revision ? entry : undefined));
}

/** Returns the revisions that are still the current ones of their documents. */
export async function selectCurrent<Item extends Version>(
  store: Store,
  uid: string,
  versions: readonly Item[],
): Promise<Item[]> {
  const entries = await readEntries(store, uid, versions);
  return versions.filter((_, at) => entries[at] !== undefined);
}

/**
 * Puts a value for each document whose revision is still the current one.
 * @returns the last revision that it wrote, or 0
 */
export async function replaceValues(
  store: Store,
  uid: string,
  documents: readonly VersionedValue[],
  toValue: (document: VersionedValue) => string,
): Promise<number> {
  let last = 0;
  for (let rest = documents; rest.length > 0;) {
    const values: string[] = [];
    let characters = 0;
    for (const document of rest.slice(0, 100)) {
      const value = toValue(document);
      if ((characters += value.length + document.id.length) > maxTransactionCharacters && values.length > 0) break;
      values.push(value);
    }
    const entries = await readEntries(store, uid, rest.slice(0, values.length));
    const puts = entries.flatMap((entry, at) => (entry === undefined ? [] : [{ ...entry, value: values[at] ?? "" }]));
    const { succeeded, revision } = await store.txn({
      compare: puts.map(({ key, modRevision }): Compare => ({
        key,
        target: "modRevision",
        operator: "=",
        value: modRevision,
      })),
      then: puts.map(({ key, value }): Operation => ({ operation: "put", key, value })),
    });
    if (!succeeded) continue;
    if (puts.length > 0) last = revision;
    rest = rest.slice(values.length);
  }
  return last;
}
