/** Installs a tool from its official release or, if that is unreachable, from conda-forge or its pinned Go modules. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { contentKey, publishDirectory, toolsDirectory, withLock } from "./cache.mjs";
import { downloadRelease } from "./download.mjs";
import { buildFlags, findGo, goBuild, sourceFolder } from "./go-build.mjs";
import { findOnPath } from "./locate.mjs";
import { Problem } from "./problem.mjs";
import { capture } from "./process.mjs";
import { logNote, logWarning, withProgress } from "./terminal.mjs";
import { minimumGoVersion } from "./tools.mjs";

/**
 * @typedef {import("./tools.mjs").Tool} Tool
 * @typedef {import("./releases.mjs").Release} Release
 * @typedef {{ folder?: string, reason?: string }} InstallResult the folder of the executables, or the reason for the failure
 */

/** The oldest glibc that hosts may have, which is the minimum of Node.js. */
export const hostGlibcVersion = "2.28";

/** Describes the oldest supported host to micromamba, which would otherwise select packages for this one. */
const condaHost = {
  CONDA_OVERRIDE_GLIBC: hostGlibcVersion,
  CONDA_OVERRIDE_LINUX: "4.18",
  CONDA_OVERRIDE_CUDA: "",
};

/**
 * Gets a tool from the fastest source: the cache, its official release, conda-forge, or a Go build.
 * @param {Tool} tool
 * @param {string[]} [failures] why previous attempts failed
 * @returns {Promise<string>} the folder of its executables
 */
export async function ensureTool(tool, failures = []) {
  const release = resolveRelease(tool);
  const cached = [release && releaseDirectory(tool, release), condaFolder(tool)].find(
    (path) => path && existsSync(path),
  );
  const ready = cached || (await findCachedBuild(tool));
  if (ready) return ready;
  const fromRelease = async () => (tool.release ? ensureDownloaded(tool) : {});
  const fromConda = () => ensureFromConda(tool);
  const reasons = [...failures];
  for (const install of tool.preferConda ? [fromConda, fromRelease] : [fromRelease, fromConda]) {
    const { folder, reason } = /** @type {InstallResult} */ (await install());
    if (reason) reasons.push(reason);
    if (!folder) continue;
    failures.forEach(logNote);
    return folder;
  }
  if (tool.builds.length > 0) return ensureBuilt(tool, reasons);
  throw new Problem(`Installing ${tool.name} ${tool.version}`, reasons.join("\n"), [
    "if a download failed: check the network and the proxy settings, then run this again",
    describeOwnInstall(tool),
    ...(tool.condaPackages && findOnPath("micromamba").length === 0
      ? ["install micromamba (https://mamba.readthedocs.io), then run this again to get it from conda-forge"]
      : []),
  ]);
}

/** @param {Tool} tool */
function describeOwnInstall({ install, linuxArch }) {
  return `install it ${linuxArch ? "on the hosts" : "yourself"}: ${install}`;
}

/**
 * Downloads a tool's official release, unless it or a build is cached.
 * @param {Tool} tool
 * @returns {Promise<InstallResult>}
 */
export async function ensureDownloaded(tool) {
  const release = resolveRelease(tool);
  if (!release) return { reason: `download: no ${tool.name} is published for ${getPlatform(tool).join(" on ")}` };
  const folder = releaseDirectory(tool, release);
  if (existsSync(folder)) return { folder };
  if (await findCachedBuild(tool)) return { reason: "built earlier" };
  const label = `${tool.name} ${tool.version}`;
  return tryInstall("download", `downloading ${label}`, `downloaded ${label}`, folder, (update) =>
    publishDirectory(folder, async (temporary) => {
      for (const part of [release].flat()) await downloadRelease(part, temporary, update);
    }),
  );
}

/**
 * @param {Tool} tool
 * @returns {[string, string]} the operating system and the architecture that it must run on
 */
function getPlatform({ linuxArch }) {
  return linuxArch ? ["linux", linuxArch] : [process.platform, process.arch];
}

/**
 * @param {Tool} tool
 * @returns {string[]} what distinguishes its cache folder from that of the tool for this host
 */
function getForeignPlatform(tool) {
  const [platform, architecture] = getPlatform(tool);
  return platform === process.platform && architecture === process.arch ? [] : [platform, architecture];
}

/**
 * @param {Tool} tool
 * @returns {Release | Release[] | undefined} its official release
 */
export function resolveRelease(tool) {
  return tool.release?.(tool.version, ...getPlatform(tool));
}

/**
 * @param {Tool} tool
 * @param {Release | Release[]} release
 * @returns {string} its folder in the cache
 */
export function releaseDirectory(tool, release) {
  const [{ archive, program } = { archive: "", program: "" }] = [release].flat();
  const isVersioned = !program && archive.includes(tool.version);
  const unversioned = [`${tool.name}-v${tool.version}`, ...getForeignPlatform(tool)].join("-");
  const name = isVersioned ? archive.replace(/\.(tar\.gz|tgz|zip)$/, "") : unversioned;
  return join(toolsDirectory(), name);
}

/**
 * Installs a tool's conda-forge packages once, if micromamba is available.
 * @param {Tool} tool
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<InstallResult>}
 */
