// `npm test`: the checks that every change must pass. The last line is `N passed, N failed`.
import process from "node:process";
import { root } from "../installer/environment.mjs";
import { runCommand } from "./options.mjs";
import { ensurePackages } from "./packages.mjs";
import { Problem } from "../installer/problem.mjs";
import { startProgress } from "../installer/terminal.mjs";
import { printTotals, runPhase } from "../testing/run-phase.mjs";
import { runWithRetry } from "../testing/run-phase.mjs";
import { listSteps } from "../testing/steps.mjs";

const help = `npm test [-- STEP…]: installs missing tools, checks types, formatting, lint and unused code (knip), runs the unit
tests, and then the smoke tests: a real \`pulumi up\` bootstraps a cluster, and the built package deploys each of the four
systems. Name steps to run only those.

  --help   print this help

With CI=true, a skipped test counts as a failure.
For the system tests, which use real engines: npm run test:system -- --help`;

/** @typedef {import("../testing/run-phase.mjs").Phase} Phase @typedef {import("../testing/run-phase.mjs").Outcome} Outcome */

/** Property tests generate the same few cases in each run, so that an old bug does not block an unrelated change. */
const { TEST_SEED = "1", TEST_CASES = "10" } = process.env;

await runCommand({ name: "npm test", help, positionals: true }, async (_values, requested) => {
  const { parallel, smoke } = listSteps(root);
  const names = [...parallel.flat(), smoke].map(({ name }) => name);
  const unknown = requested.filter((name) => !names.includes(name));
  if (unknown.length > 0) {
    throw new Problem("Selecting the steps", `unknown step: ${unknown.join(", ")}`, [
      `choose from: ${names.join(", ")}`,
      "for the system tests, use: npm run test:system",
    ]);
  }
  const isRequested = (/** @type {Phase} */ { name }) => requested.length === 0 || requested.includes(name);
  await ensurePackages();
  const progress = startProgress("running", process.stdout);
  /** @type {{ phase: Phase, outcome: Outcome }[]} */
  const results = [];
  const run = async (/** @type {Phase} */ phase) => {
    const once = () => runPhase(phase, { progress, env: { TEST_SEED, TEST_CASES } });
    results.push({ phase, outcome: await (phase === smoke ? runWithRetry(once) : once()) });
  };
  const runAll = async (/** @type {Phase[]} */ phases) => {
    for (const phase of phases.filter(isRequested)) await run(phase);
  };
  await Promise.all(parallel.map(runAll));
  await runAll([smoke]);
  progress.clear();
  return printTotals(results);
});
