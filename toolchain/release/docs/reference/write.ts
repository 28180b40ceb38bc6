/** Writes the reference pages in docs/reference. The option pages are written by schema/emit. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../../kit/paths.ts";
import { generateAlertsPage } from "./alerts.ts";
import { generateCliPage } from "./cli.ts";
import { generateComponentsPage } from "./components.ts";
import { generateErrorsPage } from "./errors.ts";
import { generateMetricsPage } from "./metrics.ts";
import { generateMigrationPage, migrationPage } from "./retired-options.ts";

/** The generator of each page, by its path in the repository. */
export const referencePages: Readonly<Record<string, () => string | Promise<string>>> = {
  "docs/reference/alerts.md": generateAlertsPage,
  "docs/reference/cli.md": generateCliPage,
  "docs/reference/errors.md": generateErrorsPage,
  "docs/reference/metrics.md": generateMetricsPage,
  "docs/reference/components.md": generateComponentsPage,
  [migrationPage]: generateMigrationPage,
};

if (import.meta.main) {
  for (const [path, generate] of Object.entries(referencePages)) await writeFile(join(root, path), await generate());
}
