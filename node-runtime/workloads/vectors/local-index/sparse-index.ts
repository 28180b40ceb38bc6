/** The sparse vectors of one collection, and an inverted index of them. Its searches are exact. */
import { decodeSparse, type StoredDocument } from "../layout.ts";
import type { Pacer } from "../pacer.ts";
import { byScore, type Hit } from "../ranking.ts";
import type { IndexDatabase } from "./database.ts";
import type { IndexQuery } from "./protocol.ts";

const postingsPerStep = 2_000;

/** Names are stored as JSON strings, because SQLite's bindings do not return NUL characters reliably. */
const posting = "collection = ? AND name = ? AND dimension = ?";

export class SparseIndex {
  /** Counts added and removed vectors, so that a search can tell whether any changed while it paused. */
  changes = 0;
  readonly #database: IndexDatabase;
  readonly #collection: number;
  #cachedCounts: Map<string, number> | undefined;

  constructor(database: IndexDatabase, collection: number) {
    this.#database = database;
    this.#collection = collection;
  }

  /** The number of vectors, by name. */
  get #counts(): Map<string, number> {
    const sql = "SELECT name, count(*) FROM sparse_vectors WHERE collection = ? GROUP BY name";
    return (this.#cachedCounts ??= new Map(this.#database.all<[string, number]>(sql, this.#collection)));
  }

  reload(): void {
    this.#cachedCounts = undefined;
    this.changes += 1;
  }

  add(key: number, vectors: StoredDocument["sparse"] = {}): void {
    for (const [given, encoded] of Object.entries(vectors)) {
      const name = JSON.stringify(given);
      this.#count(name, 1);
      this.#database.run("INSERT INTO sparse_vectors VALUES (?, ?, ?, ?)", key, name, this.#collection, encoded);
      const { indices, values } = decodeSparse(encoded);
      for (const [at, index] of indices.entries())
        this.#database.run(
          "INSERT INTO postings VALUES (?, ?, ?, ?, ?)",
          this.#collection,
          name,
          index,
          key,
          values[at] ?? 0,
        );
    }
  }

  remove(key: number): void {
    if (this.#counts.size === 0) return;
    const sql = "DELETE FROM sparse_vectors WHERE key = ? RETURNING name, vector";
    for (const [name, encoded] of this.#database.all<[string, string]>(sql, key)) {
      for (const index of decodeSparse(encoded).indices)
        this.#database.run(`DELETE FROM postings WHERE ${posting} AND key = ?`, this.#collection, name, index, key);
      this.#count(name, -1);
    }
  }

  /**
   * Deletes some rows of a deleted collection.
   * @returns whether there were any
   */
  purge(): boolean {
    const tables = { sparse_vectors: "rowid", postings: "collection, name, dimension, key" };
    return Object.entries(tables).some(([table, key]) => {
      const some = `SELECT ${key} FROM ${table} WHERE collection = ? LIMIT ${postingsPerStep}`;
      return (
        this.#database.all(`DELETE FROM ${table} WHERE (${key}) IN (${some}) RETURNING 1`, this.#collection).length > 0
      );
    });
  }

  read(key: number): StoredDocument["sparse"] {
    if (this.#counts.size === 0) return undefined;
    const sql = "SELECT name, vector FROM sparse_vectors WHERE key = ? ORDER BY rowid";
    const rows = this.#database.all<[string, string]>(sql, key);
    if (rows.length === 0) return undefined;
    return Object.fromEntries(rows.map(([name, encoded]) => [JSON.parse(name) as string, encoded]));
  }

  /** Returns the dot product for each document that shares an index with the query, the best first. */
  async score(query: NonNullable<IndexQuery["sparse"]>, usesIdf: boolean, pacer: Pacer): Promise<Hit<number>[]> {
    const name = JSON.stringify(query.name);
    const total = this.#counts.get(name) ?? 0;
    const scores = new Map<number, number>();
    for (const [at, index] of query.indices.entries()) {
      const list = [this.#collection, name, index];
      let factor = query.values[at] ?? 0;
      if (usesIdf) {
        const [frequency = 0] = this.#database.column<number>(
          `SELECT count(*) FROM postings WHERE ${posting}`,
          ...list,
        );
        factor *= Math.log(1 + (total - frequency + 0.5) / (frequency + 0.5));
      }
      const sql = `SELECT key, weight FROM postings WHERE ${posting} AND key > ? ORDER BY key LIMIT ${postingsPerStep}`;
      for (let after: number | undefined = 0; after !== undefined;) {
        const rows: [number, number][] = this.#database.all(sql, ...list, after);
        for (const [key, weight] of rows) scores.set(key, (scores.get(key) ?? 0) + factor * weight);
        after = rows[postingsPerStep - 1]?.[0];
        if (pacer.isDue) await pacer.pause();
      }
    }
    return Array.from(scores, ([key, score]) => ({ key, score })).sort(byScore);
  }

  #count(name: string, change: number): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + change);
    this.changes += 1;
  }
}
