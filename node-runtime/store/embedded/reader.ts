/** Reads of the store's file that run concurrently with the writer: queries and checksums. */
import { createHash } from "node:crypto";
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { KeyInterval } from "../keys.ts";
import type { Checksum, Entry, RangeResult, RangeShape } from "../store.ts";
import { StoredRevisions } from "./history.ts";
import { Queries } from "./queries.ts";
import { openForReading, translateReadErrors } from "./schema.ts";
import type { StoreState } from "./write-thread.ts";

/**
 * The read connection, on the main thread. Its reads are linearizable: SQLite exposes a commit only after the WAL is synced,
 * and the write is acknowledged later still.
 */
export class Reader {
  readonly #database: DatabaseSync;
  readonly #queries: Queries;
  readonly #history: StatementSync;
  readonly #begin: StatementSync;
  readonly #end: StatementSync;
  #pendingGets: { readonly key: string; readonly result: PromiseWithResolvers<Entry | null> }[] = [];

  constructor(database: DatabaseSync) {
    this.#database = database;
    this.#queries = new Queries(database);
    this.#history = database.prepare(
      "SELECT revision, events FROM history WHERE revision BETWEEN ? AND ? ORDER BY revision LIMIT ?",
    );
    this.#history.setReturnArrays(true);
    this.#begin = database.prepare("BEGIN");
    this.#end = database.prepare("COMMIT");
  }

  get(key: string): Entry | null {
    return translateReadErrors(() => this.#queries.get(key));
  }

  /** Batches all reads of this event loop iteration, so that they share one lock and resolve together. */
  getBatched(key: string): Promise<Entry | null> {
    const result = Promise.withResolvers<Entry | null>();
    if (this.#pendingGets.push({ key, result }) === 1) {
      setImmediate(() => {
        this.#flushGets();
      });
    }
    return result.promise;
  }

  range(interval: KeyInterval, shape: RangeShape): RangeResult {
    return this.#snapshot(() => {
      const { revision } = this.#queries.state();
      return { ...this.#queries.range(interval, shape), revision };
    });
  }

  state(): StoreState {
    return translateReadErrors(() => this.#queries.state());
  }

  /** Returns up to `limit` revisions from the history, and the revision from which the history is complete. */
  history(first: number, last: number, limit: number): { revisions: StoredRevisions[]; compactRevision: number } {
    return this.#snapshot(() => {
      const { compactRevision } = this.#queries.state();
      const rows = this.#history.all(first, last, limit) as unknown as [number, string][];
      const revisions = rows.map(([revision, events]) => new StoredRevisions(revision, [events]));
      return { revisions, compactRevision };
    });
  }

  close(): void {
    this.#flushGets();
    this.#database.close();
  }

  #flushGets(): void {
    const pending = this.#pendingGets.splice(0);
    const read = (): void => {
      for (const { key, result } of pending) result.resolve(this.get(key));
    };
    try {
      if (pending.length > 1) this.#snapshot(read);
      else read();
    } catch (error) {
      for (const { result } of pending) result.reject(error);
    }
  }

  /** Runs `read` against a single revision. */
  #snapshot<Result>(read: () => Result): Result {
    return translateReadErrors(() => {
      this.#begin.run();
      try {
        return read();
      } finally {
        this.#end.run();
      }
    });
  }
}

const entriesPerStep = 200;

/**
 * Computes SHA-256 over all live entries in key order, each as one JSON line. Uses its own connection, so that it can stay
 * at one revision across many event loop iterations.
 */
export async function computeChecksum(file: string): Promise<Checksum> {
  const database = openForReading(file);
  try {
    database.exec("BEGIN");
    const queries = new Queries(database);
    const { revision } = queries.state();
    const hash = createHash("sha256");
    let start = "";
    for (let more = true; more;) {
      const step = queries.range({ start, end: null }, { limit: entriesPerStep });
      for (const { key, value, createRevision, modRevision, version, lease } of step.entries) {
        hash.update(`${JSON.stringify([key, value, createRevision, modRevision, version, lease])}\n`);
      }
      // The smallest key after the last key read.
      start = `${step.entries.at(-1)?.key ?? ""}\0`;
      more = step.more;
      await nextTurn();
    }
    return { revision, checksum: hash.digest("hex") };
  } finally {
    database.close();
  }
}
