/** The page has no build step, so this test type-checks it. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import ts from "typescript";

test("the status page's scripts pass the type check", () => {
  const config: unknown = JSON.parse(readFileSync(join(import.meta.dirname, "page.tsconfig.json"), "utf8"));
  const { fileNames, options, errors } = ts.parseJsonConfigFileContent(config, ts.sys, import.meta.dirname);
  const host = ts.createCompilerHost(options);
  const program = ts.createProgram(fileNames, options, host);
  // The page imports the types of the routes. Their own code is not written for the browser's globals, so it is left out.
  const diagnostics = fileNames.flatMap((name) => ts.getPreEmitDiagnostics(program, program.getSourceFile(name)));
  assert.equal(ts.formatDiagnostics([...errors, ...diagnostics], host), "");
});
