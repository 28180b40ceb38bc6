/** Finds installed copies of the tools that only tests run. */
import { existsSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { executableName, isExecutable, locateByVersion, checkSiblings, findOnPath } from "../installer/locate.mjs";
import { Problem } from "../installer/problem.mjs";
import { capture } from "../installer/process.mjs";
import { parseVersion } from "../installer/versions.mjs";

/**
 * Returns the folder of the first kube-apiserver on PATH that has the right version and all of `programs` next to it.
 * @param {{ env?: NodeJS.ProcessEnv, minorVersion: string, programs: string[], onRejected?: (message: string) => void }}
 * options
 * @returns {Promise<string | undefined>}
 */
export async function locateKubernetes({ env = process.env, minorVersion, programs, onRejected }) {
  for (const path of findOnPath("kube-apiserver", env)) {
    const result = await capture(path, ["--version"], { env, timeout: 20_000 });
    const version = parseVersion(result.stdout)?.join(".") ?? "an unknown version";
    const wrong = version.startsWith(`${minorVersion}.`) ? undefined : `it is ${version}, not ${minorVersion}`;
    const reason = wrong ?? checkSiblings(path, programs);
    if (!reason) return dirname(realpathSync(path));
    onRejected?.(`${path} is not used: ${reason}`);
  }
  return undefined;
}

/**
 * Returns the folder in QUORUMKIT_KUBERNETES if it has all of these programs. Their versions are not checked. The caller
 * searches elsewhere if any is missing.
 * @param {string[]} programs
 * @param {NodeJS.ProcessEnv} env
 * @returns {string | undefined}
 */
export function getKubernetesOverride(programs, env = process.env) {
  const named = env.QUORUMKIT_KUBERNETES;
  if (!named) return undefined;
  if (!existsSync(named)) {
    throw new Problem("Finding the Kubernetes binaries", `QUORUMKIT_KUBERNETES is ${named}, which does not exist`, [
      "set it to a directory that contains these binaries",
      "unset it, so that they are located, downloaded or built automatically",
    ]);
  }
  return programs.every((name) => isExecutable(join(named, executableName(name)))) ? resolve(named) : undefined;
}

/**
 * Lists the folders of Docker CLI plugins.
 * @param {NodeJS.ProcessEnv} env
 */
function dockerPluginFolders(env) {
  const own = env.DOCKER_CONFIG || join(env.HOME || homedir(), ".docker");
  const shared = ["/usr/local/lib", "/usr/local/libexec", "/usr/lib", "/usr/libexec"];
  return [own, ...shared.map((folder) => join(folder, "docker"))].map((folder) => join(folder, "cli-plugins"));
}

/**
 * Finds a Docker Compose that is new enough: QUORUMKIT_DOCKER_COMPOSE, else the Docker CLI plugin, else on PATH.
 * @param {{ env?: NodeJS.ProcessEnv, minimumVersion: string, onRejected?: (message: string) => void }} options
 * @returns {Promise<string | undefined>} the executable, which also runs standalone
 */
export function locateCompose({ env = process.env, minimumVersion, onRejected }) {
  const plugins = dockerPluginFolders(env).map((folder) => join(folder, executableName("docker-compose")));
  const candidates = [...plugins.filter(isExecutable), ...findOnPath("docker-compose", env)];
  const args = ["version", "--short"];
  return locateByVersion({ variable: "QUORUMKIT_DOCKER_COMPOSE", candidates, args, env, minimumVersion, onRejected });
}

/**
 * Finds a Docker CLI that is new enough: QUORUMKIT_DOCKER_CLI, else on PATH.
 * @param {{ env?: NodeJS.ProcessEnv, minimumVersion: string, onRejected?: (message: string) => void }} options
 * @returns {Promise<string | undefined>} the executable
 */
export function locateDockerCli({ env = process.env, minimumVersion, onRejected }) {
  const candidates = findOnPath("docker", env);
  const args = ["--version"];
  return locateByVersion({ variable: "QUORUMKIT_DOCKER_CLI", candidates, args, env, minimumVersion, onRejected });
}
