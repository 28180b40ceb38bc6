import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const docs = join(import.meta.dirname, "..", "docs");

function readRows(file: string): string[][] {
  const lines = readFileSync(join(docs, file), "utf8").split("\n");
  return lines.map((line) => line.split("|").map((cell) => cell.replaceAll(/[`",]/g, "").trim().toLowerCase()));
}

test("docs/limits.md has the defaults of the generated option reference", () => {
  const reference = globSync("reference/options/*.md", { cwd: docs }).flatMap(readRows);
  const limits = readRows("limits.md").filter(([, , , option = ""]) => /[._]/.test(option));
  assert.ok(limits.length > 40);
  for (const [, , documented = "", option] of limits) {
    const defaults = reference
      .filter(([, name = ""]) => `${name.replace("load_balancer.", "")}.`.startsWith(`${option}.`))
      .map(([, , value]) => value);
    assert.deepEqual([...new Set(defaults)], documented.split("/s burst "), option);
  }
});
