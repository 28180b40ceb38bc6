/**
 * Puts new data in the place of the old. Several names change, and a machine can stop between two of them: what is to be
 * done is written down first, as a whole, and from then on it is done, by this process or by whoever comes next (another
 * restore, or the node's start). Before that the old data is untouched; after it the new one is the data.
 */
import { randomBytes } from "node:crypto";
import { mkdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { z } from "zod";
import { ForeignDataError } from "../../cluster/claim.ts";
import { writeDurably } from "../../cluster/durable-file.ts";
import {
  type DataPlaces,
  dataPlacesOf,
  exists,
  findData,
  findLeftovers,
  stateNames,
  walName,
  workPrefix,
} from "./data-places.ts";
import { ignoreMissing, syncDirectories } from "../../common/files.ts";

const noteFile = z.object({
  at: z.iso.datetime(),
  moves: z.array(z.object({ from: z.string(), to: z.string() })),
  /** Removed when all is moved. */
  remove: z.array(z.string()),
});

export type SwitchNote = z.infer<typeof noteFile>;

function notePath(dataDirectory: string): string {
  return join(dataDirectory, "restore.json");
}

export function isSwitchPending(dataDirectory: string): Promise<boolean> {
  return exists(notePath(dataDirectory));
}

/** Does all the moves, or none of them. Nothing may use the data. @throws EtcdError where it can't be written down */
export async function switchData(dataDirectory: string, note: SwitchNote): Promise<void> {
  await scheduleSwitch(dataDirectory, note);
  await finishSwitch(dataDirectory);
}

/** Only records the moves. The node performs them at its next start, so it may still be running now. */
export async function scheduleSwitch(dataDirectory: string, note: SwitchNote): Promise<void> {
  for (const { to } of note.moves) await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await writeDurably(notePath(dataDirectory), note);
}

/**
 * Does what is left of a switch that was written down; nothing where there is none.
 * @returns whether there was one
 * @throws ForeignDataError where the note is damaged
 */
export async function finishSwitch(dataDirectory: string): Promise<boolean> {
  const note = await readNote(dataDirectory);
  if (note === undefined) return false;
  for (const { from, to } of note.moves) {
    // Old data is moved to names that are new, so what is there was moved before.
    if ((await exists(to)) || !(await exists(from))) continue;
    // A restore and a starting node may finish the switch concurrently.
    await rename(from, to).catch(ignoreMissing);
    await syncDirectories([dirname(to), dirname(from)]);
  }
  for (const path of note.remove) await rm(path, { recursive: true, force: true });
  await rm(notePath(dataDirectory), { force: true });
  await syncDirectories([dataDirectory]);
  return true;
}

/**
 * Before a node starts: a restore that was decided is brought to its end, and where one was cut off before, the node doesn't
 * begin without the data that was wanted.
 * @throws ForeignDataError
 */
export async function settleRestore(config: Pick<NodeConfig, "storage" | "recovery" | "restore">): Promise<void> {
  const places = dataPlacesOf(config);
  await finishSwitch(places.dataDirectory);
  // The node restores again, which removes the leftovers.
  if (config.restore !== undefined) return;
  const [left] = await findLeftovers(places);
  if (left === undefined || (await findData(places)).length > 0) return;
  throw new ForeignDataError(
    `a restore to ${places.dataDirectory} has not come to its end, and there is no other data: run restore-data again, or remove ${left} to have the node begin without`,
  );
}

async function readNote(dataDirectory: string): Promise<SwitchNote | undefined> {
  const path = notePath(dataDirectory);
  try {
    return noteFile.parse(JSON.parse(await readFile(path, "utf8")));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new ForeignDataError(
      `${path} says what a restore was about to do, and can't be read (${error instanceof Error ? error.message : String(error)}); ` +
        "mend it, or move it away and run restore-data again",
      { cause: error },
    );
  }
}

/** Whether a rename leads from one to the other. */
async function onSameDisk(left: string, right: string): Promise<boolean> {
  const [first, second] = await Promise.all([stat(left), stat(right)]);
  return first.dev === second.dev;
}

/** Where the new data is made: on the disk that it will stay on. */
export interface WorkPlaces {
  readonly directory: string;
  readonly walDirectory: string | undefined;
}

/** New names, which nothing has yet. */
export function workPlaces({ dataDirectory, walDirectory }: DataPlaces, engine: "embedded" | "etcd"): WorkPlaces {
  const name = workPrefix + randomBytes(6).toString("hex");
  const ownLog = engine === "etcd" && walDirectory !== undefined;
  return {
    directory: join(dataDirectory, name),
    walDirectory: ownLog ? join(walDirectory, name) : undefined,
  };
}

/** @returns the moves, and where the old data will be; null where there is none */
export async function planSwitch(
  places: DataPlaces,
  work: WorkPlaces,
  now: number,
): Promise<{ note: SwitchNote; replaced: string | null }> {
  const { dataDirectory, walDirectory, recoveryDirectory } = places;
  const at = new Date(now).toISOString();
  const name = `replaced-${at.replace(/[:.]/g, "-")}`;
  await mkdir(recoveryDirectory, { recursive: true, mode: 0o700 });
  // A rename stays on its disk.
  const near = (await onSameDisk(dataDirectory, recoveryDirectory))
    ? recoveryDirectory
    : join(dataDirectory, "recovery");
  const replaced = join(near, name);
  const moves: SwitchNote["moves"] = [];
  const add = async (from: string, to: string): Promise<void> => {
    if (await exists(from)) moves.push({ from, to });
  };
  for (const file of stateNames) await add(join(dataDirectory, file), join(replaced, file));
  if (walDirectory !== undefined) await add(join(walDirectory, walName), join(walDirectory, `${walName}-${name}`));
  const any = moves.length > 0;
  for (const file of stateNames) await add(join(work.directory, file), join(dataDirectory, file));
  if (walDirectory !== undefined && work.walDirectory !== undefined) {
    await add(work.walDirectory, join(walDirectory, walName));
  }
  return { note: { at, moves, remove: [work.directory] }, replaced: any ? replaced : null };
}

/** Removes what was half made. */
export async function discard({ directory, walDirectory }: WorkPlaces): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  if (walDirectory !== undefined) await rm(walDirectory, { recursive: true, force: true });
}
