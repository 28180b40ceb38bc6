/** Everything that a stack needs of this machine, one finding after the other. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type Engine, engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { engine, type ExistingContainer } from "@quorumkit/components/internal/provider/docker/engine.ts";
import { connectKubernetes } from "@quorumkit/components/internal/provider/kubernetes/connection.ts";
import type { TargetPlan } from "../stack.ts";
import { engineTools, Problem } from "@quorumkit/toolchain/installer/scripts.ts";
import { loadScript } from "../toolchain.ts";
import {
  type Finding,
  judgeCapacity,
  judgeCertificates,
  judgeDisk,
  judgeImages,
  judgeLogin,
  judgeNode,
  judgePorts,
  judgeProgram,
} from "./judge.ts";
import {
  askDocker,
  findCertificates,
  findLogin,
  findNode,
  findPackage,
  freeDisk,
  machineCapacity,
  tryPorts,
  withOwnTools,
  type DockerEngine,
} from "./look.ts";
import { needsOf, type Needs } from "./needs.ts";

/** The stack that is looked at. */
export interface Examined {
  /** Directory of the project. */
  project: string;
  /** `<project>/<stack>`, as its containers are labelled. */
  label: string;
  /** Where its nodes have their files on this machine. */
  directory: string;
  /** Who keeps the keys of its secrets, where its file says so. */
  secretsProvider: string | undefined;
  /** Undefined where its file has mistakes: then only what every stack needs is looked at. */
  plan: TargetPlan | undefined;
  /** `--stack NAME`, or nothing for the usual one. */
  option: string;
  env: NodeJS.ProcessEnv;
  now: number;
}

/** Looks at one thing after the other. */
export async function* examine(stack: Examined): AsyncGenerator<Finding> {
  const { plan } = stack;
  const env = await withOwnTools(stack.env);
  yield* examineTools(stack, env);
  if (plan === undefined) return;
  const needs = needsOf(plan);
  yield* examinePrograms(needs, stack, env);
  const docker = needs.docker === undefined ? undefined : yield* examineDocker(needs.docker);
  if (needs.kubernetes !== undefined) yield await examineKubernetes(needs.kubernetes);
  yield* examineMachine(needs, stack, docker);
}

/** What every stack needs. */
async function* examineTools(stack: Examined, env: NodeJS.ProcessEnv): AsyncGenerator<Finding> {
  const { project, option, secretsProvider } = stack;
  const { version, path } = await findNode(project);
  yield judgeNode(version, path);
  const { pulumiTool } = await loadScript("tools.mjs");
  const { locatePulumi, hasLanguageHost } = await loadScript("locate.mjs");
  const rejected: string[] = [];
  const { minimumVersion } = pulumiTool;
  const pulumi = await locatePulumi({ env, minimumVersion, onRejected: (message) => rejected.push(message) });
  const tools = `npx quorumkit tools${option}`;
  yield judgeProgram("Pulumi", pulumi && `${pulumi.version.replace(/^v/, "")}, ${pulumi.path}`, rejected, tools);
  if (pulumi !== undefined && !hasLanguageHost(pulumi.path, env)) {
    yield judgeProgram(
      "Pulumi for Node.js",
      undefined,
      ["pulumi-language-nodejs is not beside it, nor on PATH"],
      tools,
    );
  }
  yield* judgeLogin(await findLogin(stack.env, secretsProvider), `npx quorumkit start${option}`);
  yield judgeProgram("@pulumi/pulumi", findPackage("@pulumi/pulumi", project), [], "npm install");
}

async function* examinePrograms(needs: Needs, { option }: Examined, env: NodeJS.ProcessEnv): AsyncGenerator<Finding> {
  const { etcdTool, dockerPlugin, kubernetesPlugin } = await loadScript("tools.mjs");
  const { locateEtcd, locatePlugin, programsOnPath } = await loadScript("locate.mjs");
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
    yield judgeProgram(name, locatePlugin(tool.name, tool.version, env), [], tools);
  }
  if (needs.ssh !== undefined) {
    yield judgeProgram("ssh", programsOnPath("ssh", env)[0], [], `install it; the node is on ${needs.ssh}`);
  }
}

