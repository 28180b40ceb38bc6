/** Checks the download path, which a host with Go hides: it compiles whatever it cannot download. */
import { join } from "node:path";
import { executableName, isExecutable } from "../installer/locate.mjs";
import { ensureDownloaded, findCachedBuild, resolveRelease } from "../installer/provide-tool.mjs";
import * as productTools from "../installer/tools.mjs";
import { engineTools } from "../installer/workloads/index.mjs";
import * as testTools from "./tools.mjs";

/** @typedef {import("../installer/tools.mjs").Tool} Tool */

/** Every tool that has an official release. */
export const releasedTools = /** @type {Tool[]} */ (
  [...Object.values(productTools), ...engineTools, ...Object.values(testTools)].filter(
    (tool) => typeof tool === "object" && "release" in tool,
  )
);

/**
 * Downloads the releases for this host.
 * @returns {Promise<string[]>} the problems
 */
export async function checkDownloads(tools = releasedTools) {
  const problems = [];
  for (const tool of tools.filter(resolveRelease)) {
    const { folder, reason } = await ensureDownloaded(tool);
    const programs = tool.builds.length > 0 ? tool.builds.map(({ binary }) => binary) : [tool.name];
    const missing = programs.filter((name) => !folder || !isExecutable(join(folder, executableName(name))));
    if (missing.length > 0) problems.push(`${tool.name}: ${reason ?? `its release has no ${missing.join(", ")}`}`);
  }
  return problems;
}

/** @returns {Promise<string[]>} a problem for each tool in the cache that was compiled although it has a release */
export async function findCompiledTools() {
  const problems = [];
  // Pulumi downloads its plugins itself.
  for (const tool of [
    ...releasedTools.filter(resolveRelease),
    productTools.dockerPlugin,
    productTools.kubernetesPlugin,
  ]) {
    const folder = await findCachedBuild(tool);
    if (folder) problems.push(`${tool.name} ${tool.version} has an official release, but was compiled: ${folder}`);
  }
  return problems;
}
