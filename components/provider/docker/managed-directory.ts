/** The lifecycle of a mounted directory that a resource owns: its files, its copies of host files and its ownership record. */
import { rm } from "node:fs/promises";
import { getCopiesDirectory } from "../../resources/containers.ts";
import type { Diff } from "../core/create-handler.ts";
import type { Properties } from "../core/handler.ts";
import { claimDirectory, isClaimed, ownsDirectory } from "../core/ownership.ts";
import { compareFiles } from "../node/config-file.ts";
import {
  getOwnerDirectory,
  type MountedDirectory,
  releaseMountedDirectory,
  removeMountedFiles,
  writeMountedFile,
} from "./mounted-files.ts";
import { findChangedFiles, writeCopies } from "./file-copies.ts";

type Contents = Readonly<Record<string, string | undefined>>;

export interface ManagedDirectory extends MountedDirectory {
  /** The desired contents by name. */
  files: Readonly<Record<string, string>>;
  mode?: number;
}

/** Returns the ownership token. */
export async function createDirectory(urn: string, managed: ManagedDirectory): Promise<string> {
  const token = await claimDirectory(getOwnerDirectory(managed.directory), urn);
  await writeContents(managed, Object.keys(managed.files), managed.files);
  await writeCopies(managed, await findChangedFiles(managed));
  return token;
}

/** Detects changed host files and a lost claim. `effect` says how the container gets a new copy. */
export async function diffCopiesAndOwner(
  urn: string,
  mounted: MountedDirectory,
  old: Properties,
  effect: string,
): Promise<Required<Omit<Diff, "changes">>> {
  const renewed = Object.keys(await findChangedFiles(mounted));
  const notes = renewed.map((name) => `${mounted.copies?.[name] ?? name}: has changed, ${effect}`);
  if (renewed.length > 0) return { notes, drift: "copies" };
  const isOwned = await isClaimed(getOwnerDirectory(mounted.directory), urn, old["ownerToken"]);
  return { notes, drift: isOwned ? undefined : "ownerToken" };
}

/** Writes the files and copies that differ, and removes the recorded files that are no longer desired. */
export async function updateDirectory(
  managed: ManagedDirectory,
  recordedNames: readonly string[],
): Promise<{ needsReload: boolean; rollBack: () => Promise<void> }> {
  const previous = await compareFiles(managed.directory, managed.files, recordedNames);
  const names = Object.keys(previous);
  const renewed = await findChangedFiles(managed);
  await writeContents(managed, names, managed.files);
  await writeCopies(managed, renewed);
  return {
    // The container cannot have read a copy that did not exist.
    needsReload: names.length > 0 || Object.values(renewed).some(({ copy }) => copy !== undefined),
    async rollBack() {
      await writeContents(managed, names, previous);
      await writeCopies(managed, renewed, "copy");
    },
  };
}

export async function deleteDirectory(directory: string, names: readonly string[], old: Properties): Promise<void> {
  // A newer resource may have adopted the files.
  if (!(await ownsDirectory(getOwnerDirectory(directory), old["ownerToken"]))) return;
  await removeMountedFiles(directory, names);
  await rm(getCopiesDirectory(directory), { recursive: true, force: true });
  await releaseMountedDirectory(directory);
}

/** Writes the named files, and removes those without content. */
async function writeContents(managed: ManagedDirectory, names: readonly string[], contents: Contents): Promise<void> {
  for (const name of names) {
    const text = contents[name];
    if (text === undefined) await removeMountedFiles(managed.directory, [name]);
    else await writeMountedFile(managed, name, text, managed.mode);
  }
}
