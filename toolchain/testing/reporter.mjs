// A reporter for `node --test` that writes one JSON line per result, for toolchain/testing/node-tests.mjs.
import { resolve } from "node:path";
import { inspect } from "node:util";
import { wrapperPrefix } from "./shared-process.mjs";

/**
 * Unwraps the test's own error from node:test's wrapper (see test/support/violation.ts).
 * @param {any} error
 */
function describeFailure(error) {
  const cause = error?.cause ?? error;
  const text = cause instanceof Error ? inspect(cause, { depth: 4 }) : String(cause?.message ?? cause);
  return { error: text, isFinal: cause?.name === "Violation" };
}

/** @param {AsyncIterable<{ type: string, data: any }>} source */
export default async function* report(source) {
  /** @type {string[]} */
  const path = [];
  for await (const { type, data } of source) {
    if (type === "test:start") path.splice(data.nesting, Infinity, data.name);
    if (type === "test:stderr") yield `${JSON.stringify({ kind: "stderr", file: data.file, text: data.message })}\n`;
    // Diagnostics without a file come from the runner.
    if (type === "test:diagnostic" && data.file) yield `${JSON.stringify({ kind: "note", text: data.message })}\n`;
    // The runner reports the process of a file as a test that has the file's name.
    if (type === "test:complete" && resolve(data.name) === data.file) {
      const { duration_ms: duration, passed } = data.details;
      yield `${JSON.stringify({ kind: "file", file: data.file, duration, passed })}\n`;
    }
    if (type !== "test:pass" && type !== "test:fail") continue;
    const names = [...path.slice(0, data.nesting), data.name];
    const wrapped = names[0].startsWith(wrapperPrefix) ? names.shift().slice(wrapperPrefix.length) : undefined;
    // A file's wrapper counts only if it fails, because the file could not be loaded or one of its hooks failed.
    if (names.length === 0 && type === "test:pass") continue;
    const name = names.join(" > ") || "loading the file, or a hook";
    const result = { name, file: wrapped ?? data.file, milliseconds: data.details?.duration_ms };
    if (data.skip !== undefined || data.todo !== undefined) {
      yield `${JSON.stringify({ kind: "skipped", ...result, reason: data.skip || data.todo })}\n`;
    } else if (type === "test:pass") {
      if (data.details?.type !== "suite") yield `${JSON.stringify({ kind: "passed", ...result })}\n`;
    } else if (data.details?.error?.failureType !== "subtestsFailed") {
      yield `${JSON.stringify({ kind: "failed", ...result, ...describeFailure(data.details?.error) })}\n`;
    }
  }
}
