import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/**
 * Creates a folder with these files (path: content), which is removed after the test.
 * @param {import("node:test").TestContext} context
 * @param {Record<string, string>} files
 * @returns {string}
 */
export function temporaryFolder(context, files = {}) {
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-toolchain-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const [path, content] of Object.entries(files)) writeFile(join(folder, path), content);
  return folder;
}

/**
 * @param {string} file
 * @param {string} content a script (`#!`) gets execute permission
 */
export function writeFile(file, content) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
}
