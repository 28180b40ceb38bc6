/** The example's workflows are valid for GitHub. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tryRun } from "../support/command.ts";
import { ensureActionlint, root } from "../support/toolchain.ts";

test("actionlint finds no problems", async () => {
  const folder = join(root, "examples/pull-request/github");
  const files = readdirSync(folder);
  assert.equal(files.length, 2);
  const command = ["-shellcheck=", "-pyflakes=", ...files.map((file) => join(folder, file))];
  assert.deepEqual(await tryRun(await ensureActionlint(), command), { code: 0, stdout: "", stderr: "" });
});
