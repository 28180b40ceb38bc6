/** The JSON keyspace in the store. Keys have their own prefix, and values are the JSON text as received. */
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { ApiProblem } from "../../http/problem.ts";
import { getPrefixEnd } from "../../store/keys.ts";
import type { Compare, Consistency, Entry, Store, WatchEvent } from "../../store/store.ts";

export const keyspacePrefix = "kv/";

export type Condition =
  /** The key is at exactly this revision. 0 means that it does not exist. */
  { kind: "revision"; revision: number } | { kind: "exists" } | { kind: "absent" };

interface ConditionFailure {
  /** 0 if the key does not exist. */
  currentRevision: number;
}

export function readKey(store: Store, key: string, consistency: Consistency): Promise<Entry | null> {
  return store.get(keyspacePrefix + key, { consistency });
}

/**
 * Writes a value.
 * @returns the new revision, or the key's current revision if the condition failed
 */
export async function writeKey(
  store: Store,
  key: string,
  json: string,
  condition: Condition | undefined,
): Promise<{ revision: number } | ConditionFailure> {
  const storeKey = keyspacePrefix + key;
  const put = { operation: "put", key: storeKey, value: json } as const;
  if (condition === undefined) {
    const { revision } = await store.txn({ then: [put] });
    return { revision };
  }
  const { succeeded, revision, results } = await store.txn({
    compare: [toCompare(storeKey, condition)],
    then: [put],
    else: [{ operation: "get", key: storeKey }],
  });
  return succeeded ? { revision } : { currentRevision: getKeyRevision(results[0]) };
}

/** Deletes a key. `deleted` is false if it did not exist. */
export async function deleteKey(
  store: Store,
  key: string,
  condition: Condition | undefined,
): Promise<{ revision: number; deleted: boolean } | ConditionFailure> {
  const storeKey = keyspacePrefix + key;
  const { succeeded, revision, results } = await store.txn({
    compare: condition === undefined ? [] : [toCompare(storeKey, condition)],
    then: [{ operation: "delete", key: storeKey }],
    else: [{ operation: "get", key: storeKey }],
  });
  const first = results[0];
  if (!succeeded) return { currentRevision: getKeyRevision(first) };
  return { revision, deleted: first?.operation === "delete" && first.deleted > 0 };
}

function toCompare(key: string, condition: Condition): Compare {
  if (condition.kind === "exists") return { key, target: "createRevision", operator: ">", value: 0 };
  const value = condition.kind === "absent" ? 0 : condition.revision;
  return { key, target: "modRevision", operator: "=", value };
}

function getKeyRevision(result: { operation: string; entry?: Entry | null } | undefined): number {
  return result?.operation === "get" ? (result.entry?.modRevision ?? 0) : 0;
}

/**
 * Checks the key of a request.
 * @throws ApiProblem
 */
export function checkKey(key: string, store: Store): string {
  if (key === "") throw new ApiProblem("invalid-request", "path key: must not be empty");
  if (!key.isWellFormed()) throw new ApiProblem("invalid-request", "path key: must be well-formed Unicode");
  const limit = store.limits.maximumKeyBytes - keyspacePrefix.length;
  if (key.length * 3 > limit && Buffer.byteLength(key) > limit) {
    const detail = `path key: is ${Buffer.byteLength(key)} bytes long; the limit is ${limit}`;
    throw new ApiProblem("invalid-request", detail);
  }
  return key;
}

// Responses are built as JSON text by hand. A stored value is already JSON, so it is returned unparsed, which preserves the
// precision of its numbers.

export function entryJson(entry: Entry, withValue = true): string {
  const value = withValue ? `,"value":${entry.value}` : "";
  return (
    `{"key":${JSON.stringify(entry.key.slice(keyspacePrefix.length))}${value},"create_revision":${entry.createRevision},` +
    `"mod_revision":${entry.modRevision},"version":${entry.version}}`
  );
}

export function writeResultJson(key: string, revision: number): string {
  return `{"key":${JSON.stringify(key)},"mod_revision":${revision}}`;
}

export function eventJson(event: WatchEvent): string {
  if (event.type === "put") return entryJson(event.entry);
  return `{"key":${JSON.stringify(event.key.slice(keyspacePrefix.length))},"mod_revision":${event.modRevision}}`;
}

interface ListRequest {
  prefix: string;
  limit: number;
  cursor: string | undefined;
  keysOnly: boolean;
  consistency: Consistency;
}

/** A page ends early once its values reach this many characters. It always has at least one entry. */
const maxPageCharacters = 4 * 1024 * 1024;

/** Entries are fetched in batches, so a page of large values does not load much more than it sends. */
const entriesPerFetch = 100;

/** The last key of the previous page, and the revision of the first page. */
interface Cursor {
  prefix: string;
  after: string;
  revision: number;
}

/**
 * Returns one page as JSON text. `revision` is that of the first page. A client that reads all pages and then watches from
 * the next revision misses nothing, but may see a change that a later page already included.
 */
export async function listPage(store: Store, request: ListRequest): Promise<string> {
  const cursor = request.cursor === undefined ? undefined : decodeCursor(request.cursor, request.prefix);
  const end = getPrefixEnd(keyspacePrefix + request.prefix);
  let start = cursor === undefined ? keyspacePrefix + request.prefix : `${cursor.after}\0`;
  let revision = cursor?.revision;
  let characters = 0;
  let more = true;
  const entries: string[] = [];
  while (more && entries.length < request.limit && characters < maxPageCharacters) {
    const page = await store.range({
      start,
      ...(end === null ? {} : { end }),
      limit: Math.min(entriesPerFetch, request.limit - entries.length),
      keysOnly: request.keysOnly,
      consistency: request.consistency,
    });
    revision ??= page.revision;
    more = page.more;
    for (const entry of page.entries) {
      if (characters >= maxPageCharacters) {
        more = true;
        break;
      }
      entries.push(entryJson(entry, !request.keysOnly));
      characters += entry.value.length;
      start = `${entry.key}\0`;
    }
  }
  const next = more
    ? JSON.stringify(encodeCursor({ prefix: request.prefix, after: start.slice(0, -1), revision: revision ?? 0 }))
    : "null";
  return `{"entries":[${entries.join(",")}],"revision":${revision ?? 0},"next_cursor":${next}}`;
}

function encodeCursor({ prefix, after, revision }: Cursor): string {
  return Buffer.from(JSON.stringify([prefix, after, revision])).toString("base64url");
}

const cursorSchema = z.tuple([z.string(), z.string(), z.int()]);

function decodeCursor(text: string, prefix: string): Cursor {
  const [cursorPrefix, after = "", revision = 0] =
    cursorSchema.safeParse(parseJson(Buffer.from(text, "base64url").toString())).data ?? [];
  if (cursorPrefix === prefix && after.startsWith(keyspacePrefix + prefix)) return { prefix, after, revision };
  const detail = "query cursor: is not a valid cursor for this list; omit it to start from the first page";
  throw new ApiProblem("invalid-request", detail);
}
