/**
 * Runs the test files of one folder and its subfolders in one process. They import mostly the same modules, and loading
 * those once per file would take a third of the unit tests' time.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

/** The name of the test that wraps a file. It scopes the file's hooks, and the reporter leaves it out. */
export const wrapperPrefix = "test file ";

/** A test file that depends on the state of its process starts a line with this comment, and gives the reason after it. */
const ownProcessComment = /^\/\/ Runs in its own process/m;

/** The first two levels of a folder. `workloads` does not count, because its tests would keep one process busy for too long. */
const sharedFolder = /^[^/]+(\/workloads)?(\/[^/]+)?/;

/**
 * Writes one entry point per shared folder into `directory`.
 * @param {string} root
 * @param {readonly string[]} files
 * @param {string} directory
 * @returns {string[]} the files to run instead
 */
export function groupByFolder(root, files, directory) {
  /** @type {Map<string, string[]>} */
  const groups = new Map();
  for (const name of files) {
    const file = resolve(root, name);
    const folder = sharedFolder.exec(dirname(name))?.[0];
    const key = folder === undefined || ownProcessComment.test(readFileSync(file, "utf8")) ? file : folder;
    groups.set(key, [...(groups.get(key) ?? []), file]);
  }
  return [...groups.values()].flatMap((group, index) => {
    if (group.length === 1) return group;
    const entry = join(directory, `folder-${index}.mjs`);
    const source = `import { runFiles } from ${JSON.stringify(import.meta.url)};\nawait runFiles(${JSON.stringify(group)});\n`;
    writeFileSync(entry, source);
    return [entry];
  });
}

/**
 * Loads each file after the tests of the previous one have finished.
 * @public the generated entry points import it
 * @param {readonly string[]} files
 */
export async function runFiles(files) {
  // If a file ended the process with code 0, the remaining files would be skipped unnoticed.
  const failOnEarlyExit = () => void (process.exitCode = 1);
  process.on("exit", failOnEarlyExit);
  // Tests may wait for the unreferenced timers of the code under test.
  const keepAlive = setInterval(() => {}, 1_000);
  for (const file of files) await test(`${wrapperPrefix}${file}`, () => import(pathToFileURL(file).href));
  clearInterval(keepAlive);
  process.off("exit", failOnEarlyExit);
}
