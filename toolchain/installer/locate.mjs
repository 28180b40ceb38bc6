import { accessSync, constants, existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { toolsDirectory } from "./cache.mjs";
import { Problem } from "./problem.mjs";
import { capture } from "./process.mjs";
import { isAtLeast, parseVersion } from "./versions.mjs";

const wrapper = fileURLToPath(new URL("../bin/pulumi.mjs", import.meta.url));

/** On a busy host, a large program that works can take long to start. In milliseconds. */
const versionTimeout = 120_000;

/** @param {import("./process.mjs").Captured} result */
function describeFailure({ code, stderr }) {
  return `it fails to run: ${stderr.trim().split("\n").slice(-3).join("; ") || `exit code ${code}`}`;
}

/**
 * @param {string} name
 * @returns {string} the executable's file name on this platform
 */
export function executableName(name) {
  return process.platform === "win32" ? `${name}.exe` : name;
}

/** @param {string} file */
export function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/**
 * Returns Pulumi's folder for plugins and credentials. Like Pulumi, it uses the passwd entry, not HOME.
 * @param {NodeJS.ProcessEnv} env
 * @returns {string}
 */
export function pulumiHome(env = process.env) {
  return env.PULUMI_HOME || join(userInfo().homedir, ".pulumi");
}

/**
 * Returns all executables of this name in PATH order, without duplicates. Skips node_modules/.bin, which has only wrappers,
 * including ours.
 * @param {string} name
 * @param {NodeJS.ProcessEnv} env
 * @returns {string[]}
 */
export function findOnPath(name, env = process.env) {
  const found = (env.PATH ?? "")
    .split(delimiter)
    .filter((folder) => folder !== "" && !folder.includes(join("node_modules", ".bin")))
    .map((folder) => join(folder, executableName(name)))
    .filter((file) => isExecutable(file) && realpathSync(file) !== wrapper);
  return [...new Set(found)];
}

/**
 * Finds the first Pulumi CLI that is new enough, on PATH or else in Pulumi's home folder.
 * @param {{ env?: NodeJS.ProcessEnv, minimumVersion: string, onRejected?: (message: string) => void }} options
 * @returns {Promise<{ path: string, version: string, where: string } | undefined>}
 */
export async function locatePulumi({ env = process.env, minimumVersion, onRejected }) {
  // Pulumi's installer, unlike Pulumi, uses HOME.
  const installed = [pulumiHome(env), join(env.HOME || homedir(), ".pulumi")];
  const candidates = findOnPath("pulumi", env).map((path) => ({ path, where: "on PATH" }));
  for (const home of new Set(installed)) {
    const path = join(home, "bin", executableName("pulumi"));
    if (isExecutable(path) && !candidates.some((candidate) => candidate.path === path)) {
      candidates.push({ path, where: "in the Pulumi home directory" });
    }
  }
  for (const { path, where } of candidates) {
    const result = await capture(path, ["version"], {
      env: { ...env, PULUMI_SKIP_UPDATE_CHECK: "true" },
      timeout: versionTimeout,
    });
    const version = result.stdout.trim();
    if (result.code === 0 && isAtLeast(version, minimumVersion)) return { path, version, where };
    const reason = result.code === 0 ? `it is ${version}, older than ${minimumVersion}` : describeFailure(result);
    onRejected?.(`${path} is not used: ${reason}`);
  }
  return undefined;
}

/**
 * Whether the CLI will find the Node.js language host, in its own folder or on PATH.
 * @param {string} cli
 * @param {NodeJS.ProcessEnv} env
 */
export function hasLanguageHost(cli, env = process.env) {
  const name = "pulumi-language-nodejs";
  const isSibling = [dirname(cli), dirname(realpathSync(cli))].some((folder) =>
    isExecutable(join(folder, executableName(name))),
  );
  return isSibling || findOnPath(name, env).length > 0;
}

/**
 * Finds a provider plugin as the CLI does: on PATH, or in Pulumi's home folder.
 * @param {string} name e.g. `pulumi-resource-docker`
 * @param {string} version the minimum
 * @param {NodeJS.ProcessEnv} env
 * @returns {string | undefined} the executable
 */
export function locatePlugin(name, version, env = process.env) {
  const [onPath] = findOnPath(name, env);
  const plugins = join(pulumiHome(env), "plugins");
  if (onPath || !existsSync(plugins)) return onPath;
  const prefix = `${name.replace("pulumi-resource-", "resource-")}-v`;
  return readdirSync(plugins)
    .filter((entry) => entry.startsWith(prefix) && isAtLeast(entry.slice(prefix.length), version))
    .map((entry) => join(plugins, entry, executableName(name)))
    .find(isExecutable);
}

/**
 * Returns QUORUMKIT_ETCD, or else the first etcd on PATH with the right version and its tools in the same folder.
 * @param {{ env?: NodeJS.ProcessEnv, minorVersion: string, tools?: string[], before?: string, onRejected?: (message: string) => void }}
 * options
 * `before` is the fallback if PATH has none
 * @returns {Promise<string | undefined>} the executable
 */
export async function locateEtcd({
  env = process.env,
  minorVersion,
  tools = ["etcdctl", "etcdutl"],
  before,
  onRejected,
}) {
  const override = env.QUORUMKIT_ETCD;
  if (override) {
    const reason = await checkEtcdVersion(override, minorVersion, env);
    if (!reason) return resolve(override);
    throw new Problem("Finding etcd", `QUORUMKIT_ETCD is ${override}, but ${reason}`, [
      `set it to the path of an etcd ${minorVersion}`,
      "unset it, so that etcd is located, downloaded or built automatically",
    ]);
  }
  // A cached etcd needs no fallback: it is found again, or replaced by a newer one.
  const fallback = before && isExecutable(before) && !before.startsWith(toolsDirectory(env)) ? [before] : [];
  for (const path of [...findOnPath("etcd", env), ...fallback]) {
    const reason = (await checkEtcdVersion(path, minorVersion, env)) ?? checkSiblings(path, tools);
    if (!reason) return path;
    onRejected?.(`${path} is not used: ${reason}`);
  }
  return undefined;
}

/**
 * @param {string} path
 * @param {string} minorVersion
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<string | undefined>}
 */
async function checkEtcdVersion(path, minorVersion, env) {
  const result = await capture(path, ["--version"], { env, timeout: versionTimeout });
  if (result.code !== 0) return describeFailure(result);
  const version = parseVersion(result.stdout)?.join(".") ?? "an unknown version";
  return version.startsWith(`${minorVersion}.`) ? undefined : `it is ${version}, not ${minorVersion}`;
}

/**
 * Finds an engine that is new enough: the one that its variable names, else one on PATH.
 *
 * @param {import("./tools.mjs").EngineTool} tool
 * @param {{ env?: NodeJS.ProcessEnv, onRejected?: (message: string) => void }} options
 * @returns {Promise<string | undefined>} the executable
 */
export function locateEngine({ name, variable, minimumVersion, versionCommand }, { env = process.env, onRejected }) {
  if (!versionCommand) return Promise.resolve(env[variable] ? resolve(env[variable]) : undefined);
  const candidates = findOnPath(name, env);
  const { args, env: extraEnv } = versionCommand;
  return locateByVersion({ variable, candidates, args, env: { ...env, ...extraEnv }, minimumVersion, onRejected });
}

/**
 * @param {{ variable: string, candidates: string[], args: string[], env: NodeJS.ProcessEnv, minimumVersion: string,
 *   onRejected?: (message: string) => void }} options
 */
export async function locateByVersion({ variable, candidates, args, env, minimumVersion, onRejected }) {
  const checkVersion = async (/** @type {string} */ path) => {
    const result = await capture(path, args, { env, timeout: versionTimeout });
    if (result.code !== 0) return describeFailure(result);
    if (isAtLeast(result.stdout, minimumVersion)) return undefined;
    return `it is ${parseVersion(result.stdout)?.join(".") ?? "an unknown version"}, older than ${minimumVersion}`;
  };
  const override = env[variable];
  if (override) {
    const reason = await checkVersion(override);
    if (!reason) return resolve(override);
    throw new Problem(`Finding the binary in ${variable}`, `${variable} is ${override}, but ${reason}`, [
      `set it to the path of version ${minimumVersion} or later`,
      "unset it, so that the binary is located or built automatically",
    ]);
  }
  for (const path of candidates) {
    const reason = await checkVersion(path);
    if (!reason) return path;
    onRejected?.(`${path} is not used: ${reason}`);
  }
  return undefined;
}

/**
 * @param {string} path
 * @param {string[]} names
 * @returns {string | undefined}
 */
export function checkSiblings(path, names) {
  const missing = names.filter((name) => !isExecutable(join(dirname(realpathSync(path)), executableName(name))));
  return missing.length > 0 ? `its directory has no ${missing.join(" and no ")}` : undefined;
}
