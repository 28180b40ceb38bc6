/** Runs one test phase and prints its outcome. */
import { join } from "node:path";
import process from "node:process";
import { ensureDebianPackages } from "./debian.mjs";
import { pinnedNode, root } from "../installer/environment.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { formatDuration, style } from "../installer/terminal.mjs";
import { ensureNeeds } from "./needs.mjs";
import { runNodeTests } from "./node-tests.mjs";

/**
 * A phase with a `command` counts as one test. The others count the tests that node:test ran. `prepare` is a program that runs
 * first, in the host's network. A phase with `isStrict` must run completely: it requires root, and a skipped test fails it.
 *
 * @typedef {{ name: string, command?: string[], files?: string[], concurrency?: number, timeoutSeconds?: number,
 * debian?: string[], needs?: import("./needs.mjs").Need[], ownNetwork?: boolean,
 * prepare?: string, wrapper?: string, sharesProcesses?: boolean, isStrict?: boolean }} Phase
 * @typedef {import("./node-tests.mjs").Outcome} Outcome
 * @typedef {import("./node-tests.mjs").Failure} Failure
 * @typedef {import("./node-tests.mjs").FileResult} FileResult
 * @typedef {ReturnType<typeof import("../installer/terminal.mjs").startProgress>} Progress
 */

/** The slowest tests of a phase are listed if they take at least this long. */
const slowMilliseconds = 10_000;

/**
 * @param {Phase} phase
 * @param {NodeJS.ProcessEnv} env
 * @param {Pick<Parameters<typeof runNodeTests>[0], "onProgress" | "onFile"> & { onFailure: (failure: Failure) => void }}
 *   listeners
 * @returns {Promise<Outcome>}
 */
async function run(phase, env, listeners) {
  if (!phase.command) {
    const { files = [], concurrency = 1, timeoutSeconds = 300 } = phase;
    return runNodeTests({ ...phase, ...listeners, files, concurrency, timeoutSeconds, node: pinnedNode(), root, env });
  }
  const [script = "", ...args] = phase.command;
  const result = await capture(pinnedNode(), [join(root, "node_modules", script), ...args], { cwd: root, env });
  if (result.code === 0) return { passed: 1, failed: 0, skipped: 0, failures: [] };
  return failPhase(phase, `${result.stdout}${result.stderr}`.trim(), listeners.onFailure);
}

/**
 * @param {Phase} phase
 * @param {string} text
 * @param {(failure: Failure) => void} onFailure
 * @returns {Outcome}
 */
function failPhase({ name }, text, onFailure) {
  const failure = { title: name, text };
  onFailure(failure);
  return { passed: 0, failed: 1, skipped: 0, failures: [failure] };
}

/**
 * Installs the phase's tools, runs it and prints its outcome. Failures are printed as they occur. A phase that cannot start
 * counts as one failure.
 * @param {Phase} phase
 * @param {{ progress: Progress, env: NodeJS.ProcessEnv, withNotes?: boolean, onFile?: (result: FileResult) => void }} options
 *   `env` is added to the tests' environment
 * @returns {Promise<Outcome>}
 */
export async function runPhase(phase, { progress, env, withNotes = false, onFile }) {
  const started = Date.now();
  const onFailure = (/** @type {Failure} */ failure) => progress.printAbove(() => printFailure(phase.name, failure));
  /** @type {Outcome} */
  let outcome;
  progress.update(phase.name);
  try {
    if (phase.isStrict && process.getuid?.() !== 0) {
      throw new Problem(`Starting ${phase.name}`, "its tests create namespaces and containers, which requires root", [
        `on Linux, run: sudo --preserve-env env PATH="$PATH" npm run test:system -- ${phase.name}`,
      ]);
    }
    await ensureDebianPackages(phase.debian ?? []);
    const testEnv = { ...(await ensureNeeds(phase.needs ?? [])), ...env };
    if (phase.prepare) {
      const { code, stderr } = await capture(pinnedNode(), [phase.prepare], { cwd: root, env: testEnv });
      if (code !== 0) throw new Error(`${phase.prepare} failed: ${stderr}`);
    }
    const onProgress = (/** @type {string} */ text) => progress.update(`${phase.name} ${text}`);
    outcome = await run(phase, testEnv, { onProgress, onFailure, onFile });
  } catch (error) {
    const text = error instanceof Problem ? error.describe() : String(error instanceof Error ? error.stack : error);
    outcome = failPhase(phase, text, onFailure);
  }
  progress.printAbove(() => printOutcome(phase, outcome, Date.now() - started, withNotes));
  return outcome;
}

