/** Keeps the latest duration of each system test file, across runs. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { toolsDirectory } from "../installer/cache.mjs";
import { formatDuration } from "../installer/terminal.mjs";

/**
 * @typedef {import("./node-tests.mjs").FileResult} FileResult
 * @typedef {Record<string, { milliseconds: number, passed: boolean }>} Durations by file
 */

const durationsFile = join(dirname(toolsDirectory()), "test-durations.json");

/** The number of slowest files to print. */
const slowestCount = 10;

/** @returns {Durations} */
export function readDurations(path = durationsFile) {
  try {
    return { ...JSON.parse(readFileSync(path, "utf8")) };
  } catch {
    // No test depends on the record, so a missing or corrupted one starts empty.
    return {};
  }
}

/**
 * Writes at once, so that an interrupted run keeps what it has measured. A failed file may have stopped early or waited for a
 * timeout, so it does not replace the duration of a run that passed.
 * @param {FileResult} result
 */
export function recordDuration({ file, milliseconds, passed }, path = durationsFile) {
  const durations = readDurations(path);
  if (!passed && durations[file]?.passed) return;
  durations[file] = { milliseconds: Math.round(milliseconds), passed };
  mkdirSync(dirname(path), { recursive: true });
  const temporary = `${path}.${process.pid}`;
  writeFileSync(temporary, `${JSON.stringify(durations, undefined, 2)}\n`);
  renameSync(temporary, path);
}

/** @param {readonly FileResult[]} results */
export function formatSlowest(results) {
  const slowest = results.toSorted((a, b) => b.milliseconds - a.milliseconds).slice(0, slowestCount);
  const rows = slowest.map(({ file, milliseconds }) => `${formatDuration(milliseconds).padStart(13)}  ${file}`);
  return [`slowest files (all are in ${durationsFile}):`, ...rows].join("\n");
}
