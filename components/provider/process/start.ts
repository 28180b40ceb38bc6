/** Starts a node as a process that is detached from Pulumi, and waits until it is ready. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { configChecksum, type NodeConfig } from "@quorumkit/schema";
import { enginePrograms, engineVariable } from "@quorumkit/schema/internal/workloads.ts";
import { apiAddress, listEndpoints, peerApiAddress, type Endpoint } from "../../plan/endpoints.ts";
import { findManagedEngine } from "../../plan/sidecar.ts";
import { readIfExists, writeFileAtomically } from "../core/files.ts";
import type { Context } from "../core/handler.ts";
import { explainUnready, fetchReadiness, followStartup, type ReadyResponse, runsConfig } from "../node/ready.ts";
import { findPortProblems } from "../core/ports.ts";
import { poll } from "../core/requests.ts";
import { identify, isRunning, signalProcess, waitForExit, type ProcessIdentity } from "./process-table.ts";
import type { Runtime } from "./programs.ts";

export interface ProcessFiles {
  configFile: string;
  /** Standard output (JSON logs), appended on every start. */
  logFile: string;
  /** Standard error, truncated on every start. */
  errorFile: string;
  /** The program paths of the last start, for `quorumkit-node recover`. It survives the loss of the data directory. */
  programsFile: string;
}

/** Variables that a node inherits. Others could silently change its config. */
const inheritedVariables = [
  "PATH",
  "HOME",
  "LANG",
  "LC_ALL",
  "TZ",
  "TMPDIR",
  "SSL_CERT_FILE",
  "SSL_CERT_DIR",
  "NODE_EXTRA_CA_CERTS",
];

/** Program paths are inherited too. They do not affect the node's config. */
const programVariables = ["QUORUMKIT_ETCD", ...enginePrograms.map(engineVariable)];

interface StartRequest {
  runtime: Runtime;
  files: ProcessFiles;
  /** The config, which is already written to its file. */
  config: NodeConfig;
  /** Environment variables with program paths, see programs.ts. */
  programs: Readonly<Record<string, string>>;
  /** How long the start may make no progress, in milliseconds. */
  timeout: number;
  /** The state that counts as started. `waiting-for-members` also accepts a member that waits for peers that start later. */
  requiredState: "ready" | "waiting-for-members";
  /** Whether the node keeps starting if the user cancels. */
  survivesCancel: boolean;
  log: Context["log"];
  signal: AbortSignal;
}

/** The user cancelled the wait, but the node continues in the background. */
export class InterruptedError extends Error {}

/**
 * Starts a node, and stops it again if it does not reach the required state. A node that succeeds an earlier process
 * (`survivesCancel`) survives cancellation of the update.
 */
export async function startNode(start: StartRequest): Promise<ProcessIdentity> {
  const { files, config, survivesCancel, signal } = start;
  const portProblems = await findPortProblems(portsToCheck(config));
  if (portProblems.length > 0) throw new Error(portProblems.join("\n"));
  await mkdir(config.storage.dataDir, { recursive: true, mode: 0o700 });
  const child = await spawnDetached(start);
  const ended = new Promise<string>((resolve) => {
    child.once("error", (error) => {
      resolve(error.message);
    });
    child.once("exit", (code, killedBy) => {
      resolve(killedBy === null ? `exit code ${String(code)}` : killedBy);
    });
  });
  const identity = child.pid === undefined ? undefined : await identify(child.pid);
  const problem = await waitForStart(ended, start).catch(
    (error: unknown) => `did not finish starting: ${String(error)}`,
  );
  if (signal.aborted && survivesCancel && identity !== undefined && (await isRunning(identity))) {
    child.unref();
    throw new InterruptedError(
      `cancelled while node ${config.node.id} was starting: it keeps running as process ${identity.pid}, and the next pulumi up waits for it. Log file: ${files.logFile}`,
    );
  }
  if (problem === undefined && identity !== undefined) {
    child.unref();
    return identity;
  }
  if (identity !== undefined) await stopNode(identity, 5_000);
  const stderr = (await readIfExists(files.errorFile))?.trim();
  throw new Error(
    [`node ${config.node.id} ${problem ?? "exited immediately"}.`, stderr, `Log file: ${files.logFile}`]
      .filter((line) => line !== undefined && line !== "")
      .join("\n"),
  );
}