/**
 * @param {Phase} phase
 * @param {Outcome} outcome
 * @param {number} milliseconds
 * @param {boolean} withNotes
 */
function printOutcome(phase, outcome, milliseconds, withNotes) {
  const mark = outcome.failed ? style("red", "✗", process.stdout) : style("green", "✓", process.stdout);
  const skipped = outcome.skipped ? `, ${outcome.skipped} skipped` : "";
  const counts = `${outcome.passed} passed, ${outcome.failed} failed${skipped}`;
  console.log(`${mark} ${phase.name.padEnd(10)} ${counts} (${formatDuration(milliseconds)})`);
  for (const { title, milliseconds: duration } of outcome.slowest ?? []) {
    if (duration >= slowMilliseconds)
      console.log(style("dim", `  ${formatDuration(duration)}: ${title}`, process.stdout));
  }
  for (const text of withNotes ? (outcome.notes ?? []) : []) console.log(style("dim", `  ${text}`, process.stdout));
}

/**
 * @param {string} phase
 * @param {Failure} failure
 */
function printFailure(phase, { title, text }) {
  console.log(`\n${style("red", `✗ ${phase}: ${title}`, process.stdout)}\n  ${text.trim().replaceAll("\n", "\n  ")}`);
}

/**
 * @param {readonly { phase: Phase, outcome: Outcome, milliseconds: number }[]} results
 * @returns {string} a row per part
 */
export function formatTable(results) {
  const rows = [
    ["part", "passed", "failed", "time"],
    ...results.map(({ phase, outcome, milliseconds }) =>
      [phase.name, outcome.passed, outcome.failed, formatDuration(milliseconds)].map(String),
    ),
  ];
  const align = (/** @type {string} */ cell, /** @type {number} */ column) => {
    const width = Math.max(...rows.map((row) => row[column]?.length ?? 0));
    return column === 0 ? cell.padEnd(width) : cell.padStart(width);
  };
  return rows.map((row) => row.map(align).join("  ")).join("\n");
}

/**
 * Prints all failures again, because they may have scrolled away, and then the table and the totals.
 * @param {readonly { phase: Phase, outcome: Outcome }[]} results
 * @param {string} [table]
 * @returns {number} the exit code
 */
export function printTotals(results, table) {
  for (const { phase, outcome } of results) for (const failure of outcome.failures) printFailure(phase.name, failure);
  if (table) console.log(`\n${table}`);
  const sum = (/** @type {"passed" | "failed"} */ key) =>
    results.reduce((total, { outcome }) => total + outcome[key], 0);
  console.log(`\n${sum("passed")} passed, ${sum("failed")} failed`);
  return sum("failed") > 0 ? 1 : 0;
}

/**
 * Retries a failed run once. If the retry passes, reports the run as flaky with the first error. An invariant violation,
 * such as a lost acknowledged write, is never retried.
 * @param {() => Promise<Outcome>} run
 * @returns {Promise<Outcome>}
 */
export async function runWithRetry(run) {
  const first = await run();
  if (first.failed === 0 || first.failures.some(({ isFinal }) => isFinal)) return first;
  const second = await run();
  if (second.failed > 0) return second;
  const mark = style("yellow", "! flaky, passed the second time:", process.stdout);
  for (const { title, text } of first.failures) console.log(`${mark} ${title}\n  ${text.trim().split("\n")[0]}`);
  return second;
}
