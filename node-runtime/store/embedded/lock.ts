/** Restricts a data directory to one process. */
import { closeSync, fsyncSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { formatChownHint } from "../../common/files.ts";
import { InvalidRequestError, StoreLockedError } from "../errors.ts";

/** Held until `release` or until the process exits for any reason. */
export interface DirectoryLock {
  readonly release: () => void;
}

function syncDirectory(directory: string): void {
  const descriptor = openSync(directory, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function prepareDirectory(directory: string): void {
  try {
    const firstCreated = mkdirSync(directory, { recursive: true, mode: 0o700 });
    // New directories survive a power loss only once their parents are synced too.
    if (firstCreated !== undefined) {
      for (let path = directory; path.length >= firstCreated.length; path = dirname(path)) syncDirectory(dirname(path));
    }
    syncDirectory(directory);
  } catch (error) {
    const reason = getErrorMessage(error);
    const hint = (error as NodeJS.ErrnoException).code === "EACCES" ? `. ${formatChownHint(directory)}` : "";
    throw new InvalidRequestError(`data directory ${directory} cannot be used: ${reason}${hint}`, { cause: error });
  }
}

function readHolder(file: string): number | null {
  try {
    const holder = JSON.parse(readFileSync(file, "utf8")) as unknown;
    if (typeof holder !== "object" || holder === null || !("process_id" in holder)) return null;
    return typeof holder.process_id === "number" ? holder.process_id : null;
  } catch {
    return null;
  }
}

/**
 * Locks a data directory with an exclusive transaction on a small database in it, so the OS releases the lock when the
 * process exits. Nothing else in this process may open `lock.sqlite`, because closing any descriptor of it releases the
 * lock.
 * @throws StoreLockedError, InvalidRequestError
 */
export function lockDirectory(directory: string): DirectoryLock {
  prepareDirectory(directory);
  const holderFile = join(directory, "holder.json");
  const lock = tryLock(join(directory, "lock.sqlite"));
  if (lock === undefined) throw new StoreLockedError(directory, readHolder(holderFile));
  // Only for the error message of a second process. The lock itself never depends on this file.
  writeFileSync(holderFile, `${JSON.stringify({ process_id: process.pid })}\n`, { mode: 0o600 });
  return lock;
}

/**
 * Locks a database outside the store's directory, to which a copy of that directory would link too.
 * @throws InvalidRequestError
 */
export function lockLinkedDatabase(file: string): DirectoryLock {
  const lock = tryLock(`${file}-lock`);
  if (lock === undefined)
    throw new InvalidRequestError(`the database ${file} is in use by another node; stop that node`);
  return lock;
}

function tryLock(file: string): DirectoryLock | undefined {
  const database = new DatabaseSync(file, { timeout: 0 });
  try {
    database.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE");
  } catch {
    database.close();
    return undefined;
  }
  return {
    release: () => {
      database.close();
    },
  };
}
