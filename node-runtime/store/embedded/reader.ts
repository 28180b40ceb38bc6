/** Reads of the store's file beside the writer: queries, checksums and copies. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { backup, type DatabaseSync, type StatementSync } from "node:sqlite";
import { setImmediate as nextTurn } from "node:timers/promises";
import { InvalidRequestError } from "../errors.ts";
import type { KeyInterval } from "../keys.ts";
import type { Checksum, Entry, RangeResult, RangeShape } from "../store.ts";
import { StoredRevisions } from "./history.ts";
import { Queries } from "./queries.ts";
import { openForReading, readable } from "./schema.ts";
import type { StoreState } from "./write-thread.ts";

/**
 * The read connection, on the main thread. SQLite shows a commit to it only after the log was synced, and an answer to
 * a writer comes later still, so its reads are linearizable.
 */
export class Reader {
  readonly #database: DatabaseSync;
  readonly #queries: Queries;
  readonly #history: StatementSync;
  readonly #begin: StatementSync;
  readonly #end: StatementSync;
  #asked: { readonly key: string; readonly answer: PromiseWithResolvers<Entry | null> }[] = [];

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
    return readable(() => this.#queries.get(key));
  }

  /** Reads at the end of this turn of the event loop, with all others of it: they take one lock, and are answered in one go. */
  getWithOthers(key: string): Promise<Entry | null> {
    const answer = Promise.withResolvers<Entry | null>();
    if (this.#asked.push({ key, answer }) === 1) {
      setImmediate(() => {
        this.#answerAll();
      });
    }
    return answer.promise;
  }

  range(interval: KeyInterval, shape: RangeShape): RangeResult {
    return this.#snapshot(() => {
      const { revision } = this.#queries.state();
      return { ...this.#queries.range(interval, shape), revision };
    });
  }

  state(): StoreState {
    return readable(() => this.#queries.state());
  }

  /** Up to `limit` revisions from the history, and the revision where the history begins to be complete. */
  history(first: number, last: number, limit: number): { revisions: StoredRevisions[]; compactRevision: number } {
    return this.#snapshot(() => {
      const { compactRevision } = this.#queries.state();
      const rows = this.#history.all(first, last, limit) as unknown as [number, string][];
      const revisions = rows.map(([revision, events]) => new StoredRevisions(revision, [events]));
      return { revisions, compactRevision };
    });
  }

  close(): void {
    this.#answerAll();
    this.#database.close();
  }

  #answerAll(): void {
    const asked = this.#asked.splice(0);
    const read = (): void => {
      for (const { key, answer } of asked) answer.resolve(this.get(key));
    };
    try {
      if (asked.length > 1) this.#snapshot(read);
      else read();
    } catch (error) {
      for (const { answer } of asked) answer.reject(error);
    }
  }

  /** All reads of `read` see one revision. */
  #snapshot<Result>(read: () => Result): Result {
    return readable(() => {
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
 * SHA-256 over all live keys in order, each as a JSON line of all that is kept of it. Uses a connection of its own, so
 * that it can stay at one revision over many turns of the event loop.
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
      // The smallest key above the last one.
      start = `${step.entries.at(-1)?.key ?? ""}\0`;
      more = step.more;
      await nextTurn();
    }
    return { revision, checksum: hash.digest("hex") };
  } finally {
    database.close();
  }
}

export interface Snapshot {
  /** The revision that the snapshot holds, complete. */
  readonly revision: number;
  readonly sizeBytes: number;
}

/** Pages copied in one go, off the main thread. */
const pagesPerStep = 1024;

async function syncPath(path: string): Promise<void> {
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * Copies the store as of one revision into a new file, while writes go on. The file appears under its name only when it
 * is complete and on disk; put as `store.sqlite` into an empty data directory it is a store again.
 * @throws InvalidRequestError when the path exists
 */
export async function writeSnapshot(file: string, path: string): Promise<Snapshot> {
  if (existsSync(path)) throw new InvalidRequestError(`snapshot path ${path} exists; give a new one`);
  const partial = `${path}.partial`;
  await rm(partial, { force: true });
  const database = openForReading(file);
  try {
    // An open read transaction pins the revision; without it the copy would start over at every commit.
    database.exec("BEGIN");
    const { revision } = new Queries(database).state();
    await backup(database, partial, { rate: pagesPerStep });
    await syncPath(partial);
    await rename(partial, path);
    await syncPath(dirname(path));
    return { revision, sizeBytes: (await stat(path)).size };
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  } finally {
    database.close();
  }
}
