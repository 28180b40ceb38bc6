/**
 * Copies of the host files that a spec references (certificates, keys, passwords), for the container that reads them. Docker
 * mounts the file, not its name: if a renewed certificate replaced the file, the container would see the old one until it
 * restarts. A copy is therefore written in place. It is owned by the container's account, which may not have access to the
 * original.
 */
import { open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { getCopiesDirectory } from "../../resources/containers.ts";
import { type MountedDirectory, writeMountedFile } from "./mounted-files.ts";

interface ChangedFile {
  file: Buffer;
  /** Undefined if there is no copy yet. */
  copy: Buffer | undefined;
}

/** Returns the files that have changed since they were copied, keyed by the name of the copy. */
export async function findChangedFiles({
  directory,
  copies = {},
}: MountedDirectory): Promise<Record<string, ChangedFile>> {
  const found: Record<string, ChangedFile> = {};
  for (const [name, path] of Object.entries(copies)) {
    const file = await readFile(path);
    const copy = await readFile(join(getCopiesDirectory(directory), name)).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw error;
    });
    if (copy?.equals(file) !== true) found[name] = { file, copy };
  }
  return found;
}

/** Writes the files' contents to their copies, or restores the previous contents if `which` is `copy`. */
export async function writeCopies(
  { directory, owner }: MountedDirectory,
  changed: Readonly<Record<string, ChangedFile>>,
  which: keyof ChangedFile = "file",
): Promise<void> {
  const target = { directory: getCopiesDirectory(directory), owner };
  for (const [name, contents] of Object.entries(changed)) {
    const content = contents[which];
    if (content === undefined) continue;
    if (contents.copy === undefined) await writeMountedFile(target, name, "", 0o400);
    const file = await open(join(target.directory, name), "r+");
    try {
      await file.write(content, 0, content.length, 0);
      await file.truncate(content.length);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}
