/** Creates a store file with initial data at a given revision, for restores. */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { Entry } from "../store.ts";
import { openForWriting } from "./schema.ts";

/** A new file needs no integrity check. */
const quickCheckLimitBytes = 0;

/** Characters of keys and values per commit. Each commit waits for the disk, and its WAL uses space until then. */
const commitCharacters = 16 * 1024 * 1024;

/**
 * Fills a new store file. All keys are created at one revision and the history up to it is compacted, so that clients that
 * watched or compared an earlier state detect that it is obsolete.
 */
export class EmbeddedSeed {
  readonly #database: DatabaseSync;
  readonly #insert: StatementSync;
  readonly #revision: number;
  #keys = 0;
  #uncommittedCharacters = 0;

  /**
   * @param file a path that does not exist yet
   * @param revision the revision of all keys, at least 1
   */
  constructor(file: string, revision: number) {
    this.#database = openForWriting(file, quickCheckLimitBytes);
    this.#insert = this.#database.prepare("INSERT INTO live VALUES (?, ?, ?, ?, 1, NULL)");
    this.#revision = revision;
  }

  /** @throws if a key already exists or the disk is full */
  add(entries: readonly Pick<Entry, "key" | "value">[]): void {
    if (!this.#database.isTransaction) this.#database.exec("BEGIN IMMEDIATE");
    for (const { key, value } of entries) {
      this.#insert.run(key, value, this.#revision, this.#revision);
      this.#uncommittedCharacters += key.length + value.length;
    }
    this.#keys += entries.length;
    if (this.#uncommittedCharacters >= commitCharacters) this.#commit();
  }

  /** Records the revision and closes the file, which is then a valid store. */
  finish(): void {
    if (this.#database.isTransaction) this.#commit();
    const next = this.#revision + 1;
    this.#database.prepare("UPDATE meta SET revision = ?, compact_revision = ?, keys = ?").run(next, next, this.#keys);
    this.#database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
    this.close();
  }

  #commit(): void {
    this.#database.exec("COMMIT; PRAGMA wal_checkpoint(PASSIVE)");
    this.#uncommittedCharacters = 0;
  }

  /** Closes the file. Idempotent. */
  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }
}
