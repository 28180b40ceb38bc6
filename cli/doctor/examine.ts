/** Checks a stack's prerequisites on this host and yields the findings one at a time. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type EngineProgram, engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { releasedImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { getAwsCliInstallCommand } from "@quorumkit/components/internal/plan/regions/clouds.ts";
import { engine, type ExistingContainer } from "@quorumkit/components/internal/provider/docker/engine.ts";
import { connectKubernetes } from "@quorumkit/components/internal/provider/kubernetes/connection.ts";
import { engineTools, Problem } from "@quorumkit/toolchain/installer/scripts.ts";
import type { TargetPlan } from "../stack.ts";
import { loadScript } from "../toolchain.ts";
import {
  type Finding,
  checkCapacity,
  checkCertificates,
  checkDisk,
  checkImages,
  checkLogin,
  checkNodeVersion,
  checkPorts,
  checkProgram,
} from "./checks.ts";
import {
  queryDocker,
  findCertificates,
  findLogin,
  findNode,
  findPackage,
  getFreeDisk,
  getHostCapacity,
  probePorts,
  withInstalledTools,
  type DockerEngine,
} from "./probes.ts";
import { getRequirements, type HostRequirements } from "./requirements.ts";

export interface ExaminedStack {
  /** The project directory. */
  project: string;
  /** `<project>/<stack>`, the label on its containers. */
  label: string;
  /** The directory on this host that holds the nodes' files. */
  directory: string;
  /** The secrets provider, if the stack file names one. */
  secretsProvider: string | undefined;
  /** Undefined if the stack file has errors. In that case only the common prerequisites are checked. */
  plan: TargetPlan | undefined;
  /** `--stack NAME`, or empty for the default stack. */
  option: string;
  env: NodeJS.ProcessEnv;
  now: number;
}

export async function* examine(stack: ExaminedStack): AsyncGenerator<Finding> {
  const { plan } = stack;
  const env = await withInstalledTools(stack.env);
  yield* examineTools(stack, env);
  if (plan === undefined) return;
  const needs = getRequirements(plan);
  yield* examinePrograms(needs, stack, env);
  const docker = needs.docker === undefined ? undefined : yield* examineDocker(needs.docker);
  if (needs.kubernetes !== undefined) yield await examineKubernetes(needs.kubernetes);
  if (needs.eks !== undefined) yield* examineEksTools(needs.eks, stack, env);
  yield* examineHost(needs, stack, docker);
}

/** Checks the tools that every stack needs. */
async function* examineTools(stack: ExaminedStack, env: NodeJS.ProcessEnv): AsyncGenerator<Finding> {
  const { project, option, secretsProvider } = stack;
  const { version, path } = await findNode(project);
  yield checkNodeVersion(version, path);
  const { pulumiTool } = await loadScript("tools.mjs");
  const { locatePulumi, hasLanguageHost } = await loadScript("locate.mjs");
  const rejected: string[] = [];
  const { minimumVersion } = pulumiTool;
  const pulumi = await locatePulumi({ env, minimumVersion, onRejected: (message) => rejected.push(message) });
  const tools = `npx quorumkit tools${option}`;
  yield checkProgram("Pulumi", pulumi && `${pulumi.version.replace(/^v/, "")}, ${pulumi.path}`, rejected, tools);
  if (pulumi !== undefined && !hasLanguageHost(pulumi.path, env)) {
    yield checkProgram(
      "Pulumi for Node.js",
      undefined,
      ["pulumi-language-nodejs is neither next to the Pulumi CLI nor on PATH"],
      tools,
    );
  }
  yield* checkLogin(await findLogin(stack.env, secretsProvider), `npx quorumkit start${option}`);
  yield checkProgram("@pulumi/pulumi", findPackage("@pulumi/pulumi", project), [], "npm install");
}

async function* examinePrograms(
  needs: HostRequirements,
  { option }: ExaminedStack,
  env: NodeJS.ProcessEnv,
): AsyncGenerator<Finding> {
  const { etcdTool, dockerPlugin, kubernetesPlugin } = await loadScript("tools.mjs");
  const { locateEtcd, locatePlugin, findOnPath } = await loadScript("locate.mjs");
  const tools = `npx quorumkit tools${option}`;
  if (needs.etcd) {
    const { minorVersion } = etcdTool;
    yield await examineProgram(`etcd ${minorVersion}`, tools, (onRejected) =>
      locateEtcd({ env, minorVersion, onRejected }),
    );
  }
  if (needs.engine !== undefined) yield await examineEngine(needs.engine, tools, env);
  const plugins = [
    ...(needs.docker === undefined ? [] : [{ name: "Docker plugin", tool: dockerPlugin }]),
    ...(needs.kubernetes === undefined ? [] : [{ name: "Kubernetes plugin", tool: kubernetesPlugin }]),
  ];
  for (const { name, tool } of plugins) {
    yield checkProgram(name, locatePlugin(tool.name, tool.version, env), [], tools);
  }
  if (needs.ssh !== undefined) {
    yield checkProgram(
      "ssh",
      findOnPath("ssh", env)[0],
      [],
      `install an SSH client; the stack deploys to ${needs.ssh}`,
    );
  }
}

