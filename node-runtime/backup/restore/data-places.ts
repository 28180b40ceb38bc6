/** Where a node's data lies, and what a restore calls its own beside it. */
import { readdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { formationPath, memberPath } from "../../cluster/formation/records.ts";
import { ignoreMissing } from "../../common/files.ts";
import { BackupError } from "../errors.ts";
import { recoveryDirectory } from "../settings.ts";
import type { RestorePoint } from "../types.ts";

/** What a restore replaces. The node's peer id, checkpoints and primary datasets that are not backed up stay. */
export interface DataPlaces {
  readonly dataDirectory: string;
  /** Of etcd's log, where that has a place of its own. */
  readonly walDirectory: string | undefined;
  /** Work and what was replaced. */
  readonly recoveryDirectory: string;
}

export function dataPlacesOf(config: Pick<NodeConfig, "storage" | "recovery">): DataPlaces {
  return {
    dataDirectory: config.storage.dataDir,
    walDirectory: config.storage.walDir,
    recoveryDirectory: recoveryDirectory(config),
  };
}

/** Names that a restore takes for itself in the data directory and in that of the log. */
export const workPrefix = "restoring-";

/** Names in the data directory that hold state. */
export const stateNames = ["store", "etcd", "formation.json", "member.json"] as const;
/** Name in the directory of the log. */
export const walName = "etcd";

/** What says that a node has data here; none where it has never run, or only its locks are there. */
export async function findData({ dataDirectory, walDirectory }: DataPlaces): Promise<string[]> {
  const found = await Promise.all(
    [
      join(dataDirectory, "store", "store.sqlite"),
      join(dataDirectory, "etcd"),
      memberPath(dataDirectory),
      formationPath(dataDirectory),
      ...(walDirectory === undefined ? [] : [join(walDirectory, walName)]),
    ].map(async (path) => ((await exists(path)) ? path : undefined)),
  );
  return found.filter((path) => path !== undefined);
}

/** What restores that did not come to their end have left. */
export async function findLeftovers({ dataDirectory, walDirectory }: DataPlaces): Promise<string[]> {
  const directories = [dataDirectory, ...(walDirectory === undefined ? [] : [walDirectory])];
  const names = await Promise.all(
    directories.map(async (directory) =>
      (await namesIn(directory)).filter((name) => name.startsWith(workPrefix)).map((name) => join(directory, name)),
    ),
  );
  return names.flat();
}

export async function exists(path: string): Promise<boolean> {
  return (await stat(path).catch(ignoreMissing)) !== undefined;
}

async function namesIn(directory: string): Promise<string[]> {
  return (await readdir(directory).catch(ignoreMissing)) ?? [];
}

const mebibyte = 1024 * 1024;
/**
 * How much larger a state is than its backup, compressed as JSON usually is. What is larger still is told by the full
 * disk.
 */
const inflation = 6;
/**
 * What an engine takes on top, and how often the state lies on the disk while it is made: etcd fills log files of 64 MB
 * beforehand, and the private one, its snapshot and the new data are there at once.
 */
const needs = {
  embedded: { fixedBytes: 4 * mebibyte, copies: 1.5 },
  etcd: { fixedBytes: 320 * mebibyte, copies: 3 },
} as const;

export type Engine = keyof typeof needs;

/** Bytes that restoring takes at its largest, about. */
export function roomFor(engine: Engine, { full, deltas }: RestorePoint): number {
  const stored = [full, ...deltas].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const { fixedBytes, copies } = needs[engine];
  return fixedBytes + stored * inflation * copies;
}

/** @param option that names the place, for people. @throws BackupError restore-no-room */
export async function requireRoom(directory: string, wantedBytes: number, option: string): Promise<void> {
  const place = await nearestExisting(directory);
  const { bavail, bsize } = await statfs(place);
  const free = bavail * bsize;
  if (free >= wantedBytes) return;
  throw new BackupError(
    "restore-no-room",
    `${place} has ${inMebibytes(free)} free, and this takes about ${inMebibytes(wantedBytes)}; make space there, or ${option}`,
  );
}

/** The directory itself, or the one around it that is there. */
export async function nearestExisting(directory: string): Promise<string> {
  let place = directory;
  while (!(await exists(place)) && dirname(place) !== place) place = dirname(place);
  return place;
}

export function inMebibytes(bytes: number): string {
  return `${Math.ceil(bytes / mebibyte)} MiB`;
}
