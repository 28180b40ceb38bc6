/** The store's SQLite schema, and the opening, integrity checking and migration of its file. */
import { existsSync, statfsSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { isCorruption } from "../../common/sqlite-errors.ts";
import { StoreCorruptError, StoreFormatError, StoreUnavailableError } from "../errors.ts";

/** "qkst", in the header of every store file. */
const applicationId = 0x716b7374;

/**
 * One migration per format version, starting at 1. Never change a released migration; add a new one. `history` has one row
 * per revision with its events as JSON (see history.ts), including the replaced entries.
 */
const migrations: readonly string[] = [
  `
  CREATE TABLE lease (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    ttl_milliseconds INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE live (
    key TEXT NOT NULL PRIMARY KEY,
    value TEXT NOT NULL,
    create_revision INTEGER NOT NULL,
    mod_revision INTEGER NOT NULL,
    version INTEGER NOT NULL,
    lease INTEGER REFERENCES lease (id)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX live_by_lease ON live (lease) WHERE lease IS NOT NULL;
  CREATE TABLE history (
    revision INTEGER PRIMARY KEY,
    events TEXT NOT NULL
  ) STRICT;
  CREATE TABLE meta (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    revision INTEGER NOT NULL,
    compact_revision INTEGER NOT NULL,
    keys INTEGER NOT NULL
  ) STRICT;
  INSERT INTO meta VALUES (1, 1, 0, 0);
  CREATE TABLE probe (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    padding BLOB NOT NULL
  ) STRICT;
  `,
];

const busyMilliseconds = 5000;

export interface Pragmas {
  /** The page cache of one connection. */
  readonly cachePages: number;
  readonly synchronous: "FULL" | "EXTRA";
}

export const defaultPragmas: Pragmas = { cachePages: 2048, synchronous: "FULL" };

/** Returns the settings that a connection really uses. */
export function readPragmas(database: DatabaseSync): Pragmas {
  const synchronous = queryNumber(database, "PRAGMA synchronous") === 3 ? "EXTRA" : "FULL";
  return { cachePages: queryNumber(database, "PRAGMA cache_size"), synchronous };
}

/** Returns the single number that a statement yields, or 0 if there is none. */
export function queryNumber(database: DatabaseSync, statement: string): number {
  const value = Object.values(database.prepare(statement).get() ?? {})[0];
  return typeof value === "number" ? value : 0;
}

/** SQLite silently discards the WAL of a missing or empty database file, which would lose acknowledged writes. */
function checkFilePresent(file: string): void {
  const log = `${file}-wal`;
  const size = (path: string): number => (existsSync(path) ? statSync(path).size : 0);
  if (size(file) === 0 && size(log) > 0) {
    throw new StoreCorruptError(`${file} is missing or empty, but its log ${log} is not; restore the file or a backup`);
  }
}

function checkIntegrity(database: DatabaseSync, file: string, quickCheckLimitBytes: number): void {
  const fullCheck = statSync(file).size <= quickCheckLimitBytes;
  const checks = fullCheck ? ["quick_check(1)"] : ["meta", "lease", "schema_version"].map((t) => `quick_check('${t}')`);
  for (const check of checks) {
    const finding = Object.values(database.prepare(`PRAGMA ${check}`).get() ?? {})[0];
    if (finding !== "ok") throw new StoreCorruptError(`${file} is corrupted: ${String(finding)}; restore a backup`);
  }
}

function readFormatVersion(database: DatabaseSync, file: string): number {
  const tables = queryNumber(database, "SELECT count(*) FROM sqlite_schema");
  if (tables === 0) return 0;
  if (queryNumber(database, "PRAGMA application_id") !== applicationId) {
    throw new StoreFormatError(`${file} is an SQLite database, but not a quorumkit store; use another data directory`);
  }
  return queryNumber(database, "SELECT max(version) FROM schema_version");
}

function migrate(database: DatabaseSync, file: string): void {
  const found = readFormatVersion(database, file);
  if (found > migrations.length) {
    throw new StoreFormatError(
      `${file} has format ${found}, written by a newer version; this version supports formats up to ${migrations.length}`,
    );
  }
  if (found === migrations.length) return;
  database.exec("BEGIN IMMEDIATE");
  if (found === 0) {
    database.exec(`PRAGMA application_id = ${applicationId}`);
    database.exec("CREATE TABLE schema_version (version INTEGER PRIMARY KEY, applied_at TEXT NOT NULL) STRICT");
  }
  for (const [index, step] of migrations.entries()) {
    if (index < found) continue;
    database.exec(step);
    database.prepare("INSERT INTO schema_version VALUES (?, ?)").run(index + 1, new Date().toISOString());
  }
  database.exec("COMMIT");
}

/**
 * Opens or creates the file for writing and migrates it.
 * @throws StoreCorruptError, StoreFormatError
 */
export function openForWriting(
  file: string,
  quickCheckLimitBytes: number,
  pragmas: Pragmas = defaultPragmas,
): DatabaseSync {
  checkFilePresent(file);
  const database = new DatabaseSync(file, { timeout: busyMilliseconds, enableForeignKeyConstraints: true });
  try {
    // This takes effect without a VACUUM only on an empty file; see enableIncrementalVacuum.
    if (statSync(file).size === 0) database.exec("PRAGMA auto_vacuum = INCREMENTAL");
    // Every commit is fsynced before it is acknowledged. The worker runs checkpoints separately from commits.
    database.exec(`
      PRAGMA encoding = 'UTF-8';
      PRAGMA cell_size_check = ON;
      PRAGMA trusted_schema = OFF;
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = ${pragmas.synchronous};
      PRAGMA fullfsync = ON;
      PRAGMA checkpoint_fullfsync = ON;
      PRAGMA wal_autocheckpoint = 0;
      PRAGMA journal_size_limit = 33554432;
      PRAGMA cache_size = ${pragmas.cachePages};
      PRAGMA temp_store = MEMORY;
    `);
    migrate(database, file);
    checkIntegrity(database, file, quickCheckLimitBytes);
    return database;
  } catch (error) {
    database.close();
    if (isCorruption(error)) {
      const reason = getErrorMessage(error);
      throw new StoreCorruptError(`${file} is corrupted: ${reason}; restore a backup`, { cause: error });
    }
    throw error;
  }
}

/** Vacuuming a larger file would delay startup for too long. */
const maxVacuumBytes = 1024 ** 3;

/**
 * Vacuums a file from an earlier release so that it can release free pages. The format is unchanged. This is one
 * transaction, so a crash or failure leaves the file intact. Does nothing if the file is too large or the disk lacks space
 * for the copy and its WAL.
 */
export function enableIncrementalVacuum(database: DatabaseSync, file: string, usedBytes: number): void {
  const directory = dirname(file);
  const { bavail, bsize } = statfsSync(directory);
  if (usedBytes > maxVacuumBytes || bavail * bsize < 3 * usedBytes) return;
  try {
    // The copy belongs neither in memory nor in a container's /tmp.
    database.exec(`
      PRAGMA temp_store = FILE;
      PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}';
      PRAGMA auto_vacuum = INCREMENTAL;
      VACUUM;
    `);
  } finally {
    database.exec("PRAGMA temp_store_directory = ''; PRAGMA temp_store = MEMORY");
    truncateWal(database);
  }
}

/** Checkpoints the WAL and truncates both files, as far as readers allow. Never waits for a reader. */
export function truncateWal(database: DatabaseSync): void {
  database.exec("PRAGMA busy_timeout = 0");
  try {
    database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
  } finally {
    database.exec(`PRAGMA busy_timeout = ${busyMilliseconds}`);
  }
}

/** Opens a read connection, which sees each commit as soon as it is durable and never blocks the writer. */
export function openForReading(file: string, cachePages: number = defaultPragmas.cachePages): DatabaseSync {
  const database = new DatabaseSync(file, { readOnly: true, timeout: 1000 });
  database.exec(`PRAGMA cell_size_check = ON; PRAGMA trusted_schema = OFF; PRAGMA cache_size = ${cachePages};`);
  return database;
}

/**
 * Runs a read and translates SQLite errors.
 * @throws StoreCorruptError, StoreUnavailableError
 */
export function translateReadErrors<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const reason = getErrorMessage(error);
    if (isCorruption(error)) {
      throw new StoreCorruptError(`the store is corrupted: ${reason}; restore a backup`, { cause: error });
    }
    throw new StoreUnavailableError(`the store cannot be read: ${reason}`, "not-applied", { cause: error });
  }
}