async function* examineEksTools(
  { pushesImages }: NonNullable<HostRequirements["eks"]>,
  { project }: ExaminedStack,
  env: NodeJS.ProcessEnv,
): AsyncGenerator<Finding> {
  const { findOnPath } = await loadScript("locate.mjs");
  yield checkProgram("@pulumi/aws", findPackage("@pulumi/aws", project), [], "npm install @pulumi/aws@7");
  yield checkProgram("AWS CLI", findOnPath("aws", env)[0], [], getAwsCliInstallCommand());
  if (!pushesImages || releasedImages !== undefined) return;
  const { checkImageTools } = await import("@quorumkit/toolchain/image/images.ts");
  const finding = await examineProgram("Image build", "", () => checkImageTools("amd64").then(() => "Docker on Linux"));
  // Only the first update and upgrades push the images.
  yield finding.state === "missing" ? { ...finding, state: "warning" } : finding;
}

async function examineEngine(declared: EngineProgram, tools: string, env: NodeJS.ProcessEnv): Promise<Finding> {
  const { locateEngine, findOnPath } = await loadScript("locate.mjs");
  const { name, binary, installHint } = declared;
  const tool = engineTools.find((each) => each.name === binary);
  if (tool !== undefined)
    return examineProgram(tool.title, tools, (onRejected) => locateEngine(tool, { env, onRejected }));
  return checkProgram(name, env[engineVariable(declared)] || findOnPath(binary, env)[0], [], installHint);
}

/** Checks a program that nodes start. */
export async function examineProgram(
  name: string,
  tools: string,
  locate: (onRejected: (message: string) => void) => Promise<string | undefined>,
): Promise<Finding> {
  const rejected: string[] = [];
  try {
    return checkProgram(name, await locate((message) => rejected.push(message)), rejected, tools);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    // An environment variable names an unusable program, and there is no fallback in that case.
    return { name, state: "missing", found: error.reason, fix: error.remedies.join(", or ") };
  }
}

/** Returns the Docker engine and its containers, if it responds. */
async function* examineDocker({
  host,
  images,
}: NonNullable<HostRequirements["docker"]>): AsyncGenerator<
  Finding,
  (DockerEngine & { containers: ExistingContainer[] }) | undefined
> {
  const name = "Docker";
  let engineInfo: DockerEngine;
  try {
    engineInfo = await queryDocker(host);
  } catch (error) {
    const fix = "start Docker (sudo systemctl start docker), or install it: https://docs.docker.com/engine/install";
    yield { name, state: "missing", found: `${host}: ${(error as Error).message}`, fix };
    return undefined;
  }
  yield { name, state: "ok", found: `${engineInfo.version} with API ${engineInfo.api}, ${host}` };
  const missing: string[] = [];
  for (const image of images) if ((await engine.imageId(host, image)) === undefined) missing.push(image);
  yield checkImages(missing, images.length);
  return { ...engineInfo, containers: await engine.containers(host) };
}

async function examineKubernetes(connection: NonNullable<HostRequirements["kubernetes"]>): Promise<Finding> {
  const name = "Kubernetes";
  try {
    const { context, get } = await connectKubernetes(connection);
    const { gitVersion } = (await get("/version")) as { gitVersion?: string };
    return { name, state: "ok", found: `${gitVersion ?? "unknown version"}, context ${context}` };
  } catch (error) {
    const [found = "", fix = "set target.kubernetes.context to a working context"] = (error as Error).message.split(
      /\s*Fix: /,
    );
    return { name, state: "missing", found, fix };
  }
}

async function* examineHost(
  needs: HostRequirements,
  { label, directory, option, plan, now }: ExaminedStack,
  docker: (DockerEngine & { containers: ExistingContainer[] }) | undefined,
): AsyncGenerator<Finding> {
  const directories = [directory, ...needs.dataDirectories];
  const ports = await probePorts(needs.ports, { stack: label, directories, containers: docker?.containers ?? [] });
  // Docker binds the containers' privileged ports, and may be allowed to even if this process is not.
  yield* checkPorts(ports.filter(({ code }) => code !== "EACCES" || needs.docker === undefined));
  const unknown = needs.docker !== undefined && docker === undefined;
  if (needs.resources !== undefined && !unknown)
    yield checkCapacity(docker?.capacity ?? getHostCapacity(), needs.resources);
  // Docker Desktop has its own disk.
  const volumes = docker !== undefined && existsSync(docker.directory) ? [docker.directory] : [];
  const disks = await Promise.all([...needs.dataDirectories, ...volumes].map(getFreeDisk));
  const [fullest] = disks.sort((a, b) => a.free - b.free);
  if (fullest !== undefined) yield checkDisk(fullest.path, fullest.free);
  const components = existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : [];
  const certificateDirectories = components.flatMap((component) => [
    component,
    ...(plan?.nodes ?? []).map(({ id }) => join(component, id)),
  ]);
  yield* checkCertificates(
    findCertificates(certificateDirectories, needs.certificates),
    now,
    `npx quorumkit start${option}`,
  );
}
