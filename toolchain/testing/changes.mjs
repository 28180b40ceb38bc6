/** Selects the parts for `npm run test:system -- --changed`. */
import { lstatSync } from "node:fs";
import { join } from "node:path";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { otherFiles, productFiles } from "./coverage.mjs";
import { findPart, listParts } from "./parts.mjs";
import { findUsedFiles } from "./references.mjs";
import { isSystemTest, isTest, isTestCode } from "./test-files.mjs";

/**
 * @param {string} root
 * @param {string[]} args
 */
async function git(root, ...args) {
  const result = await capture("git", args, { cwd: root });
  if (result.code === 0) return result.stdout;
  throw new Problem("Detecting changed files", `git ${args.join(" ")}: ${result.stderr.trim()}`, [
    "fetch the branch main with its history",
    "name the parts instead",
  ]);
}

/**
 * Lists the files changed since the merge base with origin/main, or with main if there is no such remote branch. A renamed
 * file is listed under both names.
 * @param {string} root
 * @returns {Promise<string[]>}
 */
export async function listChangedFiles(root) {
  const remote = await git(root, "for-each-ref", "--format=%(refname)", "refs/remotes/origin/main");
  const base = await git(root, "merge-base", remote.trim() || "refs/heads/main", "HEAD");
  const tracked = await git(root, "diff", "-z", "--name-only", "--no-renames", base.trim(), "--");
  const untracked = await git(root, "ls-files", "-z", "--others", "--exclude-standard");
  return `${tracked}${untracked}`.split("\0").filter(Boolean);
}

/**
 * @param {import("./coverage.mjs").Coverage} coverage
 * @param {string} file
 * @returns {string[] | undefined} the parts of all matching entries, or undefined if none matches
 */
function lookUp(coverage, file) {
  const sameFolder = file.replace(/[^/]+$/, "*");
  const entries = Object.entries(coverage).filter(([path]) => path === sameFolder || `${file}/`.startsWith(`${path}/`));
  return entries.length > 0 ? entries.flatMap(([, names]) => names) : undefined;
}

/**
 * @param {string} file
 * @param {string[]} users the parts whose tests import or name it
 * @returns {string[] | undefined} the parts that it must pass, or undefined if nothing accounts for it
 */
function findPartsOfFile(file, users) {
  if (isTest(file) && !isSystemTest(file)) return users;
  if (isTest(file)) {
    const part = findPart(file);
    return part === undefined ? undefined : [part, ...users];
  }
  const product = isTestCode(file) ? undefined : lookUp(productFiles, file);
  if (product) return [...product, ...users, "gate"];
  const declared = lookUp(otherFiles, file);
  const owner = file.startsWith("test/") ? findPart(file) : undefined;
  if (declared || owner) return [...(declared ?? []), ...(owner ? [owner] : []), ...users];
  // A helper next to the code may serve only unit tests.
  return isTestCode(file) && (users.length > 0 || !file.startsWith("test/")) ? users : undefined;
}

/**
 * Throws if a file belongs to no part and is not declared to need none.
 * @param {string} root
 * @param {readonly string[]} changed files, relative to the root
 * @returns {string[]} the parts that they must pass
 */
export function findAffectedParts(root, changed) {
  // `npm test` runs the property tests.
  const parts = listParts(root)
    .filter(({ name }) => name !== "properties")
    .map(({ name, files, prepare, wrapper }) => {
      const programs = [prepare, wrapper].filter((file) => file !== undefined);
      return { name, used: findUsedFiles(root, [...files, ...programs]) };
    });
  const unmapped = [];
  const affected = new Set();
  for (const file of changed) {
    const users = parts.filter(({ used }) => used.has(file)).map(({ name }) => name);
    const names = findPartsOfFile(file, users);
    if (!names && lstatSync(join(root, file), { throwIfNoEntry: false })) unmapped.push(JSON.stringify(file));
    // A deleted file may have lost its entry in the same change.
    for (const name of names ?? [...users, "gate"]) affected.add(name);
  }
  if (unmapped.length > 0) {
    throw new Problem("Selecting the parts", `no part covers ${unmapped.join(", ")}`, [
      "add the file or its folder to productFiles in toolchain/testing/coverage.mjs, with the parts that test it",
      "if it is a system test, move it to a part's folder, or add a part in toolchain/testing/parts.mjs",
      "if it is not part of the product, add it to otherFiles there",
    ]);
  }
  return parts.map(({ name }) => name).filter((name) => affected.has(name));
}
