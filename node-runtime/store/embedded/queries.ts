/** The statements that read and write the live keys, and the form in which the history keeps events. */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { KeyInterval } from "../keys.ts";
import type { Entry, RangeShape, WatchEvent } from "../store.ts";
import type { StoreState } from "./write-thread.ts";

type EntryRow = [
  key: string,
  value: string,
  createRevision: number,
  modRevision: number,
  version: number,
  lease: number | null,
];

function columns(keysOnly: boolean): string {
  return `key, ${keysOnly ? "''" : "value"}, create_revision, mod_revision, version, lease`;
}

function toEntry(row: EntryRow): Entry {
  const [key, value, createRevision, modRevision, version, lease] = row;
  return { key, value, createRevision, modRevision, version, lease: lease === null ? null : String(lease) };
}

/** Reads of the live keys, used by the read connection and inside write transactions alike. */
export class Queries {
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  readonly #get: StatementSync;
  readonly #state: StatementSync;

  constructor(database: DatabaseSync) {
    this.#database = database;
    this.#get = this.#prepare(`SELECT ${columns(false)} FROM live WHERE key = ?`);
    this.#state = this.#prepare("SELECT revision, compact_revision, keys FROM meta");
  }

  get(key: string): Entry | null {
    const row = this.#get.get(key) as EntryRow | undefined;
    return row === undefined ? null : toEntry(row);
  }

  range(interval: KeyInterval, shape: RangeShape): { entries: Entry[]; more: boolean } {
    const statement = this.#prepare(
      `SELECT ${columns(shape.keysOnly ?? false)} FROM live WHERE key >= ? ` +
        (interval.end === null ? "" : "AND key < ? ") +
        `ORDER BY key ${shape.order === "descending" ? "DESC" : "ASC"} LIMIT ?`,
    );
    const bounds = interval.end === null ? [interval.start] : [interval.start, interval.end];
    const limit = shape.limit ?? Infinity;
    // One row more than asked tells whether there is more; -1 is no limit.
    const rows = statement.all(...bounds, limit >= Number.MAX_SAFE_INTEGER ? -1 : limit + 1) as unknown as EntryRow[];
    const more = rows.length > limit;
    if (more) rows.pop();
    return { entries: rows.map(toEntry), more };
  }

  leased(lease: number): Entry[] {
    const rows = this.#prepare(`SELECT ${columns(false)} FROM live WHERE lease = ? ORDER BY key`).all(lease);
    return (rows as unknown as EntryRow[]).map(toEntry);
  }

  state(): StoreState {
    const [revision, compactRevision, keys] = this.#state.get() as unknown as [number, number, number];
    return { revision, compactRevision, keys };
  }

  #prepare(sql: string): StatementSync {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = this.#database.prepare(sql);
      statement.setReturnArrays(true);
      this.#statements.set(sql, statement);
    }
    return statement;
  }
}

// The JSON in which the history keeps the events of a revision.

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

export interface StoredRevision {
  readonly revision: number;
  readonly events: readonly StoredEvent[];
}

function previousRow(entry: Entry): PreviousRow {
  return [entry.value, entry.createRevision, entry.modRevision, entry.version, entry.lease];
}

function previousEntry(key: string, row: PreviousRow): Entry {
  const [value, createRevision, modRevision, version, lease] = row;
  return { key, value, createRevision, modRevision, version, lease };
}

export function putEvent(entry: Entry, previous: Entry | null): StoredEvent {
  const { key, value, createRevision, version, lease } = entry;
  return ["put", key, value, createRevision, version, lease, previous === null ? null : previousRow(previous)];
}

export function deleteEvent(previous: Entry): StoredEvent {
  return ["delete", previous.key, previousRow(previous)];
}

export function encodeEvents(events: readonly StoredEvent[]): string {
  return JSON.stringify(events);
}

export function decodeEvents(text: string): readonly StoredEvent[] {
  return JSON.parse(text) as readonly StoredEvent[];
}

/** @param text a list of the events of revisions that follow each other, up to `last` */
export function decodeRevisions(text: string, last: number): StoredRevision[] {
  const list = JSON.parse(text) as (readonly StoredEvent[])[];
  return list.map((events, index) => ({ revision: last - list.length + 1 + index, events }));
}

export function toWatchEvent(stored: StoredEvent, revision: number, withPrevious: boolean): WatchEvent {
  if (stored[0] === "put") {
    const [type, key, value, createRevision, version, lease, row] = stored;
    const entry: Entry = { key, value, createRevision, modRevision: revision, version, lease };
    return { type, entry, previous: withPrevious && row !== null ? previousEntry(key, row) : null };
  }
  const [type, key, row] = stored;
  return { type, key, modRevision: revision, previous: withPrevious ? previousEntry(key, row) : null };
}
