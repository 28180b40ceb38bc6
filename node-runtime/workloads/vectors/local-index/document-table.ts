/** The rows of one collection: documents, vectors, metadata terms and keywords. */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { decodeDocument, readContent, type StoredDocument, toBytes, toVector } from "../layout.ts";
import type { Filter } from "../types.ts";
import { joiners, tokenize } from "../tokenizer.ts";
import type { IndexDatabase } from "./database.ts";
import type { DocumentChange, ListQuery } from "./protocol.ts";
import { SparseIndex } from "./sparse-index.ts";
import { type Condition, listTerms, toCondition } from "./terms.ts";

/** What a series of changes did to the vectors, which the graph must follow. */
export interface VectorChanges {
  added: number;
  readonly removed: number[];
}

type Existing = [key: number, digest: string, revision: number, bytes: number];

export type ListedRow = [key: number, id: string, revision: number];

export class DocumentTable {
  readonly number: number;
  readonly sparse: SparseIndex;
  counts = { documents: 0, vectors: 0, bytes: 0 };
  /** No vector has a greater key. */
  lastVectorKey = 0;
  /** Counts deleted and replaced rows, so that a read can tell whether any changed while it paused. */
  changes = 0;
  /** Called when a replaced document gets a new key. */
  readonly moveListeners = new Set<(from: number, to: number) => void>();
  readonly #database: IndexDatabase;
  /** Each collection has its own keyword table, so that BM25 uses only its own statistics. */
  readonly #keywords: string;
  #hasKeywords = false;

  constructor(database: IndexDatabase, number: number) {
    this.#database = database;
    this.number = number;
    this.#keywords = `keywords_${number}`;
    this.sparse = new SparseIndex(database, number);
    this.reload();
  }

  /** Reads the cached state again, which is needed after a rollback. */
  reload(): void {
    const database = this.#database;
    const [documents = 0, vectors = 0, bytes = 0] =
      database.get<number[]>("SELECT documents, vectors, bytes FROM collections WHERE number = ?", this.number) ?? [];
    this.counts = { documents, vectors, bytes };
    this.lastVectorKey =
      database.get<[number | null]>("SELECT max(key) FROM vectors WHERE collection = ?", this.number)?.[0] ?? 0;
    this.#hasKeywords = database.all(`PRAGMA table_info(${this.#keywords})`).length > 0;
    this.sparse.reload();
  }

  saveCounts(): void {
    const { documents, vectors, bytes } = this.counts;
    const sql = "UPDATE collections SET documents = ?, vectors = ?, bytes = ? WHERE number = ?";
    this.#database.run(sql, documents, vectors, bytes, this.number);
  }

  /**
   * @param trust `revision`: skips a change that is older than the row. `digest`: skips a value with the row's digest.
   * `nothing`: compares the row itself.
   * @returns whether the row differed
   */
  apply(change: DocumentChange, trust: "revision" | "digest" | "nothing", vectors: VectorChanges): boolean {
    const { id, value, revision } = change;
    const sql = "SELECT key, digest, revision, bytes FROM documents WHERE collection = ? AND id = ?";
    const existing = this.#database.get<Existing>(sql, this.number, id);
    if (existing !== undefined && trust === "revision" && existing[2] > revision) return false;
    if (value === null) {
      if (existing !== undefined) this.#delete(existing, vectors);
      return existing !== undefined;
    }
    const digest = hash("sha256", value, "base64").slice(0, 16);
    if (existing?.[1] === digest && (trust !== "nothing" || this.#equals(existing[0], decodeDocument(value)))) {
      if (existing[2] !== revision) {
        this.#database.run("UPDATE documents SET revision = ? WHERE key = ?", revision, existing[0]);
      }
      return false;
    }
    const document = decodeDocument(value);
    // A document that keeps its vector keeps its key, so the graph does not change.
    const keptKey = existing !== undefined && this.#hasVector(existing[0], document.vector) ? existing[0] : null;
    if (existing !== undefined) this.#delete(existing, keptKey === null ? vectors : undefined);
    const bytes = Buffer.byteLength(value);
    const key = this.#database.run(
      "INSERT INTO documents VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
      keptKey,
      this.number,
      id,
      digest,
      revision,
      bytes,
      document.metadata,
      toColumn(document.content),
    );
    if (existing !== undefined && keptKey === null)
      for (const listener of this.moveListeners) listener(existing[0], key);
    this.counts.documents += 1;
    this.counts.bytes += bytes;
    this.#indexFields(key, document.fields, readContent(document.content));
    this.sparse.add(key, document.sparse);
    if (keptKey === null && document.vector !== null) {
      this.#database.run("INSERT INTO vectors VALUES (?, ?, ?)", key, this.number, toBytes(document.vector));
      this.counts.vectors += 1;
      this.lastVectorKey = key;
      vectors.added += 1;
    }
    return true;
  }

