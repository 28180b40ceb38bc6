/** Generates the table of retired options on the migration page. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { clusterSpecSchema, nodeConfigSchema, wirePath } from "@quorumkit/schema";
import { listRetired } from "@quorumkit/schema/internal/kit/inactive-options.ts";
import { root } from "../../kit/paths.ts";
import { code, formatTable } from "./markdown.ts";

export const migrationPage = "docs/migration.md";

const generatedPart = /(?<=<!-- prettier-ignore-start -->\n).*(?=<!-- prettier-ignore-end -->)/s;

/** Returns the migration page with a current table. Options with the same reason and replacement share a row. */
export function generateMigrationPage(): string {
  const all = [clusterSpecSchema, nodeConfigSchema].flatMap(listRetired);
  const rows = [...Map.groupBy(all, ({ retired }) => JSON.stringify(retired)).values()].map((group) => {
    const names = group.map(({ path, isSection }) =>
      wirePath(isSection ? [...path, "*"] : path).replaceAll(".[]", "[]"),
    );
    const { reason = "", replacement = "none" } = group[0]?.retired ?? {};
    return [[...new Set(names)].map(code).join(", "), reason, replacement];
  });
  rows.sort(([a = ""], [b = ""]) => (a < b ? -1 : 1));
  const table = formatTable(["Option", "Why it has no effect", "Replacement"], rows);
  return readFileSync(join(root, migrationPage), "utf8").replace(generatedPart, () => `\n${table}\n`);
}
