/** The list in its file, and the components as they are. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { formatList, parseList, type ResourceList } from "./compare.ts";
import { lookAt, type Found } from "./look.ts";
import { variants } from "./variants.ts";

const file = join(import.meta.dirname, "resources.txt");

/** Reads the list. */
export async function readList(): Promise<ResourceList> {
  return parseList(await readFile(file, "utf8"));
}

/** Writes the list. */
export async function writeList(list: ResourceList): Promise<void> {
  await writeFile(file, formatList(list));
}

/** Looks at every variant. */
export async function lookAtAll(): Promise<Record<string, Found[]>> {
  const found: Record<string, Found[]> = {};
  // Mocks are there once for the whole process.
  for (const [title, make] of Object.entries(variants)) found[title] = await lookAt(make);
  return found;
}
