/** Installs the tools that test phases need besides Debian packages, and builds the tests' environment. */
import { delimiter, join } from "node:path";
import process from "node:process";
import { pinnedPath, programVariables, toolEnvironment } from "../installer/environment.mjs";
import { executableName } from "../installer/locate.mjs";
import { ensureCfnLint, ensureOpenTofu } from "./aws.mjs";
import { ensureLanguageHosts } from "./language-hosts.mjs";
import { locateCompose, locateDockerCli } from "./locate.mjs";
import { ensureTool } from "../installer/provide-tool.mjs";
import { ensurePrograms, ensureTools } from "../installer/provide.mjs";
import { ensureSchemathesis } from "./schemathesis.mjs";
import {
  actionlintTool,
  checkerTool,
  composeTool,
  conformanceTool,
  cosignTool,
  dockerCliTool,
  helmTool,
  jaegerTool,
  llamaServerTool,
  orasTool,
  prometheusTool,
  redisTool,
  versitygwTool,
} from "./tools.mjs";
import { ensureKubeconform, ensureKubernetes } from "./kubernetes.mjs";

/** @typedef {"pulumi" | "docker" | "etcd" | "checker" | "compose" | "kubernetes" | "versitygw" | "jaeger" | "actionlint" | "oras" | "helm" | "cosign" | "llama-server" | "conformance" | "opentofu" | "cfn-lint" | "prometheus" | "schemathesis" | "language-hosts" | (string & {})} Need a tool, or the name of an engine */

/**
 * Finds, downloads or builds the tools.
 * @param {readonly Need[]} needs
 * @returns {Promise<NodeJS.ProcessEnv>} the environment for the tests
 */
export async function ensureNeeds(needs) {
  const programs = {
    ...programVariables(await ensurePrograms(needs)),
    ...(needs.includes("checker") ? { QUORUMKIT_LINEARIZABILITY_CHECKER: await ensureChecker() } : {}),
    ...(needs.includes("compose")
      ? { QUORUMKIT_DOCKER_COMPOSE: await ensureCompose(), QUORUMKIT_DOCKER_CLI: await ensureDockerCli() }
      : {}),
    ...(needs.includes("actionlint") ? { QUORUMKIT_ACTIONLINT: await ensureActionlint() } : {}),
    ...(needs.includes("versitygw") ? { QUORUMKIT_VERSITYGW: await ensureVersitygw() } : {}),
    ...(needs.includes("jaeger") ? { QUORUMKIT_JAEGER: await ensureJaeger() } : {}),
    ...(needs.includes("oras") ? { QUORUMKIT_ORAS: await ensureOras() } : {}),
    ...(needs.includes("helm") ? { QUORUMKIT_HELM: await ensureHelm() } : {}),
    ...(needs.includes("cosign") ? { QUORUMKIT_COSIGN: await ensureCosign() } : {}),
    ...(needs.includes("llama-server") ? { QUORUMKIT_LLAMA_SERVER: await provideLlamaServer() } : {}),
    ...(needs.includes("conformance") ? { QUORUMKIT_OCI_CONFORMANCE: await ensureConformance() } : {}),
  };
  const folders = needs.includes("prometheus") ? [await ensurePrometheus()] : [];
  const baseEnv = { ...process.env, ...programs, PATH: [...folders, process.env.PATH].join(delimiter) };
  const plugins = /** @type {const} */ (["docker", "kubernetes"]).filter((name) => needs.includes(name));
  const env = needs.includes("pulumi")
    ? toolEnvironment(await ensureTools({ needs: plugins }), baseEnv)
    : { ...baseEnv, PATH: pinnedPath(baseEnv) };
  // The tests locate these again, so they need no variables.
  if (needs.includes("kubernetes")) await Promise.all([await ensureKubernetes(), await ensureKubeconform()]);
  if (needs.includes("language-hosts")) await ensureLanguageHosts();
  if (needs.includes("opentofu")) await ensureOpenTofu();
  if (needs.includes("cfn-lint")) await ensureCfnLint();
  if (needs.includes("schemathesis")) await ensureSchemathesis();
  return env;
}

/** Returns QUORUMKIT_LINEARIZABILITY_CHECKER, or builds the linearizability checker. */
export async function ensureChecker() {
  return process.env.QUORUMKIT_LINEARIZABILITY_CHECKER || ensureExecutable(checkerTool);
}

/** Returns QUORUMKIT_VERSITYGW, or installs the S3 server for tests. */
export async function ensureVersitygw() {
  return process.env.QUORUMKIT_VERSITYGW || ensureExecutable(versitygwTool);
}

/** @returns {Promise<string>} the folder of prometheus and promtool */
export function ensurePrometheus() {
  return ensureTool(prometheusTool);
}

/** Returns QUORUMKIT_JAEGER, or builds the trace collector for tests. */
export async function ensureJaeger() {
  return process.env.QUORUMKIT_JAEGER || ensureExecutable(jaegerTool);
}

/** Returns QUORUMKIT_ACTIONLINT, or installs the linter for GitHub workflows. */
export async function ensureActionlint() {
  return process.env.QUORUMKIT_ACTIONLINT || ensureExecutable(actionlintTool);
}

/** Returns QUORUMKIT_OCI_CONFORMANCE, or builds the OCI conformance suite. */
export async function ensureConformance() {
  return process.env.QUORUMKIT_OCI_CONFORMANCE || ensureExecutable(conformanceTool);
}

/** Returns QUORUMKIT_ORAS, or installs or builds oras. */
export async function ensureOras() {
  return process.env.QUORUMKIT_ORAS || ensureExecutable(orasTool);
}

/** Returns QUORUMKIT_HELM, or installs helm. */
export async function ensureHelm() {
  return process.env.QUORUMKIT_HELM || ensureExecutable(helmTool);
}

/** Returns QUORUMKIT_COSIGN, or installs cosign. */
export async function ensureCosign() {
  return process.env.QUORUMKIT_COSIGN || ensureExecutable(cosignTool);
}

/** Returns QUORUMKIT_REDIS, or installs Redis. */
export async function ensureRedis() {
  return process.env.QUORUMKIT_REDIS || ensureExecutable(redisTool);
}

/** Returns QUORUMKIT_LLAMA_SERVER, or installs llama.cpp's server. */
export async function provideLlamaServer() {
  return process.env.QUORUMKIT_LLAMA_SERVER || ensureExecutable(llamaServerTool);
}

/**
 * @param {import("../installer/tools.mjs").Tool} tool
 * @returns {Promise<string>} the executable
 */
async function ensureExecutable(tool) {
  return join(await ensureTool(tool), executableName(tool.name));
}

/** Ensures a Docker Compose that runs standalone: `docker-compose config`. */
async function ensureCompose() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion } = composeTool;
  const found = await locateCompose({ minimumVersion, onRejected: (message) => rejected.push(message) });
  if (found) return found;
  return join(await ensureTool(composeTool, rejected), executableName("docker-compose"));
}

/** Ensures a Docker CLI with `docker stack config`. */
async function ensureDockerCli() {
  /** @type {string[]} */
  const rejected = [];
  const { minimumVersion } = dockerCliTool;
  const found = await locateDockerCli({ minimumVersion, onRejected: (message) => rejected.push(message) });
  return found ?? join(await ensureTool(dockerCliTool, rejected), executableName("docker"));
}
