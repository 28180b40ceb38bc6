/**
 * Locates the database file. It is always reachable as `store.sqlite` in the store's directory, which is a symbolic link if
 * the database was created elsewhere. The data directory thus records the location, and a change of the config cannot lose
 * the data. SQLite follows the link, and keeps its WAL next to the target.
 */
import { lstat, mkdir, readlink, realpath, rename, rm, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import { exists, ignoreMissing, syncDirectories } from "../../common/files.ts";
import { StoreUnavailableError } from "../errors.ts";

const fileName = "store.sqlite";

function unavailable(message: string): StoreUnavailableError {
  return new StoreUnavailableError(message, "not-applied");
}

/** Returns the path of the database file, which may be missing. Undefined if the directory has no database. */
export async function findDatabase(directory: string): Promise<string | undefined> {
  const entry = join(directory, fileName);
  const found = await lstat(entry).catch(() => undefined);
  if (found === undefined) return undefined;
  return found.isSymbolicLink() ? resolve(await realpath(directory), await readlink(entry)) : entry;
}

/**
 * Like {@link findDatabase}, but rejects the states in which a node would start without its data.
 * @param configured the value of storage.database.path
 * @throws StoreUnavailableError
 */
export async function requireDatabaseIfKnown(directory: string, configured?: string): Promise<string | undefined> {
  const entry = join(directory, fileName);
  const file = await findDatabase(directory);
  if (file !== undefined && !(await exists(file))) {
    throw unavailable(
      `the database ${file}, which ${entry} links to, is missing or inaccessible; mount its volume, or restore a backup with restore-data`,
    );
  }
  if (file === undefined && configured !== undefined && (await exists(configured))) {
    throw unavailable(
      `storage.database.path ${configured} already exists, but does not belong to this data directory. Choose a different path, ` +
        `or, if it is this node's database, run: mkdir -p ${shellQuote(directory)} && ln -s ${shellQuote(configured)} ${shellQuote(entry)}`,
    );
  }
  return file;
}

/**
 * Returns the file to open. Only a new database is placed at `configured`. The caller must hold the directory's lock.
 * @throws StoreUnavailableError
 */
export async function ensureDatabaseFile(directory: string, configured?: string): Promise<string> {
  const entry = join(directory, fileName);
  const existing = await requireDatabaseIfKnown(directory, configured);
  if (existing !== undefined || configured === undefined || resolve(configured) === entry) return existing ?? entry;
  const isInDataDirectory = resolve(configured).startsWith(`${dirname(directory)}/`);
  try {
    // Elsewhere, a missing directory may be a volume that is not mounted.
    if (isInDataDirectory) await mkdir(dirname(configured), { recursive: true, mode: 0o700 });
    await writeFile(configured, "", { flag: "wx", mode: 0o600 });
  } catch (error) {
    throw unavailable(
      `storage.database.path: cannot create ${configured} (${(error as Error).message}); its directory must exist and be writable`,
    );
  }
  const file = await realpath(configured);
  await syncDirectories([dirname(file), dirname(directory)]);
  // A relative link stays valid if the data directory is moved or mounted elsewhere.
  await symlink(isInDataDirectory ? relative(await realpath(directory), file) : resolve(configured), entry);
  await syncDirectories([directory]);
  return file;
}

/** Frees the path of a linked database by appending a suffix to its name. The link follows. The store must be closed. */
export async function renameLinkedDatabase(directory: string, suffix: string): Promise<void> {
  const entry = join(directory, fileName);
  const file = await findDatabase(directory);
  if (file === undefined || file === entry) return;
  const renamed = join(dirname(file), `${basename(file)}-${suffix}`);
  for (const ending of ["", "-wal", "-shm"]) await rename(file + ending, renamed + ending).catch(ignoreMissing);
  await rm(entry);
  await symlink(renamed, entry);
  await syncDirectories([dirname(file), directory]);
}