export async function ensureFromConda(tool, env = process.env) {
  const folder = condaFolder(tool, env);
  if (!folder) return {};
  if (existsSync(folder)) return { folder };
  const [micromamba] = findOnPath("micromamba", env);
  if (!micromamba) return { reason: "conda-forge: micromamba is not on PATH" };
  const label = `${tool.name} from conda-forge`;
  return tryInstall("conda-forge", `installing ${label}`, `installed ${label}`, folder, () =>
    publishDirectory(dirname(dirname(folder)), async (temporary) => {
      const platform = tool.linuxArch ? ["--platform", tool.linuxArch === "x64" ? "linux-64" : "linux-aarch64"] : [];
      const from = ["--override-channels", "--channel", "conda-forge", ...platform];
      const args = ["create", "--yes", "--prefix", join(temporary, "prefix"), ...from, ...(tool.condaPackages ?? [])];
      const target = tool.linuxArch && {
        ...condaHost,
        CONDA_OVERRIDE_ARCHSPEC: tool.linuxArch === "x64" ? "x86_64" : "aarch64",
      };
      const result = await capture(micromamba, args, { env: { ...env, ...target }, timeout: 600_000 });
      // The solver explains a conflict before its last line.
      if (result.code !== 0) throw new Error(result.stderr.trim().split("\n").slice(-12).join("\n"));
    }),
  );
}

/**
 * Returns undefined if the tool is not on conda-forge.
 * @param {Tool} tool
 * @param {NodeJS.ProcessEnv} env
 */
function condaFolder(tool, env = process.env) {
  if (!tool.condaPackages) return undefined;
  const target = tool.linuxArch ? [tool.linuxArch, ...Object.values(condaHost)] : [];
  const key = contentKey([], [...tool.condaPackages, ...target]);
  // micromamba rejects an existing folder as the prefix.
  return join(toolsDirectory(env), `${tool.name}-conda-${key}`, "prefix", "bin");
}

/**
 * @param {string} source
 * @param {string} title
 * @param {string} done
 * @param {string} folder
 * @param {(update: (detail: string) => void) => Promise<void>} fill
 * @returns {Promise<InstallResult>}
 */
async function tryInstall(source, title, done, folder, fill) {
  try {
    await withProgress(title, fill, done);
    return { folder };
  } catch (error) {
    return { reason: `${source}: ${/** @type {Error} */ (error).message}` };
  }
}

/**
 * Builds the tool from its pinned Go modules, unless a build is cached.
 * @param {Tool} tool
 * @param {string[]} failures why previous attempts failed
 * @returns {Promise<string>} its folder
 */
export async function ensureBuilt(tool, failures) {
  const built = await findCachedBuild(tool);
  if (built) return built;
  const go = await findGo();
  if (!go.version) {
    throw new Problem(`Installing ${tool.name} ${tool.version}`, [...failures, `build: ${go.missing}`].join("\n"), [
      describeOwnInstall(tool),
      `install Go ${minimumGoVersion} or later (https://go.dev/dl, or your package manager), then run this again to build it from source`,
    ]);
  }
  const directory = buildDirectory(tool, go.version);
  failures.forEach(logNote);
  await withLock(
    `${directory}.lock`,
    (pid) => logNote(`waiting for another run (process ${pid}), which is building ${tool.name}`),
    async () => {
      if (existsSync(directory)) return;
      // Without a failed attempt, the tool has no other source.
      if (failures.length > 0) announceBuild(tool);
      await build(tool, directory);
    },
  );
  return directory;
}

/**
 * Finds a cached build by the installed Go version, or by any version if Go is not installed.
 * @param {Tool} tool
 * @returns {Promise<string | undefined>} its folder
 */
export async function findCachedBuild(tool) {
  const go = await findGo();
  const directory = buildDirectory(tool, go.version ?? "");
  if (go.version) return existsSync(directory) ? directory : undefined;
  if (!existsSync(dirname(directory))) return undefined;
  const name = readdirSync(dirname(directory)).find(
    (entry) => entry.startsWith(basename(directory)) && !entry.endsWith(".lock"),
  );
  return name && join(dirname(directory), name);
}

/**
 * Returns a build's cache folder, keyed by all build inputs.
 * @param {Tool} tool
 * @param {string} goVersion
 */
function buildDirectory(tool, goVersion) {
  const builds = tool.builds.flatMap((build) => [
    build.binary,
    build.package,
    ...buildFlags(build),
    ...(build.fromModules ?? []).map(({ module, path }) => `${module}/${path}`),
  ]);
  const key = contentKey(tool.builds.map(sourceFolder), [...builds, ...getPlatform(tool)]);
  return join(toolsDirectory(), `${tool.name}-${key}-${goVersion}`);
}

/**
 * Tells the user how to avoid the wait before it begins.
 * @param {Tool} tool
 */
function announceBuild({ name, version, builtVersion = version, install, buildTime = "a few minutes" }) {
  logWarning(
    `${name} ${builtVersion} must be compiled from source. This takes ${buildTime}, and the result is cached.`,
  );
  logWarning(`To avoid it, press Ctrl+C, install it yourself and run this again: ${install}`);
}

/**
 * @param {Tool} tool
 * @param {string} directory
 */
async function build(tool, directory) {
  await publishDirectory(directory, async (temporary) => {
    for (const part of tool.builds) {
      const work = (/** @type {(detail: string) => void} */ update) => goBuild(part, temporary, update, tool.linuxArch);
      try {
        await withProgress(`building ${part.binary} with Go`, work, `built ${part.binary}`);
      } catch (error) {
        throw new Problem(
          `Building ${part.binary} ${tool.builtVersion ?? tool.version} with Go`,
          /** @type {Error} */ (error).message,
          [
            "if a module could not be fetched: check the network and GOPROXY, then run this again",
            describeOwnInstall(tool),
          ],
        );
      }
    }
    for (const name of readdirSync(temporary)) {
      if (name.startsWith("source-")) rmSync(join(temporary, name), { recursive: true });
    }
  });
}
