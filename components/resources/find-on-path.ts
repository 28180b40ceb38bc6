/** Searches the PATH. The toolchain's search is an ES module, which the published CommonJS library cannot load. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

export function findOnPath(name: string, path = process.env["PATH"] ?? ""): string | undefined {
  const folders = path.split(delimiter).filter((folder) => folder !== "");
  return folders.flatMap((folder) => [join(folder, name), join(folder, `${name}.exe`)]).find(existsSync);
}
