/** Reads and writes the recorded list, and collects the components' current resources. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { formatList, parseList, type ResourceList } from "./compare.ts";
import { collectIdentities, type ResourceIdentity } from "./identities.ts";
import { variants } from "./variants.ts";

const file = join(import.meta.dirname, "resources.txt");

export async function readList(): Promise<ResourceList> {
  return parseList(await readFile(file, "utf8"));
}

export async function writeList(list: ResourceList): Promise<void> {
  await writeFile(file, formatList(list));
}

export async function collectAllVariants(): Promise<Record<string, ResourceIdentity[]>> {
  const found: Record<string, ResourceIdentity[]> = {};
  // Sequential, because Pulumi's mocks are global to the process.
  for (const [title, create] of Object.entries(variants)) found[title] = await collectIdentities(create);
  return found;
}
