/** Installs the tools that test phases need besides Debian packages, and builds the tests' environment. */
import { join } from "node:path";
import process from "node:process";
import { pinnedPath, programVariables, toolEnvironment } from "../installer/environment.mjs";
import { executableName } from "../installer/locate.mjs";
import { locateCompose, locateDockerCli } from "./locate.mjs";
import { provideBuilt, provideTool } from "../installer/provide-tool.mjs";
import { providePrograms, provideTools } from "../installer/provide.mjs";
import { composeRelease } from "./releases.mjs";
import { actionlintTool, checkerTool, composeTool, dockerCliTool, versitygwTool } from "./tools.mjs";
import { provideKubeconform, provideKubernetes } from "./kubernetes.mjs";

/** @typedef {"pulumi" | "docker" | "etcd" | "checker" | "compose" | "kubernetes" | "versitygw" | "actionlint" | (string & {})} Need a tool, or the name of an engine */

/**
 * Finds, downloads or builds the tools.
 * @param {readonly Need[]} needs @returns {Promise<NodeJS.ProcessEnv>} the environment for the tests
 */
export async function provideNeeds(needs) {
  const programs = {
    ...programVariables(await providePrograms(needs)),
    ...(needs.includes("checker") ? { QUORUMKIT_LINEARIZABILITY_CHECKER: await provideChecker() } : {}),
    ...(needs.includes("compose")
      ? { QUORUMKIT_DOCKER_COMPOSE: await provideCompose(), QUORUMKIT_DOCKER_CLI: await provideDockerCli() }
      : {}),
    ...(needs.includes("actionlint") ? { QUORUMKIT_ACTIONLINT: await provideActionlint() } : {}),
    ...(needs.includes("versitygw") ? { QUORUMKIT_VERSITYGW: await provideVersitygw() } : {}),
  };
  const plain = { ...process.env, ...programs };
  const plugins = /** @type {const} */ (["docker", "kubernetes"]).filter((name) => needs.includes(name));
  const env = needs.includes("pulumi")
    ? toolEnvironment(await provideTools({ needs: plugins }), plain)
    : { ...plain, PATH: pinnedPath(process.env) };
  // The tests locate these again, so they need no variables.
  if (needs.includes("kubernetes")) await Promise.all([await provideKubernetes(), await provideKubeconform()]);
  return env;
}

/** Returns QUORUMKIT_LINEARIZABILITY_CHECKER, or builds the linearizability checker. */
export async function provideChecker() {
  return process.env.QUORUMKIT_LINEARIZABILITY_CHECKER || provideOwn(checkerTool);
}

/** Returns QUORUMKIT_VERSITYGW, or builds the S3 server for tests. */
export async function provideVersitygw() {
  return process.env.QUORUMKIT_VERSITYGW || provideOwn(versitygwTool);
}

/** Returns QUORUMKIT_ACTIONLINT, or builds the linter for GitHub workflows. */
export async function provideActionlint() {
  return process.env.QUORUMKIT_ACTIONLINT || provideOwn(actionlintTool);
}

/** @param {import("../installer/tools.mjs").Tool} tool that is always built @returns {Promise<string>} the executable */
async function provideOwn(tool) {
  return join(await provideBuilt(tool, []), executableName(tool.name));
}

/** Ensures a Docker Compose that runs standalone: `docker-compose config`. */
async function provideCompose() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion, version } = composeTool;
  const found = await locateCompose({ minimumVersion, onRejected: (message) => rejected.push(message) });
  if (found) return found;
  const release = composeRelease(version, process.platform, process.arch);
  return join(await provideTool(composeTool, release, rejected), executableName("docker-compose"));
}

/** Ensures a Docker CLI with `docker stack config`. Docker's own downloads have no checksum, so they are not used. */
async function provideDockerCli() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion } = dockerCliTool;
  const found = await locateDockerCli({ minimumVersion, onRejected: (message) => rejected.push(message) });
  return found ?? join(await provideTool(dockerCliTool, null, rejected), executableName("docker"));
}
