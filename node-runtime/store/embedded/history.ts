/** The JSON encoding of a revision's events in the history table. */
import type { Entry, WatchEvent } from "../store.ts";
import { translateReadErrors } from "./schema.ts";

type PreviousRow = readonly [
  value: string,
  createRevision: number,
  modRevision: number,
  version: number,
  lease: string | null,
];

export type StoredEvent =
  | readonly [
      type: "put",
      key: string,
      value: string,
      createRevision: number,
      version: number,
      lease: string | null,
      previous: PreviousRow | null,
    ]
  | readonly [type: "delete", key: string, previous: PreviousRow];

function toPreviousRow(entry: Entry): PreviousRow {
  return [entry.value, entry.createRevision, entry.modRevision, entry.version, entry.lease];
}

function toPreviousEntry(key: string, row: PreviousRow): Entry {
  const [value, createRevision, modRevision, version, lease] = row;
  return { key, value, createRevision, modRevision, version, lease };
}

export function createPutEvent(entry: Entry, previous: Entry | null): StoredEvent {
  const { key, value, createRevision, version, lease } = entry;
  return ["put", key, value, createRevision, version, lease, previous === null ? null : toPreviousRow(previous)];
}

export function createDeleteEvent(previous: Entry): StoredEvent {
  return ["delete", previous.key, toPreviousRow(previous)];
}

export function encodeEvents(events: readonly StoredEvent[]): string {
  return JSON.stringify(events);
}

export function decodeEvents(text: string): readonly StoredEvent[] {
  return JSON.parse(text) as readonly StoredEvent[];
}

/** Matches a put without a lease, up to the end of its value. The key must have no escapes and the value must be valid JSON. */
const plainPutPattern =
  // eslint-disable-next-line no-control-regex -- JSON has them only as escapes
  /\[\["put","[^"\\\0-\x1f]*","[^"\\\0-\x1f]*(?:\\(?:["\\bfnrt]|u[\da-f]{4})[^"\\\0-\x1f]*)*"(?=,\d+,\d+,null,)/y;
const keyStart = '[["put","'.length;
/** The regular expression uses stack space for each escape. */
const maxPlainPutLength = 100_000;

/**
 * Fast path for the common row, a single put without a lease: extracts its key and the JSON `"key","value"`. Returns
 * undefined for all other rows and for a few such rows too.
 */
export function extractSinglePut(row: string): { key: string; pair: string } | undefined {
  plainPutPattern.lastIndex = 0;
  if (row.length > maxPlainPutLength || !plainPutPattern.test(row)) return undefined;
  const end = plainPutPattern.lastIndex;
  // This sequence would start a second event.
  if (row.includes('],["', end)) return undefined;
  return { key: row.slice(keyStart, row.indexOf('"', keyStart)), pair: row.slice(keyStart - 1, end) };
}

/** History rows of consecutive revisions. Their events are decoded lazily. */
export class StoredRevisions {
  readonly first: number;
  readonly last: number;
  readonly rows: readonly string[];
  /** When the commit was published to the watches. Undefined for rows that a watch later reads from the history. */
  publishedAt: number | undefined;
  readonly #events: (readonly StoredEvent[] | undefined)[] = [];

  constructor(last: number, rows: readonly string[]) {
    this.first = last - rows.length + 1;
    this.last = last;
    this.rows = rows;
  }

  /**
   * Decodes each row once for all watches.
   * @throws StoreError if the row is corrupted
   */
  getEvents(revision: number): readonly StoredEvent[] {
    const index = revision - this.first;
    return (this.#events[index] ??= translateReadErrors(() => decodeEvents(this.rows[index] ?? "")));
  }
}

export function toWatchEvent(stored: StoredEvent, revision: number, withPrevious: boolean): WatchEvent {
  if (stored[0] === "put") {
    const [type, key, value, createRevision, version, lease, row] = stored;
    const entry: Entry = { key, value, createRevision, modRevision: revision, version, lease };
    return { type, entry, previous: withPrevious && row !== null ? toPreviousEntry(key, row) : null };
  }
  const [type, key, row] = stored;
  return { type, key, modRevision: revision, previous: withPrevious ? toPreviousEntry(key, row) : null };
}
