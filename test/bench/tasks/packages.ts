/** The client libraries of the task benchmark. They are installed into the cache on demand, so that `npm ci` stays fast. */
import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { run } from "../../support/command.ts";
import { cacheDirectory, contentKey, publishDirectory } from "../../support/toolchain.ts";

const manifests = join(import.meta.dirname, "packages");
const directory = join(cacheDirectory("npm"), `task-benchmark-${contentKey([manifests], [])}`);

export async function installPackages(): Promise<void> {
  if (existsSync(directory)) return;
  await publishDirectory(directory, async (temporary) => {
    await cp(manifests, temporary, { recursive: true });
    await run("npm", ["ci", "--prefix", temporary, "--ignore-scripts", "--no-audit", "--no-fund"]);
  });
}

export function requirePackage(name: "bullmq" | "pg-boss" | "undici"): unknown {
  return createRequire(join(directory, "package.json"))(name);
}
