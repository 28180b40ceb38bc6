import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { run } from "./program.ts";

async function call(args: readonly string[], coloured = false) {
  let out = "";
  let errors = "";
  const code = await run(args, {
    directory: "/",
    print: (text) => (out += text),
    printError: (text) => (errors += text),
    colours: { output: () => coloured, error: () => coloured },
    now: () => 0,
  });
  return { code, out, errors };
}

test("colours the help only if the terminal supports it", async () => {
  const { code, out, errors } = await call(["--help"]);
  assert.deepEqual([code, errors], [0, ""]);
  assert.match(out, /^Usage: quorumkit /);
  assert.ok((await call(["--help"], true)).out.startsWith("\u001b[1mUsage:"));
});

test("prints the package version", async () => {
  assert.match((await call(["--version"])).out, /^\d+\.\d+\.\d+\S*\n$/);
});

test("suggests the closest match for an unknown command", async () => {
  const { code, out, errors } = await call(["rendr"]);
  assert.deepEqual([code, out], [2, ""]);
  assert.equal(errors, "error: unknown command 'rendr'\n(Did you mean render?)\n(run with --help for usage)\n");
});

test("explains how to get a project if run outside a project", async () => {
  const { code, errors } = await call(["start"]);
  assert.equal(code, 1);
  assert.equal(
    errors,
    "start: no Pulumi project found: there is no Pulumi.yaml in / or its parent directories.\nFix: change to a project directory, or create a project: npx quorumkit init\n",
  );
});

test("the help links to documentation that exists", async () => {
  for (const args of [["--help"], ["compose-file", "--help"]]) {
    const { out } = await call(args);
    assert.ok(existsSync(/(?:Documentation:|See)\s+(\/.+)/.exec(out)?.[1] ?? ""), out);
  }
});
