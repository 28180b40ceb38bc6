/** Identifies the sources of a build by their content, so that its result can be cached. */
import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "./toolchain.ts";

/** Lists the matching files, except tests and npm packages, relative to the repository. */
export function listSources(patterns: readonly string[]): string[] {
  const exclude = ["**/node_modules/**", "**/*.test.*"];
  return globSync([...patterns], { cwd: root, exclude, withFileTypes: true })
    .filter((file) => file.isFile())
    .map((file) => relative(root, join(file.parentPath, file.name)))
    .sort();
}

export function hashFiles(files: readonly string[]): string {
  const hash = createHash("sha256").update(process.version);
  for (const file of files) hash.update(`\0${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest("hex").slice(0, 16);
}