async function examineEngine(declared: Engine, tools: string, env: NodeJS.ProcessEnv): Promise<Finding> {
  const { locateEngine, programsOnPath } = await loadScript("locate.mjs");
  const { name, binary, installHint } = declared;
  const tool = engineTools.find((each) => each.name === binary);
  if (tool !== undefined)
    return examineProgram(tool.title, tools, (onRejected) => locateEngine(tool, { env, onRejected }));
  return judgeProgram(name, env[engineVariable(declared)] || programsOnPath(binary, env)[0], [], installHint);
}

/** One that nodes start. */
export async function examineProgram(
  name: string,
  tools: string,
  locate: (onRejected: (message: string) => void) => Promise<string | undefined>,
): Promise<Finding> {
  const rejected: string[] = [];
  try {
    return judgeProgram(name, await locate((message) => rejected.push(message)), rejected, tools);
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    // The environment names one that won't do: no other is looked for.
    return { name, state: "missing", found: error.reason, fix: error.remedies.join(", or ") };
  }
}

/** Gives the engine and its containers, where it answers. */
async function* examineDocker({
  host,
  images,
}: NonNullable<Needs["docker"]>): AsyncGenerator<
  Finding,
  (DockerEngine & { containers: ExistingContainer[] }) | undefined
> {
  const name = "Docker";
  let found: DockerEngine;
  try {
    found = await askDocker(host);
  } catch (error) {
    const fix = "start Docker (sudo systemctl start docker), or install it: https://docs.docker.com/engine/install";
    yield { name, state: "missing", found: `${host}: ${(error as Error).message}`, fix };
    return undefined;
  }
  yield { name, state: "ok", found: `${found.version} with API ${found.api}, ${host}` };
  const missing: string[] = [];
  for (const image of images) if ((await engine.imageId(host, image)) === undefined) missing.push(image);
  yield judgeImages(missing, images.length);
  return { ...found, containers: await engine.containers(host) };
}

async function examineKubernetes(connection: NonNullable<Needs["kubernetes"]>): Promise<Finding> {
  const name = "Kubernetes";
  try {
    const { context, get } = await connectKubernetes(connection);
    const { gitVersion } = (await get("/version")) as { gitVersion?: string };
    return { name, state: "ok", found: `${gitVersion ?? "of no version"}, context ${context}` };
  } catch (error) {
    const [found = "", fix = "name a context that works in target.kubernetes.context"] = (error as Error).message.split(
      /\s*Fix: /,
    );
    return { name, state: "missing", found, fix };
  }
}

async function* examineMachine(
  needs: Needs,
  { label, directory, option, plan, now }: Examined,
  docker: (DockerEngine & { containers: ExistingContainer[] }) | undefined,
): AsyncGenerator<Finding> {
  const directories = [directory, ...needs.dataDirectories];
  const ports = await tryPorts(needs.ports, { stack: label, directories, containers: docker?.containers ?? [] });
  // Low ports of containers are the engine's to bind, which may do it where this process may not.
  yield* judgePorts(ports.filter(({ code }) => code !== "EACCES" || needs.docker === undefined));
  const unknown = needs.docker !== undefined && docker === undefined;
  if (needs.resources !== undefined && !unknown)
    yield judgeCapacity(docker?.capacity ?? machineCapacity(), needs.resources);
  // The engine of Docker Desktop has a disk of its own.
  const volumes = docker !== undefined && existsSync(docker.directory) ? [docker.directory] : [];
  const disks = await Promise.all([...needs.dataDirectories, ...volumes].map(freeDisk));
  const [fullest] = disks.sort((a, b) => a.free - b.free);
  if (fullest !== undefined) yield judgeDisk(fullest.place, fullest.free);
  const components = existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : [];
  const places = components.flatMap((component) => [
    component,
    ...(plan?.nodes ?? []).map(({ id }) => join(component, id)),
  ]);
  yield* judgeCertificates(findCertificates(places, needs.certificates), now, `npx quorumkit start${option}`);
}
