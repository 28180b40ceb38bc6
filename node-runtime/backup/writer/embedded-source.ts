/** Reads the embedded store's state in a transaction on a separate connection, without blocking writes. */
import type { DatabaseSync } from "node:sqlite";
import { setImmediate as nextTurn } from "node:timers/promises";
import { extractSinglePut, type StoredRevisions, toWatchEvent } from "../../store/embedded/history.ts";
import { Queries } from "../../store/embedded/queries.ts";
import { openForReading, translateReadErrors } from "../../store/embedded/schema.ts";
import { StoreClosedError } from "../../store/errors.ts";
import type { WatchBatch } from "../../store/store.ts";
import type { ChangeLines } from "../repository/lines.ts";
import type { StateEntry, StateImage, StateSource } from "../types.ts";
import { addEvent, isExcluded, stateChanges } from "./changes.ts";

/** Page limits, in keys and in characters of keys and values. They keep each event loop iteration short. */
const pageKeys = 200;
const pageCharacters = 256 * 1024;

interface EmbeddedSourceOptions {
  store: {
    revisions(from: number, signal: AbortSignal, now: () => number): AsyncIterable<WatchBatch<StoredRevisions>>;
  };
  /** Path of the database file. */
  file: string;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** All images must be closed before the store is closed. */
export function embeddedSource({ store, file, now }: EmbeddedSourceOptions): StateSource {
  return {
    image: () => Promise.resolve().then(() => openImage(file, now)),
    changes: (fromRevision, signal) => stateChanges(store.revisions(fromRevision, signal, now), addCommits, now),
  };
}

/** A commit is published before its writes are acknowledged, so that time is exact. */
function addCommits(commits: readonly StoredRevisions[], lines: ChangeLines): void {
  for (const stored of commits) {
    lines.setTimes(stored.publishedAt ?? lines.at, stored.publishedAt ?? null);
    addRows(stored, lines);
  }
}

/** Copies most writes in their stored form, because decoding and re-encoding them costs a busy node 3%. */
function addRows(stored: StoredRevisions, lines: ChangeLines): void {
  let revision = stored.first;
  for (const row of stored.rows) {
    const put = extractSinglePut(row);
    if (put === undefined)
      for (const event of stored.getEvents(revision)) addEvent(toWatchEvent(event, revision, true), lines);
    else if (!isExcluded(put.key)) lines.addPair(revision, put.pair);
    revision += 1;
  }
}

function openImage(file: string, now: () => number): StateImage {
  return translateReadErrors(() => {
    const database = openForReading(file);
    try {
      database.exec("BEGIN");
      // The first read pins the revision; BEGIN does not.
      const { revision } = new Queries(database).state();
      return createImage(database, revision, new Date(now()));
    } catch (error) {
      database.close();
      throw error;
    }
  });
}

function createImage(database: DatabaseSync, revision: number, at: Date): StateImage {
  const requireOpen = (): void => {
    if (!database.isOpen) throw new StoreClosedError();
  };
  const close = (): Promise<void> => {
    if (database.isOpen) database.close();
    return Promise.resolve();
  };
  async function* entries(): AsyncGenerator<readonly StateEntry[], void> {
    requireOpen();
    const select = database.prepare("SELECT key, value FROM live WHERE lease IS NULL ORDER BY key");
    select.setReturnArrays(true);
    const rows = select.iterate() as Iterator<unknown> as Iterator<[key: string, value: string], undefined>;
    for (let more = true; more;) {
      const page: StateEntry[] = [];
      let characters = 0;
      while (page.length < pageKeys && characters < pageCharacters) {
        requireOpen();
        const row = translateReadErrors(() => rows.next());
        if (row.done === true) {
          more = false;
          break;
        }
        const [key, value] = row.value;
        if (isExcluded(key)) continue;
        page.push({ key, value });
        characters += key.length + value.length;
      }
      if (page.length > 0) yield page;
      await nextTurn();
    }
    // Close early, because the WAL grows as long as a read transaction is open.
    await close();
  }
  return { revision, at, entries, close };
}
