/** Finds the executables that stacks, nodes and images need, and downloads or builds the missing ones. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { publishDirectory, toolsDirectory } from "./cache.mjs";
import {
  executableName,
  findOnPath,
  hasLanguageHost,
  locateEngine,
  locateEtcd,
  locatePlugin,
  locatePulumi,
  pulumiHome,
} from "./locate.mjs";
import { Problem } from "./problem.mjs";
import { capture } from "./process.mjs";
import { findCachedBuild, ensureBuilt, ensureDownloaded, ensureTool } from "./provide-tool.mjs";
import { logNote, startProgress, withProgress } from "./terminal.mjs";
import { craneTool, dockerPlugin, etcdTool, kubernetesPlugin, pulumiTool } from "./tools.mjs";
import { engineTools } from "./workloads/index.mjs";

/**
 * @typedef {import("./tools.mjs").EngineTool} EngineTool
 * @typedef {string} Need what a stack needs in addition to Pulumi: `docker`, `kubernetes`, `etcd` or the name of an engine
 * @typedef {{ name: string, variable: string, path: string }} Program an executable that nodes start
 * @typedef {{ cli: string, version: string, source: string, pluginFolders: string[], programs?: Program[] }} InstalledTools
 *   `source` says where the CLI is from; `pluginFolders` must be on PATH
 */

const plugins = { docker: dockerPlugin, kubernetes: kubernetesPlugin };

/**
 * Ensures the Pulumi CLI, its language host and the requested tools.
 * @param {{ needs?: readonly Need[] }} [options]
 * @returns {Promise<InstalledTools>}
 */
export async function ensureTools({ needs = [] } = {}) {
  /** @type {string[]} */
  const rejected = [];
  const tools = await ensureCli(rejected);
  rejected.forEach(logNote);
  for (const name of /** @type {const} */ (["docker", "kubernetes"])) {
    if (needs.includes(name)) tools.pluginFolders.push(...(await ensurePlugin(tools.cli, name)));
  }
  return { ...tools, programs: await ensurePrograms(needs) };
}

/**
 * Ensures the requested executables that nodes start.
 * @param {readonly Need[]} needs
 * @returns {Promise<Program[]>}
 */
export async function ensurePrograms(needs) {
  const programs = needs.includes("etcd")
    ? [{ name: "etcd", variable: "QUORUMKIT_ETCD", path: await ensureEtcd() }]
    : [];
  for (const tool of engineTools.filter(({ name }) => needs.includes(name))) {
    programs.push({ name: tool.name, variable: tool.variable, path: await ensureEngine(tool) });
  }
  return programs;
}

/**
 * @param {string[]} rejected collects the reasons for skipping candidates
 * @returns {Promise<InstalledTools>}
 */
async function ensureCli(rejected) {
  const { minimumVersion, version } = pulumiTool;
  const found = await locatePulumi({ minimumVersion, onRejected: (message) => rejected.push(message) });
  if (found) {
    const source = `Pulumi ${found.version} ${found.where}: ${found.path}`;
    const pluginFolders = hasLanguageHost(found.path)
      ? []
      : [await ensureBuilt(pulumiTool, [`${found.path} has no Node.js language host`])];
    return { cli: found.path, version: found.version, source, pluginFolders };
  }
  const downloaded = await ensureDownloaded(pulumiTool);
  const folder = downloaded.folder ?? (await ensureBuilt(pulumiTool, [...rejected, downloaded.reason ?? ""]));
  const cli = join(folder, executableName("pulumi"));
  const origin = downloaded.folder ? "downloaded" : "built from its Go module";
  return { cli, version, source: `Pulumi ${version}, ${origin}: ${cli}`, pluginFolders: [] };
}

/**
 * @param {string} cli
 * @param {keyof typeof plugins} name
 * @returns {Promise<string[]>} folders that must be on PATH for this CLI to find the plugin
 */
async function ensurePlugin(cli, name) {
  const plugin = plugins[name];
  // Pulumi starts the plugin that has the version of the project's SDK.
  const version = findPackages(`@pulumi/${name}`, process.cwd())[0]?.version ?? plugin.version;
  if (locatePlugin(plugin.name, version)) return [];
  const built = await findCachedBuild(plugin);
  if (built) return [built];
  const progress = startProgress(`downloading ${plugin.name} ${version}`);
  const { code, stderr } = await runPluginInstall(cli, [name, version]);
  if (code === 0) {
    progress.succeed(`downloaded ${plugin.name} ${version} to ${join(pulumiHome(), "plugins")}`);
    return [];
  }
  progress.clear();
  return [await ensureBuilt(plugin, [`download: ${stderr.trim().split("\n").at(-1)}`])];
}

