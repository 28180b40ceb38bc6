import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { writeSummary } from "./index.ts";

test("appends to the existing step summary, and truncates at a line boundary below 1 MiB", async (t) => {
  const path = join(folderFor(t), "summary.md");
  const env = { GITHUB_STEP_SUMMARY: path };
  assert.equal(await writeSummary("text", {}), false);
  assert.equal(await writeSummary("one", env), true);
  assert.equal(await writeSummary("two", env), true);
  assert.equal(readFileSync(path, "utf8"), "one\ntwo\n");
  const line = `${"界".repeat(100)}\n`;
  writeFileSync(path, "before\n");
  await writeSummary(line.repeat(5000), env);
  const written = readFileSync(path);
  assert.ok(written.length <= 1024 * 1024 && written.length > 1024 * 1024 - 400);
  const [before, notice, empty, ...lines] = written.toString().split("\n");
  assert.deepEqual([before, empty, lines.pop()], ["before", "", ""]);
  assert.match(notice ?? "", /^\*\*This summary is truncated, /);
  assert.deepEqual([...new Set(lines)], [line.trimEnd()]);
  await writeSummary("x".repeat(1000), env);
  assert.ok(readFileSync(path).length <= 1024 * 1024);
});
