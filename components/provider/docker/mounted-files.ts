/** Files that a container reads from a mounted host directory. */
import { chmod, chown, mkdir, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { releaseDirectory } from "../core/ownership.ts";
import { writeFileAtomically, type Owner } from "../core/files.ts";

/**
 * A directory whose files a container account can read. Root changes their owner to that account. Other users cannot, so
 * their files are world-readable, inside a parent directory that other users of the host cannot enter.
 */
export interface MountedDirectory {
  directory: string;
  owner?: Owner | undefined;
  /** Paths of host files, by the names of their copies next to the directory. */
  copies?: Readonly<Record<string, string>> | undefined;
}

/** Returns the path that records a mounted directory's owner. It is outside the mount, since containers read every file there. */
export function getOwnerDirectory(directory: string): string {
  return `${directory}.owner`;
}

/** Removes the ownership record of a mounted directory. */
export async function releaseMountedDirectory(directory: string): Promise<void> {
  await releaseDirectory(getOwnerDirectory(directory));
  await removeFolderIfEmpty(getOwnerDirectory(directory));
}

/** Creates the directory and writes a file atomically. The name may include folders; `mode` applies only with an owner. */
export async function writeMountedFile(
  { directory, owner }: MountedDirectory,
  name: string,
  text: string,
  mode = 0o600,
): Promise<void> {
  if (owner === undefined) {
    await mkdir(dirname(directory), { recursive: true });
    await chmod(dirname(directory), 0o700);
  }
  const folders = dirname(name) === "." ? [] : dirname(name).split("/");
  for (let depth = 0; depth <= folders.length; depth += 1) {
    const folder = join(directory, ...folders.slice(0, depth));
    await mkdir(folder, { recursive: true });
    await chmod(folder, owner === undefined ? 0o755 : 0o700);
    if (owner !== undefined) await chown(folder, owner.uid, owner.gid);
  }
  await writeFileAtomically(join(directory, name), text, owner, owner === undefined ? 0o644 : mode);
}

/** Removes files and the folders left empty. Keeps the directory itself, since it may be mounted. */
export async function removeMountedFiles(directory: string, names: readonly string[]): Promise<void> {
  for (const name of names) await rm(join(directory, name), { force: true });
  const folders = new Set(names.flatMap((name) => listParentFolders(name)));
  // Innermost first.
  for (const folder of [...folders].sort((a, b) => b.length - a.length))
    await removeFolderIfEmpty(join(directory, folder));
}

async function removeFolderIfEmpty(path: string): Promise<void> {
  await rmdir(path).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ENOTEMPTY" && code !== "ENOENT") throw error;
  });
}

function listParentFolders(name: string): string[] {
  const parent = dirname(name);
  return parent === "." ? [] : [parent, ...listParentFolders(parent)];
}
