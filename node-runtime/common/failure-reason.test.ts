import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { failureReason } from "./failure-reason.ts";

function getFailureReason(...args: string[]): string {
  const { stderr, status, signal } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return failureReason(stderr, { exitCode: status, signalCode: signal });
}

test("a crash is reported by its error, not by the version line that Node.js prints last", () => {
  assert.equal(getFailureReason("/missing/program.js"), "Error: Cannot find module '/missing/program.js'");
  assert.equal(
    getFailureReason("-e", "throw new TypeError('outer', { cause: new Error('inner') })"),
    "TypeError: outer",
  );
  assert.match(getFailureReason("-e", "Buffer.alloc(-1)"), /^RangeError \[ERR_OUT_OF_RANGE\]: /);
  assert.equal(getFailureReason("-e", "throw 'a string'"), "the process exited with code 1: a string");
});

test("running out of heap is reported instead of the abort signal", () => {
  const fatal = "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory";
  const stderr = `<--- Last few GCs --->\n\n${fatal}\n----- Native stack trace -----\n\n 1: 0x73f8c4 node::OOMErrorHandler\n`;
  assert.equal(failureReason(stderr, { exitCode: null, signalCode: "SIGABRT" }), fatal);
});

test("every error that the command reports is kept, without its warnings and progress", () => {
  const stderr = "restoring\nquorumkit-node: warning: a\nquorumkit-node: error: b\nquorumkit-node: error: c\n";
  assert.equal(failureReason(stderr, { exitCode: 78, signalCode: null }), "error: b; error: c");
});

test("without an error message, the signal or the exit code is the reason", () => {
  const killed = "console.error('restoring'); process.kill(process.pid, 'SIGKILL')";
  assert.equal(getFailureReason("-e", killed), "the process was killed by SIGKILL");
  assert.equal(getFailureReason("-e", "process.exit(3)"), "the process exited with code 3");
});
