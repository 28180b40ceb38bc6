/** Finds and signals node processes without ever touching an unrelated process that reuses a pid. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import type { NodeConfig } from "@quorumkit/schema";
import { apiAddress } from "../../plan/endpoints.ts";
import { readIfExists } from "../core/files.ts";
import { compareFiles, parseConfig } from "../node/config-file.ts";
import type { ObservedNode } from "../node/reconcile-plan.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";

/** Identifies a process even if its pid is reused. */
export interface ProcessIdentity {
  pid: number;
  /** The start time, including the boot id. No two processes share both pid and start time. */
  startedAt: string;
}

interface ProcessEntry extends ProcessIdentity {
  command: readonly string[];
}

/** Finds the nodes that were started with this config file (`… start --config FILE`). */
export async function findNodes(configFile: string): Promise<ProcessEntry[]> {
  const names = [configFile, resolveParentLinks(configFile)];
  return (await listProcesses()).filter((entry) => names.includes(resolveConfigFile(entry) ?? ""));
}

export async function listConfigFiles(): Promise<string[]> {
  return [...new Set((await listProcesses()).flatMap((entry) => resolveConfigFile(entry) ?? []))];
}

/** Returns the absolute path of a process's config file, or undefined if it is not a node. */
function resolveConfigFile({ pid, command }: ProcessEntry): string | undefined {
  const file = parseConfigFileArg(command);
  if (file === undefined || isAbsolute(file)) return file;
  // The node was started by hand. Only Linux exposes its working directory, and only for this user's processes.
  const directory = readLink(`/proc/${pid}/cwd`);
  return directory === undefined ? undefined : join(directory, file);
}

/** Returns the config file argument as written, or undefined if the command does not start a node. */
export function parseConfigFileArg(command: readonly string[]): string | undefined {
  const start = command.indexOf("start");
  return start > 0 && ["--config", "-c"].includes(command[start + 1] ?? "") ? command[start + 2] : undefined;
}

/** Resolves symlinks in a file's directory, because the OS reports working directories as real paths. */
function resolveParentLinks(file: string): string {
  try {
    return join(realpathSync(dirname(file)), basename(file));
  } catch {
    return file;
  }
}

async function listProcesses(): Promise<ProcessEntry[]> {
  return process.platform === "linux" ? listLinux() : listPosix();
}

/** Signals a process if its identity still matches. Returns false if it has exited. */
export async function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): Promise<boolean> {
  if (!(await isRunning(identity))) return false;
  try {
    process.kill(identity.pid, signal);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ESRCH") return false;
    throw error;
  }
}

/** Returns false on timeout. */
export async function waitForExit(identity: ProcessIdentity, milliseconds: number): Promise<boolean> {
  const deadline = Date.now() + milliseconds;
  while (await isRunning(identity)) {
    if (Date.now() >= deadline) return false;
    await delay(20);
  }
  return true;
}

/** A zombie does not count as running. */
export async function isRunning({ pid, startedAt }: ProcessIdentity): Promise<boolean> {
  return (await identify(pid))?.startedAt === startedAt;
}

/** Returns the identity of the live process with this pid, if any. */
export async function identify(pid: number): Promise<ProcessIdentity | undefined> {
  if (process.platform === "linux") return identifyLinux(pid);
  return (await listPosix()).find((entry) => entry.pid === pid);
}

function listLinux(): ProcessEntry[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      const identity = identifyLinux(Number(name));
      const line = readProc(`/proc/${name}/cmdline`);
      return identity === undefined || line === undefined ? [] : [{ ...identity, command: line.split("\0") }];
    });
}

function identifyLinux(pid: number): ProcessIdentity | undefined {
  const stat = readProc(`/proc/${pid}/stat`);
  const boot = readProc("/proc/sys/kernel/random/boot_id");
  if (stat === undefined || boot === undefined) return undefined;
  // Field 2 is the name in parentheses and may contain any character. Field 3 is the state, field 22 the start time.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const [state] = fields;
  const started = fields[19];
  if (state === undefined || started === undefined || "ZX".includes(state)) return undefined;
  return { pid, startedAt: `${boot.trim()}:${started}` };
}