  #equals(key: number, { content, metadata, vector, sparse }: StoredDocument): boolean {
    if (!isDeepStrictEqual(this.sparse.read(key), sparse)) return false;
    const row = this.read(key, false)?.document;
    return (
      row?.metadata === metadata && readContent(row.content) === readContent(content) && this.#hasVector(key, vector)
    );
  }

  #hasVector(key: number, vector: Float32Array | null): boolean {
    const stored = this.readVector(key);
    return stored === null || vector === null ? stored === vector : toBytes(stored).equals(toBytes(vector));
  }

  #indexFields(key: number, fields: Record<string, unknown>, content: string | null): void {
    for (const [field, value] of listTerms(fields)) {
      this.#database.run("INSERT OR IGNORE INTO terms VALUES (?, ?, ?, ?)", this.number, field, value, key);
    }
    if (content === null) return;
    if (!this.#hasKeywords) {
      const options = `content = '', contentless_delete = 1, tokenize = "ascii tokenchars '${joiners}'"`;
      this.#database.exec(`CREATE VIRTUAL TABLE ${this.#keywords} USING fts5(text, ${options})`);
      this.#hasKeywords = true;
    }
    this.#database.run(`INSERT INTO ${this.#keywords} (rowid, text) VALUES (?, ?)`, key, tokenize(content).join(" "));
  }

  /** @param vectors undefined to keep the vector */
  #delete([key, , , bytes]: Existing, vectors: VectorChanges | undefined): void {
    const database = this.#database;
    database.run("DELETE FROM documents WHERE key = ?", key);
    database.run("DELETE FROM terms WHERE key = ?", key);
    if (this.#hasKeywords) database.run(`DELETE FROM ${this.#keywords} WHERE rowid = ?`, key);
    this.sparse.remove(key);
    this.changes += 1;
    this.counts.documents -= 1;
    this.counts.bytes -= bytes;
    if (vectors === undefined || database.all("DELETE FROM vectors WHERE key = ? RETURNING key", key).length === 0)
      return;
    const sql = "INSERT INTO removed SELECT collection, ?1 FROM snapshots WHERE collection = ?2 AND watermark >= ?1";
    database.run(sql, key, this.number);
    this.counts.vectors -= 1;
    vectors.removed.push(key);
  }

  /**
   * Deletes some rows of a deleted collection.
   * @returns whether rows remain
   */
  purge(): boolean {
    const database = this.#database;
    const keys = database.column<number>("SELECT key FROM documents WHERE collection = ? LIMIT 200", this.number);
    for (const table of ["documents", "terms", "vectors"]) {
      database.run(`DELETE FROM ${table} WHERE key IN (SELECT value FROM json_each(?))`, JSON.stringify(keys));
    }
    if (keys.length > 0 || this.sparse.purge()) return true;
    database.exec(`DROP TABLE IF EXISTS ${this.#keywords}`);
    database.run("DELETE FROM collections WHERE number = ?", this.number);
    return false;
  }

  read(key: number, includeVector: boolean): { id: string; document: StoredDocument } | undefined {
    const sql = "SELECT id, metadata, content FROM documents WHERE key = ?";
    const row = this.#database.get<[string, string, StoredDocument["content"]]>(sql, key);
    if (row === undefined) return undefined;
    const content = typeof row[2] === "string" ? (JSON.parse(row[2]) as string) : row[2];
    const vectors = includeVector ? { vector: this.readVector(key), sparse: this.sparse.read(key) } : { vector: null };
    return { id: row[0], document: { metadata: row[1], content, ...vectors } };
  }

  readVector(key: number): Float32Array | null {
    const row = this.#database.get<[Uint8Array]>("SELECT vector FROM vectors WHERE key = ?", key);
    return row === undefined ? null : toVector(row[0]);
  }

  /** Returns up to `limit` IDs from `start` (inclusive) to `end` (exclusive), in order. */
  listIds(start: string, end: string | null, limit: number): string[] {
    // A blob sorts after every string.
    const sql = "SELECT id FROM documents WHERE collection = ? AND id >= ? AND id < ifnull(?, x'') ORDER BY id LIMIT ?";
    return this.#database.column(sql, this.number, start, end, limit);
  }

  /** @param query its filter must be one that `Matcher` has narrowed */
  list({ filter, after, limit }: Pick<ListQuery, "filter" | "after" | "limit">): ListedRow[] {
    const { sql, values } = this.#restrict(filter);
    const query = `SELECT key, id, revision FROM documents WHERE ${sql} AND id > ? ORDER BY id LIMIT ?`;
    return this.#database.all(query, ...values, after, limit);
  }

  find(id: string): ListedRow | undefined {
    return this.#database.get(
      "SELECT key, id, revision FROM documents WHERE collection = ? AND id = ?",
      this.number,
      id,
    );
  }

  /** Counts the terms that match one condition, up to `limit`. */
  countTerms(filter: Filter, limit: number): number {
    const { sql, values } = this.#toCondition(filter, "set");
    return this.#database.get<[number]>(`SELECT count(*) FROM (${sql} LIMIT ?)`, ...values, limit)?.[0] ?? 0;
  }

  /** With a condition on the collection too, SQLite might read all of its rows. */
  #restrict(filter: Filter | null): Condition {
    if (filter === null) return { sql: "collection = ?", values: [this.number] };
    const { sql, values } = this.#toCondition(filter, "set");
    return { sql: `key IN (${sql})`, values };
  }

  #toCondition(filter: Filter, access: "probe" | "set"): Condition {
    return toCondition(filter, this.number, access, this.#hasKeywords ? this.#keywords : undefined);
  }

  countExisting(ids: readonly string[]): number {
    const sql = "SELECT count(*) FROM documents WHERE collection = ? AND id IN (SELECT value FROM json_each(?))";
    return this.#database.get<[number]>(sql, this.number, JSON.stringify(ids))?.[0] ?? 0;
  }

  /** Returns the keys above `after` that have a vector and match a narrowed filter, in order. */
  listVectorKeys(after: number, filter: Filter | null, limit = -1): number[] {
    const { sql, values } = this.#restrict(filter);
    return this.#database.column(
      `SELECT key FROM vectors WHERE ${sql} AND key > ? ORDER BY key LIMIT ?`,
      ...values,
      after,
      limit,
    );
  }

  /** Yields for each key whether it matches the filter, as 0 or 1. */
  probe(keys: readonly number[], filter: Filter): Iterable<[matches: number]> {
    const { sql, values } = this.#toCondition(filter, "probe");
    const query = `SELECT iif(${sql}, 1, 0) FROM (SELECT value AS key FROM json_each(?)) d`;
    return this.#database.iterate(query, ...values, JSON.stringify(keys));
  }

  /** Yields the matches with keys above `after`, in the order of their keys, with their BM25 scores. */
  scoreKeywords(expression: string, after: number): Iterable<[key: number, score: number]> {
    if (!this.#hasKeywords || expression === "") return [];
    const table = this.#keywords;
    const query = `SELECT rowid, -bm25(${table}) FROM ${table} WHERE ${table} MATCH ? AND rowid > ? ORDER BY rowid`;
    // FTS5 seeks only to an integer.
    return this.#database.iterate(query, expression, BigInt(after));
  }
}

/** Text is stored as a JSON string, because SQLite's bindings do not return NUL characters reliably. */
function toColumn(content: StoredDocument["content"]): string | Uint8Array | null {
  return typeof content === "string" ? JSON.stringify(content) : content;
}
