/**
 * Loads the *.mjs scripts of this folder from TypeScript. They are plain JavaScript for Node.js 18 or later, because they
 * run before packages are installed. The published package ships them unbundled.
 */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

export interface Scripts {
  "backend.mjs": typeof import("./backend.mjs");
  "cache.mjs": typeof import("./cache.mjs");
  "environment.mjs": typeof import("./environment.mjs");
  "host-programs.mjs": typeof import("./host-programs.mjs");
  "locate.mjs": typeof import("./locate.mjs");
  "problem.mjs": typeof import("./problem.mjs");
  "process.mjs": typeof import("./process.mjs");
  "project.mjs": typeof import("./project.mjs");
  "provide-tool.mjs": typeof import("./provide-tool.mjs");
  "provide.mjs": typeof import("./provide.mjs");
  "stack.mjs": typeof import("./stack.mjs");
  "terminal.mjs": typeof import("./terminal.mjs");
  "tools.mjs": typeof import("./tools.mjs");
  "workloads/index.mjs": typeof import("./workloads/index.mjs");
}

/** The `toolchain` folder, in a checkout or in the package. It is searched for because this module may be bundled. */
export const toolchainDirectory = findToolchain(import.meta.dirname);

export const { contentKey } = await load("cache.mjs");
export const { ensureCrane, ensureEngine, ensureEtcd, ensureNode } = await load("provide.mjs");
export const { engineTools } = await load("workloads/index.mjs");
export const { Problem, runMain } = await load("problem.mjs");
export const { capture } = await load("process.mjs");
export const { sendProgressTo, withProgress } = await load("terminal.mjs");

export async function load<Name extends keyof Scripts>(name: Name): Promise<Scripts[Name]> {
  return (await import(pathToFileURL(join(toolchainDirectory, "installer", name)).href)) as Scripts[Name];
}

/** Converts a Problem to an error whose message includes the remedies. Returns other errors unchanged. */
export function withRemedies(error: unknown): unknown {
  return error instanceof Problem ? new Error(error.describe(), { cause: error }) : error;
}

function findToolchain(from: string): string {
  const directory = join(from, "toolchain");
  if (existsSync(join(directory, "installer", "tools.mjs"))) return directory;
  if (dirname(from) === from) throw new Error("the toolchain scripts are missing: reinstall quorumkit");
  return findToolchain(dirname(from));
}