function readProc(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    // The process has exited since it was listed, or belongs to another user.
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

function readLink(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}

/** Other systems use ps, which has start times in whole seconds and cannot delimit arguments with spaces. */
async function listPosix(): Promise<ProcessEntry[]> {
  const { stdout } = await promisify(execFile)("ps", ["-axww", "-o", "pid=,stat=,lstart=,command="], {
    maxBuffer: 64 * 1024 * 1024,
    env: { ...process.env, LC_ALL: "C" },
  });
  const processes = parsePs(stdout);
  // The list has at least this process.
  if (processes.length === 0) throw new Error(`ps gave unexpected output: ${stdout.slice(0, 200)}`);
  return processes;
}

/** Parses the output of `ps -axww -o pid=,stat=,lstart=,command=`. */
export function parsePs(output: string): ProcessEntry[] {
  return output.split("\n").flatMap((line) => {
    const match = /^\s*(\d+)\s+(\S+)\s+(\w{3}\s+\w{3}\s+\d+\s+[\d:]+\s+\d{4})\s+(.*)$/.exec(line);
    const [, pid, state = "", startedAt = "", command = ""] = match ?? [];
    if (pid === undefined || state.startsWith("Z")) return [];
    return [{ pid: Number(pid), startedAt, command: command.split(" ") }];
  });
}

export interface ProcessObservation extends ObservedNode {
  /** Processes that use the config file. There are several only if a second one was started by hand. */
  processes: ProcessIdentity[];
  fileText: string | undefined;
  response: ReadyResponse | undefined;
  /** Current contents of the files that differ from the desired state. Undefined for a missing file. */
  filesFound: Readonly<Record<string, string | undefined>>;
}

interface ObserveOptions {
  configFile: string;
  /** The config of the last update. */
  recorded?: NodeConfig | undefined;
  runtime?: ObservedNode["runtime"];
  /** Desired contents of the files next to the config, and the file names of the last update. */
  files?: { wanted: Readonly<Record<string, string>>; before: readonly string[] };
  /** How long to wait for the node's response, in milliseconds. */
  timeoutMs: number;
}

export async function observeProcess({
  configFile,
  recorded,
  runtime = "current",
  files = { wanted: {}, before: [] },
  timeoutMs,
}: ObserveOptions): Promise<ProcessObservation> {
  const processes = await findNodes(configFile);
  const fileText = await readIfExists(configFile);
  const configOnDisk = parseConfig(fileText);
  const response =
    processes.length === 0 ? undefined : await fetchReadinessFromAny([recorded, configOnDisk], timeoutMs);
  const found = await compareFiles(dirname(configFile), files.wanted, files.before);
  return {
    changedFiles: Object.keys(found),
    filesFound: found,
    process: processes.length === 0 ? "gone" : "running",
    processes,
    fileText,
    configOnDisk,
    response,
    runtime: processes.some(isProgramMissing) ? "outdated" : runtime,
  };
}

/** If the package was replaced by one at a different path, the node can no longer load further modules. */
function isProgramMissing({ command }: ProcessEntry): boolean {
  const program = command[command.indexOf("start") - 1];
  return program !== undefined && isAbsolute(program) && !existsSync(program);
}

/** The node runs either the recorded config or the one in the file, so it listens at one of their addresses. */
async function fetchReadinessFromAny(
  configs: readonly (NodeConfig | undefined)[],
  timeout: number,
): Promise<ReadyResponse | undefined> {
  const tried = new Set<string>();
  for (const config of configs) {
    if (config === undefined || tried.has(apiAddress(config))) continue;
    tried.add(apiAddress(config));
    const response = await fetchReadiness(apiAddress(config), timeout);
    if (response?.nodeId === config.node.id) return response;
  }
  return undefined;
}
