/**
 * Atomically replaces a node's data. This takes several renames, and the host can crash between them, so all moves are first
 * written to a journal. That write is the commit point: before it the old data is untouched, and after it the switch is
 * completed by this process, the next restore, or the node's next start.
 */
import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, readFile, rename, rm, rmdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { ForeignDataError } from "../../cluster/data-ownership.ts";
import { writeJsonDurably } from "../../cluster/durable-file.ts";
import { ignoreMissing, syncDirectories } from "../../common/files.ts";
import {
  type DataPaths,
  getDataPaths,
  exists,
  findData,
  findLeftovers,
  stateNames,
  walName,
  workPrefix,
} from "./data-paths.ts";

const journalSchema = z.object({
  at: z.iso.datetime(),
  moves: z.array(z.object({ from: z.string(), to: z.string() })),
  /** Paths to remove after all moves. */
  remove: z.array(z.string()),
});

export type SwitchJournal = z.infer<typeof journalSchema>;

function journalPath(dataDirectory: string): string {
  return join(dataDirectory, "restore.json");
}

export function isSwitchPending(dataDirectory: string): Promise<boolean> {
  return exists(journalPath(dataDirectory));
}

/**
 * Performs all moves or none. The data must not be in use.
 * @throws EtcdError if the journal cannot be written
 */
export async function switchData(dataDirectory: string, journal: SwitchJournal): Promise<void> {
  await scheduleSwitch(dataDirectory, journal);
  await finishSwitch(dataDirectory);
}

/** Only records the moves. The node performs them at its next start, so it may still be running now. */
export async function scheduleSwitch(dataDirectory: string, journal: SwitchJournal): Promise<void> {
  for (const { to } of journal.moves) await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await writeJsonDurably(journalPath(dataDirectory), journal);
}

/**
 * Completes a journaled switch, if there is one.
 * @returns whether there was one
 * @throws ForeignDataError if the journal is corrupted
 */
export async function finishSwitch(dataDirectory: string): Promise<boolean> {
  const journal = await readJournal(dataDirectory);
  if (journal === undefined) return false;
  for (const { from, to } of journal.moves) {
    // Old data is moved to new names, so an existing target means that this move is already done.
    if ((await exists(to)) || !(await exists(from))) continue;
    // A restore and a starting node may finish the switch concurrently.
    await rename(from, to).catch(ignoreMissing);
    await syncDirectories([dirname(to), dirname(from)]);
  }
  for (const path of journal.remove) await rm(path, { recursive: true, force: true });
  await rm(journalPath(dataDirectory), { force: true });
  await syncDirectories([dataDirectory]);
  return true;
}

/**
 * Runs before a node starts. Completes a committed restore. If a restore was interrupted before its commit, prevents the
 * node from starting without the intended data.
 * @throws ForeignDataError
 */
export async function recoverPendingRestore(
  config: Pick<NodeConfig, "storage" | "recovery" | "restore">,
): Promise<void> {
  const paths = getDataPaths(config);
  await finishSwitch(paths.dataDirectory);
  // The node restores again, which removes the leftovers.
  if (config.restore !== undefined) return;
  const [leftover] = await findLeftovers(paths);
  if (leftover === undefined || (await findData(paths)).length > 0) return;
  throw new ForeignDataError(
    `a restore to ${paths.dataDirectory} did not finish, and there is no other data: run restore-data again, or delete ${leftover} to start the node empty`,
  );
}

async function readJournal(dataDirectory: string): Promise<SwitchJournal | undefined> {
  const path = journalPath(dataDirectory);
  try {
    return journalSchema.parse(JSON.parse(await readFile(path, "utf8")));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new ForeignDataError(
      `${path} records the pending steps of a restore, but cannot be read (${getErrorMessage(error)}); ` +
        "repair it, or move it away and run restore-data again",
      { cause: error },
    );
  }
}

/** Tries a rename, because it also fails between two mounts of one file system, such as the writable paths of a systemd unit. */
async function canRename(fromDirectory: string, toDirectory: string): Promise<boolean> {
  const from = await mkdtemp(join(fromDirectory, workPrefix));
  const to = join(toDirectory, basename(from));
  try {
    await rename(from, to);
    await rmdir(to);
    return true;
  } catch (error) {
    await rmdir(from).catch(ignoreMissing);
    if ((error as NodeJS.ErrnoException).code === "EXDEV") return false;
    throw error;
  }
}

/** The directories in which the new data is built. They are on the same disks as its final paths. */
export interface WorkPaths {
  readonly directory: string;
  readonly walDirectory?: string | undefined;
}

/** Returns new, unused paths. */
export function createWorkPaths({ dataDirectory, walDirectory }: DataPaths, engine: "embedded" | "etcd"): WorkPaths {
  const name = workPrefix + randomBytes(6).toString("hex");
  const separateWal = engine === "etcd" && walDirectory !== undefined;
  return {
    directory: join(dataDirectory, name),
    walDirectory: separateWal ? join(walDirectory, name) : undefined,
  };
}

/** @returns the moves, and the future path of the old data (null if there is none) */
export async function planSwitch(
  paths: DataPaths,
  work: WorkPaths,
  now: number,
): Promise<{ journal: SwitchJournal; replaced: string | null }> {
  const { dataDirectory, walDirectory, recoveryDirectory } = paths;
  const at = new Date(now).toISOString();
  const name = `replaced-${at.replace(/[:.]/g, "-")}`;
  await mkdir(recoveryDirectory, { recursive: true, mode: 0o700 });
  const parent = (await canRename(dataDirectory, recoveryDirectory))
    ? recoveryDirectory
    : join(dataDirectory, "recovery");
  const replaced = join(parent, name);
  const moves: SwitchJournal["moves"] = [];
  const add = async (from: string, to: string): Promise<void> => {
    if (await exists(from)) moves.push({ from, to });
  };
  for (const file of stateNames) await add(join(dataDirectory, file), join(replaced, file));
  if (walDirectory !== undefined) await add(join(walDirectory, walName), join(walDirectory, `${walName}-${name}`));
  const hasOldData = moves.length > 0;
  for (const file of stateNames) await add(join(work.directory, file), join(dataDirectory, file));
  if (walDirectory !== undefined && work.walDirectory !== undefined) {
    await add(work.walDirectory, join(walDirectory, walName));
  }
  return { journal: { at, moves, remove: [work.directory] }, replaced: hasOldData ? replaced : null };
}

export async function discardWork({ directory, walDirectory }: WorkPaths): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  if (walDirectory !== undefined) await rm(walDirectory, { recursive: true, force: true });
}
