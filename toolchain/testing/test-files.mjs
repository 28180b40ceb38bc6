/** Finds the test files. */
import { existsSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";

const skippedFolders = new Set(["node_modules", "dist"]);

/**
 * @param {string} folder
 * @returns {string[]} the test files under it, in a fixed order
 */
function findTestFiles(folder) {
  if (!existsSync(folder)) return [];
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      return entry.name.startsWith(".") || skippedFolders.has(entry.name) ? [] : findTestFiles(path);
    }
    return isTest(entry.name) ? [path] : [];
  });
}

/** @param {string} file */
export function isTest(file) {
  return /\.test\.(ts|mjs)$/.test(file);
}

/**
 * Tests and their helpers, which do not ship.
 * @param {string} file
 */
export function isTestCode(file) {
  return isTest(file) || file.startsWith("test/") || file.includes("/testing/");
}

/**
 * Outside test/, a test that needs a real engine or long waits is named `*.system.test.*`.
 * @param {string} file
 */
export function isSystemTest(file) {
  return file.startsWith("test/") || /\.system\.test\.\w+$/.test(file);
}

/**
 * Lists the test files: fast `unit` tests next to the code, and slow `system` tests that use real engines.
 * @param {string} root
 * @returns {{ unit: string[], system: string[] }} relative to it, with forward slashes
 */
export function listTestFiles(root) {
  const files = findTestFiles(root).map((file) => relative(root, file).replaceAll("\\", "/"));
  return { unit: files.filter((file) => !isSystemTest(file)), system: files.filter(isSystemTest) };
}
