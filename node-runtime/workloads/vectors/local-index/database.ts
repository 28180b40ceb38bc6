/** The SQLite file of the search index. It contains only copies of the store's data, so it can be deleted at any time. */
import { DatabaseSync, type SQLInputValue, type StatementSync } from "node:sqlite";
import { LRUCache } from "lru-cache";
import { hasObject, matchesFilter } from "../match-filter.ts";
import type { Filter } from "../types.ts";

/** Increase it if the tables, the tokenizer or the terms change. An index with a different version is rebuilt. */
export const indexVersion = 2;

/**
 * A document gets a new `key` with each new vector, and keys are never reused. A graph therefore cannot attribute a distance
 * to the wrong vector, and "all keys up to a watermark" describes its contents.
 */
const schema = `
  CREATE TABLE IF NOT EXISTS collections (
    number INTEGER PRIMARY KEY AUTOINCREMENT,
    definition TEXT, -- null after the collection was deleted, until its rows are purged
    documents INTEGER NOT NULL DEFAULT 0,
    vectors INTEGER NOT NULL DEFAULT 0,
    bytes INTEGER NOT NULL DEFAULT 0
  );
  CREATE TABLE IF NOT EXISTS documents (
    key INTEGER PRIMARY KEY AUTOINCREMENT,
    collection INTEGER NOT NULL,
    id TEXT NOT NULL,
    digest TEXT NOT NULL,
    revision INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    metadata TEXT NOT NULL,
    content BLOB, -- a JSON string as text, or zstd
    UNIQUE (collection, id)
  );
  CREATE TABLE IF NOT EXISTS vectors (key INTEGER PRIMARY KEY, collection INTEGER NOT NULL, vector BLOB NOT NULL);
  CREATE INDEX IF NOT EXISTS vectors_by_collection ON vectors (collection);
  CREATE TABLE IF NOT EXISTS terms (
    collection INTEGER, field BLOB, value BLOB, key INTEGER, PRIMARY KEY (collection, field, value, key)
  ) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS terms_by_key ON terms (key, field, value);
  CREATE TABLE IF NOT EXISTS sparse_vectors (
    key INTEGER, name TEXT, collection INTEGER NOT NULL, vector TEXT NOT NULL, PRIMARY KEY (key, name)
  );
  CREATE INDEX IF NOT EXISTS sparse_vectors_by_name ON sparse_vectors (collection, name);
  CREATE TABLE IF NOT EXISTS postings (
    collection INTEGER, name TEXT, dimension INTEGER, key INTEGER, weight REAL NOT NULL,
    PRIMARY KEY (collection, name, dimension, key)
  ) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS snapshots (
    collection INTEGER PRIMARY KEY, watermark INTEGER NOT NULL, header TEXT NOT NULL, state TEXT NOT NULL
  );
  -- The keys in a snapshot that have been removed since it was saved.
  CREATE TABLE IF NOT EXISTS removed (collection INTEGER, key INTEGER, PRIMARY KEY (collection, key)) WITHOUT ROWID;
`;

/** Dates with a space before the zone were not indexed at first. Without its digest, a document is copied from the store again. */
const reindexDates = `
  UPDATE documents SET digest = '' WHERE metadata GLOB '*[0-9] [-+UZz]*' OR metadata GLOB '*[0-9]UTC*';
  PRAGMA user_version = 1;
`;

export class IndexDatabase {
  readonly #database: DatabaseSync;
  readonly #statements = new LRUCache<string, StatementSync>({ max: 256 });

  constructor(file: string) {
    this.#database = new DatabaseSync(file);
    // Commits are not synced: after a power failure, the node copies the missing changes from the store again.
    this.#database.exec(`
      PRAGMA locking_mode = EXCLUSIVE;
      PRAGMA page_size = 8192;
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = ${16 * 1024 * 1024};
      PRAGMA temp_store = MEMORY;
      ${schema}
    `);
    if (this.get<[number]>("PRAGMA user_version")?.[0] === 0) this.exec(reindexDates);
    const filters = new LRUCache<string, Filter>({ max: 100, memoMethod: (json) => JSON.parse(json) as Filter });
    this.#database.function("matches_filter", (filter, metadata, content) => {
      const text = typeof content === "string" ? (JSON.parse(content) as string) : (content as Uint8Array | null);
      const fields = JSON.parse(metadata as string) as object;
      return Number(matchesFilter(filters.memo(filter as string), fields, "some", "", text));
    });
    this.#database.function("has_object", (metadata, field) =>
      Number(hasObject(JSON.parse(metadata as string) as object, JSON.parse(field as string) as string)),
    );
  }

  exec(sql: string): void {
    this.#database.exec(sql);
  }

  /** @returns the rowid of the last inserted row */
  run(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#prepare(sql).run(...values).lastInsertRowid);
  }

  /** Rows are arrays, which are cheaper than objects. */
  all<Row extends unknown[]>(sql: string, ...values: SQLInputValue[]): Row[] {
    return this.#prepare(sql).all(...values) as unknown as Row[];
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- only the caller knows the columns
  get<Row extends unknown[]>(sql: string, ...values: SQLInputValue[]): Row | undefined {
    return this.#prepare(sql).get(...values) as unknown as Row | undefined;
  }

  /** The caller must finish or leave the iteration before it awaits anything. */
  iterate<Row extends unknown[]>(sql: string, ...values: SQLInputValue[]): Iterable<Row> {
    return this.#prepare(sql).iterate(...values) as unknown as Iterable<Row>;
  }

  /** Returns the first column of all rows. */
  column<Value>(sql: string, ...values: SQLInputValue[]): Value[] {
    return this.all<[Value]>(sql, ...values).map(([value]) => value);
  }

  /** The caller must hold the index's mutex. Searches see the changes before the commit, as they share the connection. */
  async transaction<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    this.exec("BEGIN");
    try {
      const result = await work();
      this.exec("COMMIT");
      return result;
    } finally {
      if (this.#database.isTransaction) this.exec("ROLLBACK");
    }
  }

  close(): void {
    this.#database.close();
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