/**
 * Installs a plugin so that any Pulumi CLI finds it.
 * @param {string} cli
 * @param {keyof typeof plugins} name
 * @returns {Promise<string>} its path
 */
export async function installPlugin(cli, name) {
  const plugin = plugins[name];
  const [folder] = await ensurePlugin(cli, name);
  if (folder) {
    const file = join(folder, executableName(plugin.name));
    const { code, stderr } = await runPluginInstall(cli, [name, plugin.version, "--file", file]);
    if (code !== 0) {
      throw new Problem(`Installing ${plugin.name}`, stderr.trim(), [`add the directory of ${file} to your PATH`]);
    }
  }
  return locatePlugin(plugin.name, plugin.version) ?? join(pulumiHome(), "plugins");
}

/**
 * @param {string} cli
 * @param {string[]} args
 */
function runPluginInstall(cli, args) {
  const env = { ...process.env, PULUMI_SKIP_UPDATE_CHECK: "true" };
  return capture(cli, ["plugin", "install", "resource", ...args], { env, timeout: 300_000 });
}

/**
 * Ensures etcd 3.6. etcdctl and etcdutl are in the same folder, unless QUORUMKIT_ETCD names a standalone etcd.
 * @param {{ tools?: string[], before?: string | undefined }} [options] the tools required next to it, and a fallback etcd if
 * PATH has none
 * @returns {Promise<string>} the executable
 */
export async function ensureEtcd(options = {}) {
  /** @type {string[]} */
  const rejected = [];
  const { minorVersion } = etcdTool;
  const found = await locateEtcd({ ...options, minorVersion, onRejected: (message) => rejected.push(message) });
  if (found) return found;
  return join(await ensureTool(etcdTool, rejected), executableName("etcd"));
}

/**
 * Finds, builds or downloads an engine.
 * @param {EngineTool} tool
 * @returns {Promise<string>} the executable
 */
export async function ensureEngine(tool) {
  /** @type {string[]} */
  const rejected = [];
  const found = await locateEngine(tool, { onRejected: (message) => rejected.push(message) });
  if (found) return found;
  return join(await ensureTool(tool, rejected), executableName(tool.name));
}

/** @returns {Promise<string>} the executable */
export async function ensureCrane() {
  return findOnPath("crane")[0] ?? join(await ensureTool(craneTool), executableName("crane"));
}

/**
 * Ensures a Linux Node.js of this version for images and hosts: from the installed npm package `node`, else from the npm
 * registry.
 * @param {string} version
 * @param {string} architecture
 * @returns {Promise<string>} the executable
 */
export async function ensureNode(version, architecture = process.arch) {
  const found = findPackages("node", dirname(fileURLToPath(import.meta.url)))
    .filter((installed) => installed.version === version)
    .map(({ folder }) => join(folder, "bin", "node"))
    .find((file) => existsSync(file));
  if (found && process.platform === "linux" && architecture === process.arch) return found;
  const name = `node-linux-${architecture}`;
  const directory = join(toolsDirectory(), `${name}-${version}`);
  const program = join(directory, "node_modules", name, "bin", "node");
  if (existsSync(program)) return program;
  // Without --force, npm rejects a package for a different platform.
  const options = ["--force", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  const install = () =>
    publishDirectory(directory, async (temporary) => {
      const args = ["install", "--prefix", temporary, ...options, `${name}@${version}`];
      const { code, stderr } = await capture("npm", args, { cwd: temporary });
      if (code !== 0) throw new Error(stderr.trim().split("\n").slice(-6).join("\n"));
    });
  try {
    await withProgress(`downloading Node.js ${version}`, install, `downloaded Node.js ${version}`);
    return program;
  } catch (error) {
    throw new Problem(`Installing Node.js ${version}`, /** @type {Error} */ (error).message, [
      `install it in the project: npm install --save-dev node@${version}`,
      "if the registry was unreachable: check the network and `npm config get registry`, then run this again",
    ]);
  }
}

/**
 * @param {string} name
 * @param {string} from
 * @returns {{ folder: string, version: string }[]} its copies, the nearest first
 */
function findPackages(name, from) {
  const folder = join(from, "node_modules", name);
  const manifest = join(folder, "package.json");
  const here = existsSync(manifest) ? [{ folder, version: JSON.parse(readFileSync(manifest, "utf8")).version }] : [];
  return dirname(from) === from ? here : [...here, ...findPackages(name, dirname(from))];
}
