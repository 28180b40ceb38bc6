/** File helpers: existence check and atomic replacement. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { access, open, readFile, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { shellQuote } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/**
 * Replaces a file atomically (temporary file, fsync, rename, directory fsync). Readers see the complete old or new content,
 * even after a crash.
 */
export async function replaceFile(path: string, text: string, mode: number): Promise<void> {
  const directory = dirname(path);
  const temporary = join(directory, `.${randomBytes(6).toString("hex")}.tmp`);
  try {
    const file = await open(temporary, "wx", mode);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
    await syncDirectories([directory]);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

export function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}

/** A rejection handler that turns "no such file" into undefined and rethrows every other error. */
export function ignoreMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}

/** Returns undefined if the file cannot be read. */
export function tryReadText(path: string): Promise<string | undefined> {
  return readFile(path, "utf8").catch(() => undefined);
}

/** Returns undefined if the file cannot be read or is not JSON. */
export async function tryReadJson(path: string): Promise<unknown> {
  return parseJson((await tryReadText(path)) ?? "");
}

/** Returns a `chown` hint that lets this process use a file or directory, or create it if it is missing. */
export function formatChownHint(path: string): string {
  const owned = existsSync(path) ? path : dirname(path);
  const account = `${process.getuid?.() ?? "?"}:${process.getgid?.() ?? "?"}`;
  return `Make the node's user the owner of ${owned} (chown -R ${account} ${shellQuote(owned)})`;
}

/** Makes the creations, renames and removals in these directories durable. */
export async function syncDirectories(paths: readonly string[]): Promise<void> {
  for (const path of new Set(paths)) {
    const directory = await open(path);
    await directory.sync().finally(() => directory.close());
  }
}
