/** What phases of the tests need beside Debian's packages, and how it gets into the environment of their tests. */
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
 * Finds, downloads or builds what these needs are.
 *
 * @param {readonly Need[]} needs @returns {Promise<NodeJS.ProcessEnv>} the environment of tests with them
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
  // Tests find them again by themselves.
  if (needs.includes("kubernetes")) await Promise.all([await provideKubernetes(), await provideKubeconform()]);
  return env;
}

/** The checker of histories: the one that QUORUMKIT_LINEARIZABILITY_CHECKER names, else built. */
export async function provideChecker() {
  return process.env.QUORUMKIT_LINEARIZABILITY_CHECKER || provideOwn(checkerTool);
}

/** The S3 service of tests: the one that QUORUMKIT_VERSITYGW names, else built. */
export async function provideVersitygw() {
  return process.env.QUORUMKIT_VERSITYGW || provideOwn(versitygwTool);
}

/** What checks workflows of GitHub: the one that QUORUMKIT_ACTIONLINT names, else built. */
export async function provideActionlint() {
  return process.env.QUORUMKIT_ACTIONLINT || provideOwn(actionlintTool);
}

/** @param {import("../installer/tools.mjs").Tool} tool that is always built @returns {Promise<string>} the program */
async function provideOwn(tool) {
  return join(await provideBuilt(tool, []), executableName(tool.name));
}

/** Docker Compose, which is run by itself: `docker-compose config`. */
async function provideCompose() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion, version } = composeTool;
  const found = await locateCompose({ minimumVersion, onRejected: (message) => rejected.push(message) });
  if (found) return found;
  const release = composeRelease(version, process.platform, process.arch);
  return join(await provideTool(composeTool, release, rejected), executableName("docker-compose"));
}

/** A docker command that knows `docker stack config`. What Docker publishes has no checksum, so it is had elsewhere. */
async function provideDockerCli() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion } = dockerCliTool;
  const found = await locateDockerCli({ minimumVersion, onRejected: (message) => rejected.push(message) });
  return found ?? join(await provideTool(dockerCliTool, null, rejected), executableName("docker"));
}
