/** Read-only probes of this host. */
import { X509Certificate } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { availableParallelism, totalmem } from "node:os";
import { basename, delimiter, dirname, join } from "node:path";
import process from "node:process";
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import { fileNames } from "@quorumkit/components/internal/plan/clustered.ts";
import { runDocker } from "@quorumkit/components/internal/provider/docker/docker-cli.ts";
import { type ExistingContainer, stackLabel } from "@quorumkit/components/internal/provider/docker/engine.ts";
import { findListener } from "@quorumkit/components/internal/provider/docker/port-check.ts";
import { tryToBind } from "@quorumkit/schema/internal/kit/try-to-bind.ts";
import { type Pulumi, quietEnvironment } from "../preview/engine/pulumi.ts";
import { getPassphraseEnv } from "../preview/setup.ts";
import { loadScript } from "../toolchain.ts";
import type { Capacity, Certificate, PulumiLogin, ProbedPort } from "./checks.ts";
import type { RequiredPort } from "./requirements.ts";

/** Appends the tools installed by `quorumkit tools` or `start` to the environment's PATH. */
export async function withInstalledTools(env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
  const { toolsDirectory } = await loadScript("cache.mjs");
  const directory = toolsDirectory(env);
  const names = existsSync(directory) ? readdirSync(directory).sort().reverse() : [];
  const folders = names.flatMap((name) => [join(directory, name), join(directory, name, "prefix", "bin")]);
  return { ...env, PATH: [env["PATH"] ?? "", ...folders].join(delimiter) };
}

/** Finds the Node.js that the provider uses: the project's own, or else the one that runs this CLI. */
export async function findNode(project: string): Promise<{ version: string; path: string }> {
  const own = join(project, "node_modules", ".bin", "node");
  const { code, stdout } = existsSync(own)
    ? await capture(own, ["--version"], { timeout: 20_000 })
    : { code: 1, stdout: "" };
  if (code === 0) return { version: stdout.trim().replace(/^v/, ""), path: own };
  return { version: process.versions.node, path: process.execPath };
}

/** Returns the version of a package as resolved from `directory`, or undefined if it is not installed. */
export function findPackage(name: string, directory: string): string | undefined {
  for (let current = directory; ; current = dirname(current)) {
    const file = join(current, "node_modules", name, "package.json");
    if (existsSync(file)) return (JSON.parse(readFileSync(file, "utf8")) as { version: string }).version;
    if (current === dirname(current)) return undefined;
  }
}

/** `secretsProvider` is the stack's secrets provider, if it names one. */
export async function findLogin(env: NodeJS.ProcessEnv, secretsProvider: string | undefined): Promise<PulumiLogin> {
  const { getConfiguredBackend, isServiceBackend, passphraseFile } = await loadScript("backend.mjs");
  const backend = getConfiguredBackend(env);
  const given = ["PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"].find((name) => env[name] !== undefined);
  const savedFile = passphraseFile(env);
  return {
    backend,
    keepsKeys:
      (backend !== undefined && isServiceBackend(backend)) || !["passphrase", undefined].includes(secretsProvider),
    passphrase: given ?? (existsSync(savedFile) ? savedFile : undefined),
  };
}

/** Returns an installed Pulumi CLI for reading the state. Unlike other commands, doctor installs nothing. */
export async function findPulumi(project: string, env: NodeJS.ProcessEnv): Promise<Pulumi | undefined> {
  const { pulumiTool } = await loadScript("tools.mjs");
  const { locatePulumi } = await loadScript("locate.mjs");
  const { passphraseFile } = await loadScript("backend.mjs");
  const { minimumVersion } = pulumiTool;
  const found = await locatePulumi({ env: await withInstalledTools(env), minimumVersion, onRejected: () => undefined });
  if (found === undefined) return undefined;
  return { cli: found.path, project, env: { ...quietEnvironment(env), ...getPassphraseEnv(env, passphraseFile(env)) } };
}

