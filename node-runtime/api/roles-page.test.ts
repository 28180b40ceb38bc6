import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { describedSystems, openApiFile } from "../../toolchain/release/codegen/write-openapi.ts";
import { grants } from "../http/access/permissions.ts";

/** Returns the cells of each row of the table that starts with this heading. */
function parseTable(page: string, heading: string): string[][] {
  const [, table = ""] = new RegExp(`^(\\| ${heading} [^]*?)\\n\\n`, "m").exec(page) ?? [];
  return table.split("\n").map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

test("docs/security.md lists the permissions of all operations and the default roles that have them", async () => {
  const [[, , ...names] = [], , ...lines] = parseTable(
    await readFile(new URL("../../docs/security.md", import.meta.url), "utf8"),
    "Permission",
  );
  const documented = lines.map(([permission = "", , ...marks]) => [
    permission.replaceAll("`", ""),
    names.filter((_, index) => marks[index] === "yes"),
  ]);

  const documents = await Promise.all(describedSystems.map((system) => readFile(openApiFile(system), "utf8")));
  const needed = documents.flatMap((text) =>
    Array.from(text.matchAll(/"bearer": \[\s*"([^"]+)"/g), ([, name = ""]) => name),
  );
  const roles = readNodeConfig({ system: "coordinator", node: { id: "node-1" } }).value?.security.rbac.roles ?? [];
  assert.deepEqual(names.toSorted(), roles.map(({ name }) => name).toSorted());
  assert.deepEqual(
    Object.fromEntries(documented),
    Object.fromEntries(
      needed.map((permission) => [permission, names.filter((name) => grants([name], roles, permission))]),
    ),
  );
});
