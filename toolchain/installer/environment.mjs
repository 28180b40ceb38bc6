import { existsSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The repository's root. */
export const root = join(dirname(fileURLToPath(import.meta.url)), "..", "..");

/** @returns {string} the pinned Node.js, which runs everything except these scripts */
export function pinnedNode() {
  return join(root, "node_modules", "node", "bin", process.platform === "win32" ? "node.exe" : "node");
}

/**
 * @param {string} directory
 * @returns {string[]} the node_modules/.bin folders of it and its ancestors
 */
function findBinFolders(directory) {
  const folder = join(directory, "node_modules", ".bin");
  const above = dirname(directory) === directory ? [] : findBinFolders(dirname(directory));
  return existsSync(folder) ? [folder, ...above] : above;
}

/**
 * Returns PATH with the project's node_modules/.bin first. In this repository, that includes the pinned Node.js.
 * @param {NodeJS.ProcessEnv} env
 * @param {string[]} folders that come next
 * @param {string} project its directory
 * @returns {string}
 */
export function pinnedPath(env, folders = [], project = root) {
  return [...findBinFolders(project), ...folders, env.PATH ?? ""].join(delimiter);
}

/**
 * Returns the environment for Pulumi and its callers. The project's Node.js is first on PATH, so that it runs the program.
 * QUORUMKIT_PULUMI lets the wrapper in node_modules/.bin run the CLI without searching again. Further variables name the
 * executables that nodes start.
 * @param {import("./provide.mjs").InstalledTools} tools
 * @param {NodeJS.ProcessEnv} env
 * @param {string} project its directory
 * @returns {NodeJS.ProcessEnv}
 */
export function toolEnvironment(tools, env = process.env, project = root) {
  return {
    ...env,
    PATH: pinnedPath(env, tools.pluginFolders, project),
    PULUMI_SKIP_UPDATE_CHECK: env.PULUMI_SKIP_UPDATE_CHECK ?? "true",
    QUORUMKIT_PULUMI: tools.cli,
    ...programVariables(tools.programs ?? []),
  };
}

/**
 * @param {readonly import("./provide.mjs").Program[]} programs
 * @returns {Record<string, string>}
 */
export function programVariables(programs) {
  return Object.fromEntries(programs.map(({ variable, path }) => [variable, path]));
}
