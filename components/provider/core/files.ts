/** Local file helpers. Writes are atomic. */
import { randomUUID } from "node:crypto";
import { chown, mkdir, open, readFile, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";

export interface Owner {
  uid: number;
  gid: number;
}

/** Returns a file's contents, or undefined if it does not exist. */
export async function readIfExists(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Writes a temporary file and renames it, so that a reader sees either the old or the new contents. */
export async function writeFileAtomically(path: string, text: string, owner?: Owner, mode = 0o600): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  const tempPath = `${path}.${randomUUID()}.tmp`;
  try {
    const file = await open(tempPath, "wx", mode);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    if (owner !== undefined) await chown(tempPath, owner.uid, owner.gid);
    await rename(tempPath, path);
  } catch (error) {
    await rm(tempPath, { force: true });
    throw error;
  }
}