/** Tries to bind ports. The stack's own listeners are recognized by their directories and container labels. */
export async function probePorts(
  wanted: readonly RequiredPort[],
  {
    stack,
    directories,
    containers,
  }: { stack: string; directories: string[]; containers: readonly ExistingContainer[] },
): Promise<ProbedPort[]> {
  const probed: ProbedPort[] = [];
  for (const { address, port, option } of wanted) {
    const code = await tryToBind(address, port);
    const container = containers.find(({ running, ports }) => running && ports.some((given) => given.port === port));
    const listener = code === "EADDRINUSE" && container === undefined ? await findListener(port) : undefined;
    const pid = /\(process (\d+)\)$/.exec(listener ?? "")?.[1];
    const command = readCommandLine(pid);
    const process = pid === undefined || command.length === 0 ? listener : describeProcess(command, pid);
    const own = command.some((word) => directories.some((directory) => word.includes(`${directory}/`)));
    probed.push({
      address,
      port,
      option,
      code,
      listener: container === undefined ? process : `the container ${container.name}`,
      own: container === undefined ? own : container.labels[stackLabel] === stack,
    });
  }
  return probed;
}

/** Returns a process's command line, or an empty array if the OS does not expose it. */
function readCommandLine(pid: string | undefined): string[] {
  try {
    return readFileSync(`/proc/${pid ?? ""}/cmdline`, "utf8").split("\0");
  } catch {
    return [];
  }
}

/** For example `node server.mjs (process 812)`. Further arguments are omitted because they may be secret. */
function describeProcess(command: readonly string[], pid: string): string {
  const [program = "", script = ""] = command;
  const words = /^(?:-|$)/.test(script) ? [program] : [program, script];
  return `${words.map((word) => basename(word)).join(" ")} (process ${pid})`;
}

export function getHostCapacity(): Capacity {
  return { cores: availableParallelism(), memory: totalmem() };
}

export interface DockerEngine {
  version: string;
  api: string;
  capacity: Capacity;
  /** The directory for images and volumes. */
  directory: string;
}

/** Throws with Docker's error message if the engine does not respond. */
export async function queryDocker(host: string): Promise<DockerEngine> {
  const query = async (...args: string[]) => {
    const { code, stdout, stderr } = await runDocker(host, args, 15_000);
    if (code !== 0) throw new Error(stderr.trim().split("\n").at(-1));
    return stdout.trim().split(" ");
  };
  const [version = "", api = ""] = await query("version", "--format", "{{.Server.Version}} {{.Server.APIVersion}}");
  const [cores, memory, ...directory] = await query("info", "--format", "{{.NCPU}} {{.MemTotal}} {{.DockerRootDir}}");
  return { version, api, capacity: { cores: Number(cores), memory: Number(memory) }, directory: directory.join(" ") };
}

/** Finds the peer certificates of the nodes on this host, and the certificates that options name. */
export function findCertificates(directories: readonly string[], named: readonly string[]): Certificate[] {
  const issued = directories.map((directory) => join(directory, fileNames.certFile)).filter((file) => existsSync(file));
  return [
    ...issued.map((file) => ({ file, expiresAt: readExpiry(file), renewed: true })),
    ...named.map((file) => ({ file, expiresAt: readExpiry(file), renewed: false })),
  ];
}

function readExpiry(file: string): number | undefined {
  try {
    return Date.parse(new X509Certificate(readFileSync(file)).validTo);
  } catch {
    return undefined;
  }
}

/** Returns the free bytes on the disk of a directory, which need not exist yet. */
export async function getFreeDisk(directory: string): Promise<{ path: string; free: number }> {
  const path = existsSync(directory) ? directory : undefined;
  if (path === undefined) return getFreeDisk(dirname(directory));
  const { bavail, bsize } = await statfs(path);
  return { path, free: bavail * bsize };
}
