// `npm run test:system`: runs the long tests against real engines. The last line is `N passed, N failed`.
import { existsSync } from "node:fs";
import { randomInt } from "node:crypto";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { startProgress } from "../installer/terminal.mjs";
import { listParts, findPart, findAffectedParts } from "../testing/parts.mjs";
import { formatTable, printTotals, runPhase } from "../testing/run-phase.mjs";

const help = `npm run test:system [-- PART…|FILE…]: runs the system tests against real engines: all parts in sequence, the
named parts, or single files. Each part installs or builds only the tools that it needs, and prints its duration and notes.

  --changed   run the parts affected by changes since the main branch, committed or not
  --list      list the parts
  --help      print this help

Each run prints its random seed; set TEST_SEED to reproduce it. With CI=true, a skipped test counts as a failure.`;

/** @typedef {import("../testing/run-phase.mjs").Phase} Phase */

/**
 * @param {string[]} args
 * @returns {Promise<string[]>} the lines that git prints
 */
async function git(...args) {
  const result = await capture("git", args, { cwd: root });
  if (result.code === 0) return result.stdout.split("\n").filter(Boolean);
  throw new Problem("Detecting changed files", result.stderr.trim(), ["name the parts instead"]);
}

/** Lists the files changed since the merge base with main. On main itself, it compares with origin/main. */
async function listChangedFiles() {
  const branches = await git(
    "for-each-ref",
    "--format=%(refname:short)",
    "refs/remotes/origin/main",
    "refs/heads/main",
  );
  const [main = "HEAD"] = branches.sort((a, b) => b.length - a.length);
  const [base = "HEAD"] = await git("merge-base", main, "HEAD");
  return [...(await git("diff", "--name-only", base)), ...(await git("ls-files", "--others", "--exclude-standard"))];
}

/**
 * @param {Phase[]} parts
 * @param {string[]} names of parts and files
 * @returns {Phase[]}
 */
function selectParts(parts, names) {
  const files = names.filter((name) => existsSync(name) && name.endsWith(".ts"));
  const unknown = names.filter((name) => !files.includes(name) && !parts.some((part) => part.name === name));
  if (unknown.length > 0) {
    throw new Problem("Selecting the parts", `unknown part or test file: ${unknown.join(", ")}`, [
      `choose from: ${parts.map(({ name }) => name).join(", ")}`,
    ]);
  }
  return parts.flatMap((part) => {
    if (names.includes(part.name)) return [part];
    const own = files.filter((file) => findPart(file) === part.name);
    return own.length > 0 ? [{ ...part, files: own }] : [];
  });
}

/** Returns TEST_SEED, or a random seed if it is unset or empty. */
function chooseSeed() {
  const seed = process.env.TEST_SEED || String(randomInt(2 ** 31));
  if (/^-?\d{1,15}$/.test(seed)) return seed;
  throw new Problem("Reading TEST_SEED", `${JSON.stringify(seed)} is not an integer of at most 15 digits`, [
    "use the seed that an earlier run printed, or unset it",
  ]);
}

const options = /** @type {const} */ ({ list: { type: "boolean" }, changed: { type: "boolean" } });

await runCommand({ name: "npm run test:system", help, options, positionals: true }, async (values, requested) => {
  const env = { TEST_SEED: chooseSeed() };
  const all = listParts(root);
  if (values.list) {
    for (const { name } of all) console.log(name);
    return 0;
  }
  const named = [...requested, ...(values.changed ? findAffectedParts(await listChangedFiles()) : [])];
  const parts = named.length > 0 || values.changed ? selectParts(all, named) : all;
  if (parts.length === 0) console.log("no part is affected by the changes");
  await ensurePackages();
  console.log(`TEST_SEED=${env.TEST_SEED}`);
  const progress = startProgress("running", process.stdout);
  const results = [];
  for (const phase of parts) {
    const started = Date.now();
    const outcome = await runPhase(phase, { progress, env, withNotes: true });
    results.push({ phase, outcome, milliseconds: Date.now() - started });
  }
  progress.clear();
  return printTotals(results, formatTable(results));
});