/** Sends SIGTERM, then SIGKILL after the timeout. */
export async function stopNode(identity: ProcessIdentity, timeout: number): Promise<void> {
  if (!(await signalProcess(identity, "SIGTERM"))) return;
  if (await waitForExit(identity, timeout)) return;
  await signalProcess(identity, "SIGKILL");
  if (!(await waitForExit(identity, 10_000))) {
    throw new Error(`process ${identity.pid} did not exit after SIGKILL; it may be blocked on disk I/O`);
  }
}

async function spawnDetached({ runtime, files, config, programs }: StartRequest): Promise<ChildProcess> {
  await mkdir(dirname(files.logFile), { recursive: true });
  const paths = Object.fromEntries(programVariables.map((name) => [name, programs[name] ?? process.env[name]]));
  await writeFileAtomically(files.programsFile, `${JSON.stringify(paths)}\n`);
  const log = await open(files.logFile, "a", 0o600);
  const errors = await open(files.errorFile, "w", 0o600);
  try {
    return spawn(runtime.node, [runtime.entry, "start", "--config", files.configFile], {
      cwd: config.storage.dataDir,
      detached: true,
      stdio: ["ignore", log.fd, errors.fd],
      env: {
        ...Object.fromEntries(inheritedVariables.map((name) => [name, process.env[name]])),
        ...paths,
      },
    });
  } finally {
    await log.close();
    await errors.close();
  }
}

/**
 * Returns the ports that must be free. The etcd and engine of a killed node may still run, so their ports are skipped if the
 * node has started them before. The node adopts them or reports the port's owner.
 */
export function portsToCheck(config: NodeConfig): Endpoint[] {
  const startedBefore = (directory: string) => existsSync(join(config.storage.dataDir, directory));
  // An engine's home directory is named after its kind.
  const kind = findManagedEngine(config)?.kind;
  const adoptable = [
    ...(startedBefore("etcd") ? ["consensus-"] : []),
    ...(kind !== undefined && startedBefore(kind) ? [kind, "engine-"] : []),
  ];
  return listEndpoints(config).filter(({ purpose }) => !adoptable.some((start) => purpose.startsWith(start)));
}

/** Resolves to undefined once the node runs this config in the required state, or else to an error message. */
async function waitForStart(
  ended: Promise<string>,
  { config, timeout, requiredState, log, signal }: StartRequest,
): Promise<string | undefined> {
  const checksum = configChecksum(config);
  const address = apiAddress(config);
  const finished = new AbortController();
  const members = config.cluster.peers.filter(({ role }) => role === "member");
  const waiting = poll(
    async () => {
      const own = await fetchReadiness(address, 2_000);
      // The node may be waiting for the work of another member.
      const others = own?.ready === false ? members : [];
      return [own, ...(await Promise.all(others.map((peer) => fetchReadiness(peerApiAddress(config, peer), 2_000))))];
    },
    ([response]) =>
      runsConfig(response, config.node.id, checksum) &&
      (response.ready || (requiredState === "waiting-for-members" && response.waitingForMembers)),
    timeout,
    AbortSignal.any([signal, finished.signal]),
    followStartup((line) => void log("info", line)),
  );
  const outcome = await Promise.race([
    ended.then((reason) => `exited before it was ready (${reason})`),
    waiting.then(({ done, seen }) => (done ? undefined : describeWait(seen[0], config, timeout))),
  ]);
  finished.abort();
  await waiting.catch(() => undefined);
  return outcome;
}

function describeWait(response: ReadyResponse | undefined, config: NodeConfig, timeout: number): string {
  const reason =
    explainUnready(response, config.node.id, apiAddress(config)) ??
    "its running config differs from its config file; check whether an environment variable overrides an option";
  return `was not ready within ${timeout / 1000} s of its last progress (the target's start_timeout): ${reason}`;
}
