/** Finds the files that tests use, from the strings in their source. It needs no npm packages, because `--list` runs without. */
import { readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { isTestCode } from "./test-files.mjs";

/** A string that looks like the path of a file. */
const pathLiteral = /"([\w@./-]+\.\w+)"/g;

/** The helpers of test/support/markdown.ts take the name of a page. */
const pageArgument = /\b(?:findCommands|findCodeBlock)\(\s*"([\w/-]+)"/g;

/**
 * @param {string} file
 * @param {string} literal
 * @returns {string[]} the files that it may name, relative to the root
 */
function resolveLiteral(file, literal) {
  return [
    posix.join(posix.dirname(file), literal),
    // Without a folder, a name such as package.json is usually that of a file that the test creates.
    ...(literal.includes("/") ? [literal.replace(/^@quorumkit\/([\w-]+)(\/internal)?/, "$1")] : []),
    ...(literal.endsWith(".md") ? [posix.join("docs", literal)] : []),
  ];
}

/**
 * @param {string} root
 * @param {string} file
 * @returns {string[]} the files that it imports or names; some do not exist
 */
function readReferences(root, file) {
  const path = join(root, file);
  if (!isTestCode(file) || !/\.(ts|mjs)$/.test(file) || !statSync(path, { throwIfNoEntry: false })?.isFile()) return [];
  const source = readFileSync(path, "utf8");
  // `join(folder, "a", "b.ts")` names a/b.ts.
  const joined = source.replaceAll('", "', "/");
  return [
    ...[...`${source}\n${joined}`.matchAll(pathLiteral)].flatMap(([, literal = ""]) => resolveLiteral(file, literal)),
    ...[...source.matchAll(pageArgument)].map(([, page]) => `docs/${page}.md`),
  ];
}

/**
 * Follows references through test code, but not through the product, in which almost everything depends on everything.
 * @param {string} root
 * @param {readonly string[]} files
 * @returns {Set<string>} these files, and those that they use
 */
export function findUsedFiles(root, files) {
  const used = new Set(files);
  // The loop also visits the files that it adds.
  for (const file of used) for (const reference of readReferences(root, file)) used.add(reference);
  return used;
}
