/**
 * Replaces the contents of a node's datasets. A dataset may be a separate volume, which cannot be renamed or be the target
 * of a rename. So the new files are staged in a hidden directory inside it, and its entries are swapped.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Dataset } from "@quorumkit/schema/internal/workloads.ts";
import { BackupError } from "../errors.ts";
import { lastBackup } from "../repository/chain.ts";
import { listDatasetEntries } from "../repository/datasets.ts";
import type { RestorePoint } from "../types.ts";
import type { SwitchJournal } from "./switch.ts";

interface DatasetPlan {
  /** The datasets in the backup, and all derived datasets. */
  readonly replaced: readonly Dataset[];
  /** Undefined unless the backup lacks a dataset that should be backed up, as a checkpoint does. */
  readonly incomplete: string | undefined;
}

/** @throws BackupError if the backup has a dataset that the workload does not declare */
export function planDatasets(datasets: readonly Dataset[], point: RestorePoint): DatasetPlan {
  const { id, datasets: snapshot } = lastBackup(point);
  const stored = snapshot?.names ?? [];
  const unknown = stored.find((name) => !datasets.some((dataset) => dataset.name === name));
  if (unknown !== undefined) {
    const message = `backup ${id} contains the dataset ${unknown}, which this node does not have: restore it with the system and the release that wrote it`;
    throw new BackupError("restore-failed", message);
  }
  const missing = datasets.filter(({ name, backup }) => backup && !stored.includes(name)).map(({ name }) => name);
  return {
    replaced: datasets.filter(({ name, kind }) => kind === "derived" || stored.includes(name)),
    incomplete: missing.length === 0 ? undefined : `backup ${id} does not contain the files of ${missing.join(", ")}`,
  };
}

/** Returns the directory of a dataset by its name. */
type Locate = (dataset: string) => string;

export function stagingDirectory(directory: string): string {
  return join(directory, ".restoring");
}

/** Must not be called while a switch is pending. */
export async function discardStaged(locate: Locate, datasets: readonly Dataset[]): Promise<void> {
  for (const { name } of datasets) await rm(stagingDirectory(locate(name)), { recursive: true, force: true });
}

/** Extends the switch of the store, so that keys and files change together. The old files of primary datasets are kept. */
export async function addDatasetMoves(
  journal: SwitchJournal,
  locate: Locate,
  datasets: readonly Dataset[],
  onProgress: (text: string) => void,
): Promise<void> {
  const moveEntries = async (from: string, to: string): Promise<number> => {
    const names = await listDatasetEntries(from);
    for (const name of names) journal.moves.push({ from: join(from, name), to: join(to, name) });
    return names.length;
  };
  for (const { name, kind } of datasets) {
    const directory = locate(name);
    const staged = stagingDirectory(locate(name));
    const old = join(directory, `.replaced-${journal.at.replace(/[:.]/g, "-")}`);
    const moved = await moveEntries(directory, old);
    await moveEntries(staged, directory);
    journal.remove.push(staged);
    if (kind === "derived") journal.remove.push(old);
    else if (moved > 0) onProgress(`moving the old files of ${name} to ${old}`);
  }
}
