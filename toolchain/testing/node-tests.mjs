import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { capture } from "../installer/process.mjs";
import { groupByFolder } from "./shared-process.mjs";

/** The number of slowest tests to report. */
const slowestCount = 3;

const reporter = fileURLToPath(new URL("reporter.mjs", import.meta.url));
const seed = new URL("seed.mjs", import.meta.url).href;

/**
 * @typedef {{ title: string, text: string, isFinal?: boolean }} Failure `isFinal` forbids a retry
 * @typedef {{ passed: number, failed: number, skipped: number, failures: Failure[], notes?: string[], slowest?: TestDuration[] }}
 * Outcome
 * `notes` are the tests' `t.diagnostic` messages
 * @typedef {{ title: string, milliseconds: number }} TestDuration
 * @typedef {{ file: string, milliseconds: number, passed: boolean }} FileResult
 */

/** Runs a command in a new network namespace with only a loopback interface. Empty unless the user is root. */
export const ownNetworkPrefix =
  process.getuid?.() === 0 ? ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"] : [];

/**
 * @param {string} line
 * @returns {any} the reporter's object, or undefined for any other line
 */
function parseLine(line) {
  if (!line.startsWith('{"kind":')) return undefined;
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

/**
 * Runs test files with node:test and counts the results. A run that aborts or runs no test adds one failure. With CI=true or
 * `isStrict`, a skipped test counts as failed.
 *
 * @param {{ node: string, root: string, files: string[], concurrency: number, timeoutSeconds: number, env:
 * NodeJS.ProcessEnv,
 * ownNetwork?: boolean, wrapper?: string, sharesProcesses?: boolean, isStrict?: boolean, onProgress: (text: string) => void,
 * onFailure?: (failure: Failure) => void, onFile?: (result: FileResult) => void }} options
 * `onFailure` and `onFile` are called immediately; `ownNetwork` isolates the tests in a loopback-only network namespace (root only);
 * `wrapper` is a program that sets up what the files share and then starts the runner; `sharesProcesses` runs the
 * files of a folder in one process
 * @returns {Promise<Outcome>}
 */
export async function runNodeTests(options) {
  const { node, root, files, concurrency, timeoutSeconds, env, ownNetwork, wrapper, onProgress, onFailure } = options;
  // Without files, node:test would run every test that it finds.
  if (files.length === 0) throw new Error("there are no test files to run");
  const forbidsSkips = options.isStrict || env.CI === "true";
  /** @type {string[]} */
  const notes = [];
  /** @type {TestDuration[]} */
  let slowest = [];
  /** @type {Outcome} */
  const outcome = { passed: 0, failed: 0, skipped: 0, failures: [], notes };
  const stderrOfFile = /** @type {Map<string, string>} */ (new Map());
  const fail = (/** @type {string} */ title, /** @type {string} */ text, isFinal = false) => {
    const failure = { title, text, isFinal };
    outcome.failed++;
    outcome.failures.push(failure);
    onFailure?.(failure);
  };
  const onLine = (/** @type {string} */ line) => {
    const result = parseLine(line);
    if (!result) return;
    const title = `${result.file ? `${relative(root, result.file)}: ` : ""}${result.name}`;
    if (result.kind === "file") {
      options.onFile?.({ file: relative(root, result.file), milliseconds: result.duration, passed: result.passed });
    }
    if (result.kind === "note") notes.push(result.text);
    if (typeof result.milliseconds === "number") {
      slowest.push({ title, milliseconds: result.milliseconds });
      slowest = slowest.sort((a, b) => b.milliseconds - a.milliseconds).slice(0, slowestCount);
    }
    if (result.kind === "passed") outcome.passed++;
    const file = resolve(root, result.file ?? "");
    if (result.kind === "stderr") stderrOfFile.set(file, (stderrOfFile.get(file) ?? "") + result.text);
    if (result.kind === "skipped" && forbidsSkips) fail(title, `skipped, which this run forbids: ${result.reason}`);
    else if (result.kind === "skipped") outcome.skipped++;
    if (result.kind === "failed") {
      // If a file crashes before its first test, the reason is only on stderr.
      const crashed = resolve(root, result.name) === file;
      const text = crashed ? `${result.error}\n${(stderrOfFile.get(file) ?? "").slice(-4000)}` : result.error;
      fail(title, text, result.isFinal);
    }
    onProgress(`${outcome.passed} passed${outcome.failed ? `, ${outcome.failed} failed` : ""}`);
  };
  const entryPoints = mkdtempSync(join(tmpdir(), "quorumkit-tests-"));
  const args = [
    "--test",
    `--import=${seed}`,
    `--test-concurrency=${concurrency}`,
    `--test-timeout=${timeoutSeconds * 1000}`,
    `--test-reporter=${reporter}`,
    "--test-reporter-destination=stdout",
    ...(options.sharesProcesses ? groupByFolder(root, files, entryPoints) : files),
  ];
  // Each test file is a process, which would otherwise spend most of its time recompiling the same modules.
  const compileCache = join(root, "node_modules", ".cache", "node-compile-cache");
  const runnerEnv = { NODE_COMPILE_CACHE: compileCache, ...env };
  // Set if a test calls this function. A runner that inherits it behaves as a test file.
  delete runnerEnv.NODE_TEST_CONTEXT;
  const prefix = [...(ownNetwork ? ownNetworkPrefix : []), ...(wrapper ? [node, join(root, wrapper)] : [])];
  const [program = node, ...programArgs] = [...prefix, node, ...args];
  const run = await capture(program, programArgs, {
    cwd: root,
    env: runnerEnv,
    onLine: (line, stream) => {
      if (stream === "stdout") onLine(line);
    },
  }).finally(() => rmSync(entryPoints, { recursive: true }));
  if (run.code !== 0 && outcome.failed === 0)
    fail("the test runner", `it exited with code ${run.code}\n${run.stderr.slice(-4000)}`);
  else if (outcome.passed + outcome.failed + outcome.skipped === 0) fail("the test runner", "no test ran");
  return { ...outcome, slowest };
}
