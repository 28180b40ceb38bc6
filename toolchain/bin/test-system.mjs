// `npm run test:system`: runs the long tests against real engines. The last line is `N passed, N failed`.
import { randomInt } from "node:crypto";
import { relative } from "node:path";
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { startProgress } from "../installer/terminal.mjs";
import { findAffectedParts, listChangedFiles } from "../testing/changes.mjs";
import { formatSlowest, readDurations, recordDuration } from "../testing/durations.mjs";
import { runInLanes } from "../testing/lanes.mjs";
import { ownNetworkPrefix } from "../testing/node-tests.mjs";
import { listParts } from "../testing/parts.mjs";
import { formatTable, printTotals, runPhase } from "../testing/run-phase.mjs";

const help = `npm run test:system [-- PART…|FILE…]: runs the system tests against real engines: all parts, the named parts, or
single files. Each part installs or builds only the tools that it needs, and prints its duration and notes.

  --changed   run the parts affected by changes since the main branch, committed or not
  --full      run every case of the test matrices; by default, the seed selects a sample
  --list      list the parts that would run
  --serial    run one part at a time; by default, root runs two where they cannot collide
  --help      print this help

Each run prints its random seed; set TEST_SEED to reproduce it. With CI=true, a skipped test counts as a failure.`;

/** @typedef {import("../testing/parts.mjs").Part} Part */

/**
 * @param {Part[]} parts
 * @param {string[]} names of parts and files
 * @returns {Part[]}
 */
function selectParts(parts, names) {
  const known = new Set(parts.flatMap(({ name, files }) => [name, ...files]));
  const normalized = names.map((name) => (known.has(name) ? name : relative(root, name)));
  const unknown = normalized.filter((name) => !known.has(name));
  if (unknown.length > 0) {
    throw new Problem("Selecting the parts", `unknown part or test file: ${unknown.join(", ")}`, [
      `choose from: ${parts.map(({ name }) => name).join(", ")}`,
    ]);
  }
  return parts.flatMap((part) => {
    if (normalized.includes(part.name)) return [part];
    const files = part.files.filter((file) => normalized.includes(file));
    return files.length > 0 ? [{ ...part, files }] : [];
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

const options = /** @type {const} */ ({
  changed: { type: "boolean" },
  full: { type: "boolean" },
  list: { type: "boolean" },
  serial: { type: "boolean" },
});

await runCommand({ name: "npm run test:system", help, options, positionals: true }, async (values, requested) => {
  const env = { TEST_SEED: chooseSeed(), ...(values.full && { TEST_MATRIX: "full" }) };
  const all = listParts(root);
  const named = [...requested, ...(values.changed ? findAffectedParts(root, await listChangedFiles(root)) : [])];
  const parts = named.length > 0 || values.changed ? selectParts(all, named) : all;
  if (parts.length === 0)
    console.error("no part is affected by the changes since the main branch. Commits on it do not count");
  if (values.list) {
    for (const { name } of parts) console.log(name);
    return 0;
  }
  await ensurePackages();
  console.log(`TEST_SEED=${env.TEST_SEED}`);
  const progress = startProgress("running", process.stdout);
  /** @type {import("../testing/node-tests.mjs").FileResult[]} */
  const files = [];
  const onFile = (/** @type {(typeof files)[number]} */ result) => {
    files.push(result);
    recordDuration(result);
  };
  /** @type {Parameters<typeof formatTable>[0][number][]} */
  const results = [];
  const run = async (/** @type {Part} */ phase) => {
    const started = Date.now();
    const outcome = await runPhase(phase, { progress, env, withNotes: true, onFile });
    results.push({ phase, outcome, milliseconds: Date.now() - started });
  };
  const canIsolate = ownNetworkPrefix.length > 0;
  if (canIsolate && !values.serial) await runInLanes(parts, readDurations(), run);
  else for (const part of parts) await run(part);
  progress.clear();
  if (files.length > 0) console.log(`\n${formatSlowest(files)}`);
  return printTotals(results, formatTable(results));
});
