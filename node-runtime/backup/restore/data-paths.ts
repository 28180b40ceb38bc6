/** The paths of a node's data, and the names that a restore uses next to it. */
import { readdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { markerFile } from "@quorumkit/schema/internal/identity.ts";
import { formationPath, memberPath } from "../../cluster/formation/records.ts";
import { ignoreMissing } from "../../common/files.ts";
import { importDirectory } from "../../store/offloaded-store.ts";
import { BackupError } from "../errors.ts";
import { recoveryDirectory } from "../settings.ts";
import type { RestorePoint } from "../types.ts";

/**
 * The directories that a restore changes. It keeps the node's peer id, checkpoints, and primary datasets that are not backed
 * up.
 */
export interface DataPaths {
  readonly dataDirectory: string;
  /** etcd's WAL directory, if it is stored separately. */
  readonly walDirectory: string | undefined;
  /** Holds working files and replaced data. */
  readonly recoveryDirectory: string;
}

export function getDataPaths(config: Pick<NodeConfig, "storage" | "recovery">): DataPaths {
  return {
    dataDirectory: config.storage.dataDir,
    walDirectory: config.storage.walDir,
    recoveryDirectory: recoveryDirectory(config),
  };
}

/** Prefix of a restore's temporary names in the data and WAL directories. */
export const workPrefix = "restoring-";

/** Names in the data directory that hold state. */
export const stateNames = ["store", "etcd", importDirectory, "formation.json", "member.json", markerFile] as const;
/** Name of etcd's entry in the WAL directory. */
export const walName = "etcd";

/** Returns the paths that show that a node has data here. Empty if it has never run or only lock files exist. */
export async function findData({ dataDirectory, walDirectory }: DataPaths): Promise<string[]> {
  const database = join(dataDirectory, "store", "store.sqlite");
  // SQLite would open a truncated file as a new database.
  const isTruncated = (await stat(database).catch(ignoreMissing))?.size === 0;
  const found = await Promise.all(
    [
      ...(isTruncated ? [] : [database]),
      join(dataDirectory, "etcd"),
      memberPath(dataDirectory),
      formationPath(dataDirectory),
      ...(walDirectory === undefined ? [] : [join(walDirectory, walName)]),
    ].map(async (path) => ((await exists(path)) ? path : undefined)),
  );
  return found.filter((path) => path !== undefined);
}

/** Returns the paths left behind by interrupted restores. */
export async function findLeftovers({ dataDirectory, walDirectory }: DataPaths): Promise<string[]> {
  const directories = [dataDirectory, ...(walDirectory === undefined ? [] : [walDirectory])];
  const names = await Promise.all(
    directories.map(async (directory) =>
      (await listNames(directory)).filter((name) => name.startsWith(workPrefix)).map((name) => join(directory, name)),
    ),
  );
  return names.flat();
}

export async function exists(path: string): Promise<boolean> {
  return (await stat(path).catch(ignoreMissing)) !== undefined;
}

async function listNames(directory: string): Promise<string[]> {
  return (await readdir(directory).catch(ignoreMissing)) ?? [];
}

const mebibyte = 1024 * 1024;
/** Typical ratio of a state's size to its compressed JSON backup. A larger state is caught when the disk fills up. */
const inflation = 6;
/**
 * Each engine's fixed overhead, and how many copies of the state are on disk during the build. etcd preallocates 64 MB WAL
 * files, and the private etcd, its snapshot and the new data exist at the same time.
 */
const spaceNeeds = {
  embedded: { fixedBytes: 4 * mebibyte, copies: 1.5 },
  etcd: { fixedBytes: 320 * mebibyte, copies: 3 },
} as const;

export type Engine = keyof typeof spaceNeeds;

/** Estimates the peak disk usage of a restore, in bytes. */
export function estimateSpace(engine: Engine, { full, deltas }: RestorePoint): number {
  const stored = [full, ...deltas].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const { fixedBytes, copies } = spaceNeeds[engine];
  return fixedBytes + stored * inflation * copies;
}

/**
 * @param option advice that names the option for this directory
 * @throws BackupError restore-no-room
 */
export async function requireFreeSpace(directory: string, neededBytes: number, option: string): Promise<void> {
  const existing = await nearestExisting(directory);
  const { bavail, bsize } = await statfs(existing);
  const free = bavail * bsize;
  if (free >= neededBytes) return;
  throw new BackupError(
    "restore-no-room",
    `${existing} has ${formatMebibytes(free)} free, but about ${formatMebibytes(neededBytes)} is required; free disk space, or ${option}`,
  );
}

export async function nearestExisting(directory: string): Promise<string> {
  let existing = directory;
  while (!(await exists(existing)) && dirname(existing) !== existing) existing = dirname(existing);
  return existing;
}

export function formatMebibytes(bytes: number): string {
  return `${Math.ceil(bytes / mebibyte)} MiB`;
}
