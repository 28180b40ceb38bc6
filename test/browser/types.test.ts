/** The page has no build step, so this test type-checks it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { tryRun } from "../support/command.ts";

test("the status page's scripts pass the type check", async () => {
  const compiler = join(import.meta.dirname, "../../node_modules/typescript/bin/tsc");
  const config = join(import.meta.dirname, "page.tsconfig.json");
  const { code, stdout } = await tryRun(process.execPath, [compiler, "--project", config]);
  assert.equal(code, 0, stdout);
});
