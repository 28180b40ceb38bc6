/** Searches the PATH. The installer has its own search, because it runs before any package is installed. */
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

/** Returns the first executable of this name, or undefined. */
export function findOnPath(name: string, path = process.env["PATH"] ?? ""): string | undefined {
  const folders = path.split(delimiter).filter((folder) => folder !== "");
  return folders.flatMap((folder) => [join(folder, name), join(folder, `${name}.exe`)]).find(isExecutable);
}

export function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
