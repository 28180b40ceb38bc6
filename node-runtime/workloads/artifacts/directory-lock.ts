import { join } from "node:path";
import { type DirectoryLock, lockDirectory } from "../../store/embedded/lock.ts";
import { StoreLockedError } from "../../store/errors.ts";

/**
 * Marks `artifacts.storage.directory` as in use, so that the restore of a clone with the same option does not replace it.
 * @returns undefined if another node has done so
 */
export function lockBlockDirectory(directory: string): DirectoryLock | undefined {
  try {
    return lockDirectory(join(directory, ".lock"));
  } catch (error) {
    if (error instanceof StoreLockedError) return undefined;
    throw error;
  }
}
