/** Actions on the local node. */
import { spawn } from "node:child_process";
import { appendFile, mkdir, open, readdir, realpath, rename } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { engineOfNode, type NodeConfig, parseDuration } from "@quorumkit/schema";
import { createProgressPrinter, parseProgress, ProgressTracker } from "@quorumkit/schema/internal/kit/progress.ts";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { readLockHolder } from "../../../backup/restore/guard.ts";
import { recoveryDirectory } from "../../../backup/settings.ts";
import { formationPath, memberPath } from "../../../cluster/formation/records.ts";
import { exists } from "../../../common/files.ts";
import { identifyProcess, type ProcessIdentity, signalAndWait } from "../../../process/process-identity.ts";
import { renameLinkedDatabase } from "../../../store/embedded/location.ts";
import { lockDirectory } from "../../../store/embedded/lock.ts";
import type { NodeApiClient } from "../../../cluster/node-api-client.ts";
import { locateEtcd } from "../../../etcd/binary.ts";
import { locateEngine } from "../../../process/engine-supervisor.ts";
import { removeNode, waitForCopies } from "./catch-up.ts";
import { ActionError } from "./cluster-calls.ts";

export interface LocalNode {
  config: NodeConfig;
  files: readonly string[];
  client: NodeApiClient;
  /** The command that starts a node, up to but excluding `start`. */
  program: readonly string[];
  report: (text: string) => void;
}

/** Extra time for a stopping node beyond its drain_timeout. */
const stopGraceMilliseconds = 15_000;

/** @returns undefined if the node was not running */
export async function stopLocal(
  { config, files, report }: LocalNode,
  isHung = false,
): Promise<"stopped" | "killed" | undefined> {
  const found = await findNodeProcess(config, files);
  if (found === undefined) return undefined;
  report(`stopping ${config.node.id} (process ${found.pid})`);
  // A hung node does not drain.
  const limit = isHung ? 5_000 : parseDuration(config.api.drainTimeout) + stopGraceMilliseconds;
  if (await signalAndWait(found, "SIGTERM", limit)) return "stopped";
  if (!(await signalAndWait(found, "SIGKILL", 10_000))) {
    throw new Error(`process ${found.pid} did not exit after SIGKILL; check whether its disk hangs`);
  }
  report(`${config.node.id} did not exit in time and was killed`);
  return "killed";
}

/**
 * Call it before stopping a node that must start again.
 * @throws ActionError if its etcd or its engine is missing, or if only systemd may start it
 */
export async function requirePrograms(config: NodeConfig): Promise<void> {
  // A process outside the unit would lack its hardening, and would block the unit's ports.
  const unit = process.env["QUORUMKIT_UNIT"];
  if (unit !== undefined) {
    throw new ActionError(
      `${config.node.id} is started by systemd, so nothing was changed. Use quorumkit recover in the stack's project, or systemctl restart ${unit}`,
    );
  }
  const { consensus, node, system } = config;
  const { engine, clusterEngine } = getWorkload(system);
  const managed = [engine, clusterEngine].find((each) => each?.settings(config).managed);
  const runsEtcd = engineOfNode(config) === "etcd" && consensus.mode === "managed" && node.role === "member";
  try {
    if (runsEtcd) await locateEtcd(consensus.binary);
    if (managed !== undefined) locateEngine(managed, managed.settings(config).binary, process.env);
  } catch (error) {
    throw new ActionError(`${node.id} cannot be started: ${(error as Error).message}`, { cause: error });
  }
}

/**
 * Starts the node unless it is running, and waits for it.
 * @throws ActionError
 */
export async function startLocal(
  node: LocalNode,
  targetState: "ready" | "waiting" = "ready",
): Promise<"ready" | "waiting"> {
  const { config, files, report } = node;
  let ended: Promise<string> | undefined;
  if ((await findNodeProcess(config, files)) === undefined) {
    const logFile = await chooseLogFile(config, files);
    const started = await startProcess(files, { program: node.program, logFile, env: inheritedEnvironment(config) });
    ended = started.ended;
    report(`started ${config.node.id} (process ${started.pid}); it logs to ${logFile}`);
  }
  return waitForStart(node, targetState, ended);
}

/** @param ended resolves with the reason if the process exits */
export async function waitForStart(
  { config, client, report }: LocalNode,
  targetState: "ready" | "waiting",
  ended: Promise<string> | undefined,
): Promise<"ready" | "waiting"> {
  const limit = parseDuration(config.faultTolerance.recoveryTimeout);
  const tracker = new ProgressTracker();
  const print = createProgressPrinter(report);
  let exitReason: string | undefined;
  void ended?.then((reason) => (exitReason = reason));
  for (let progressedAt = performance.now(); ;) {
    await delay(200);
    const outcome = await client.request(client.self, { path: "/api/v1/ready" });
    const body: Record<string, unknown> = outcome.kind === "response" ? outcome.body : { reasons: [outcome.detail] };
    if (body["ready"] === true) return "ready";
    if (targetState === "waiting" && body["waiting_for_members"] === true) return "waiting";
    if (exitReason !== undefined)
      throw new ActionError(`the node exited again (${exitReason}); see its log for the cause`);
    // The node may be waiting for the work of another member.
    const others = client.targets.filter(({ nodeId, gateway }) => nodeId !== config.node.id && !gateway);
    const counters = { ...parseProgress(body) };
    for (const other of await Promise.all(
      others.map((target) => client.request(target, { path: "/api/v1/ready", timeoutMilliseconds: 1_000 })),
    )) {
      if (other.kind === "response") Object.assign(counters, parseProgress(other.body));
    }
    print(counters);
    const reasons = [body["reasons"] ?? []].flat().map(String).join("; ");
    // A new phase is progress too. Words with digits are ignored, because IDs and attempts can change forever.
    const phase = reasons.replaceAll(/\w*\d\w*/g, "");
    if (tracker.advance({ ...counters, [phase]: 0 }).length > 0) progressedAt = performance.now();
    if (performance.now() - progressedAt < limit) continue;
    throw new ActionError(`the node was not ready within ${limit / 1000} s of its last progress: ${reasons}`);
  }
}

/** A node with token files must not inherit the operator's copies: they would override the files after a rotation. */
export function inheritedEnvironment({ security, cluster }: NodeConfig, env = process.env): NodeJS.ProcessEnv {
  return {
    ...env,
    ...(security.adminTokenFile === undefined ? {} : { QUORUMKIT_ADMIN_TOKEN: undefined }),
    ...(cluster.joinTokenFile === undefined ? {} : { QUORUMKIT_JOIN_TOKEN: undefined }),
  };
}

/** The log goes next to the config. If that directory is not writable, it goes to the recovery directory. */
export async function chooseLogFile(
  config: Pick<NodeConfig, "recovery" | "storage">,
  files: readonly string[],
): Promise<string> {
  const preferred = join(dirname(resolve(files[0] ?? "")), "node.log");
  try {
    await appendFile(preferred, "", { mode: 0o600 });
    return preferred;
  } catch {
    return join(recoveryDirectory(config), "node.log");
  }
}

/**
 * Resyncs the node from the other members: removes it, moves its data aside, and rejoins it empty.
 * @returns the location of the old data
 * @throws ActionError if the removal is rejected, the move fails, or the node does not come back
 */
export async function replaceLocalData(
  node: LocalNode,
  { start = true }: { start?: boolean } = {},
): Promise<{ movedTo: string | undefined; state: "ready" | "waiting" | "stopped" }> {
  const { config, report } = node;
  const { id } = config.node;
  if (start) await requirePrograms(config);
  const wasMember = await removeNode(node, id);
  report(
    wasMember
      ? `${id} was removed from the cluster by the other members`
      : `${id} is not a member of the cluster: nothing to remove`,
  );
  await stopLocal(node);
  const movedTo = await moveDataAside(config, Date.now());
  report(movedTo === undefined ? `${id} has no data to move aside` : `moved the data of ${id} to ${movedTo}`);
  if (!start) return { movedTo, state: "stopped" };
  const state = await startLocal(node);
  await waitForCopies(node, id);
  report(`${id} has rejoined with the data of the other members`);
  return { movedTo, state };
}

/** Finds the process that was started with these config files, if any. */
export async function findNodeProcess(
  config: NodeConfig,
  files: readonly string[],
): Promise<ProcessIdentity | undefined> {
  const wanted = await Promise.all(files.map((file) => realpath(file).catch(() => resolve(file))));
  const candidates = new Set<number>();
  const { dataDir } = config.storage;
  const holder = await readLockHolder(engineOfNode(config) === "etcd" ? dataDir : join(dataDir, "store"));
  if (holder !== undefined) candidates.add(holder);
  // A node that is waiting for its cluster has not locked the data directory yet.
  if (process.platform === "linux") {
    for (const name of await readdir("/proc").catch(() => [])) if (/^\d+$/.test(name)) candidates.add(Number(name));
  }
  candidates.delete(process.pid);
  for (const pid of candidates) {
    const found = await identifyProcess(pid);
    if (found !== undefined && (await isNode(found, wanted))) return found;
  }
  return undefined;
}

/** Matches `… start --config <one of the files>`. A wrapper such as `ip netns exec` has exited or is not node. */
async function isNode({ pid, command }: ProcessIdentity, wanted: readonly string[]): Promise<boolean> {
  const start = command.indexOf("start");
  if (start < 1 || !/(?:^|\/)(?:node|nodejs|quorumkit-node)$/.test(command[0] ?? "")) return false;
  const given = command.slice(start + 1).flatMap((word, index, args) => {
    if (/^(?:--config|-c)$/.test(args[index - 1] ?? "")) return [word];
    return word.startsWith("--config=") ? [word.slice("--config=".length)] : [];
  });
  if (given.length === 0) return false;
  const folder = await realpath(`/proc/${pid}/cwd`).catch(() => "/");
  const paths = await Promise.all(
    given.map((file) => realpath(resolve(folder, file)).catch(() => resolve(folder, file))),
  );
  return paths.some((path) => wanted.includes(path));
}

/** Whether this is the node's container, which exits with the node and is restarted by its supervisor. */
export async function isSupervised(): Promise<boolean> {
  const first = await identifyProcess(1);
  return first?.command.some((word) => /quorumkit-node/.test(word)) === true && first.command.includes("start");
}

/** Starts the node as a detached process, like the `process` target. Its output is appended to `logFile`. */
async function startProcess(
  files: readonly string[],
  { program, logFile, env }: { program: readonly string[]; logFile: string; env: NodeJS.ProcessEnv },
): Promise<{ pid: number; ended: Promise<string> }> {
  await mkdir(dirname(logFile), { recursive: true, mode: 0o700 });
  const log = await open(logFile, "a", 0o600);
  try {
    const [command = process.execPath, ...args] = program;
    const child = spawn(command, [...args, "start", ...files.flatMap((file) => ["--config", resolve(file)])], {
      env,
      detached: true,
      stdio: ["ignore", log.fd, log.fd],
    });
    const ended = new Promise<string>((settle) => {
      child.once("error", (error) => {
        settle(error.message);
      });
      child.once("exit", (code, killedBy) => {
        settle(killedBy ?? `exit code ${String(code)}`);
      });
    });
    if (child.pid === undefined) throw new Error(`the node could not be started: ${await ended}`);
    child.unref();
    return { pid: child.pid, ended };
  } finally {
    await log.close();
  }
}

/**
 * Moves the state, WAL and identity files to `<recovery dir>/replaced-<time>`. Nothing is deleted. The node must be stopped,
 * because this takes its lock.
 * @returns the new location, or undefined if there was no data
 * @throws StoreLockedError if the node is running; Error if the move fails
 */
export async function moveDataAside(config: NodeConfig, now: number): Promise<string | undefined> {
  const { dataDir, walDir } = config.storage;
  const etcd = engineOfNode(config) === "etcd";
  const lock = lockDirectory(etcd ? dataDir : join(dataDir, "store"));
  try {
    const name = `replaced-${new Date(now).toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
    const paths = etcd
      ? [join(dataDir, "etcd"), memberPath(dataDir), formationPath(dataDir), join(dataDir, "etcd.pid")]
      : ["store.sqlite", "store.sqlite-wal", "store.sqlite-shm"].map((file) => join(dataDir, "store", file));
    const existing = [];
    for (const path of paths) if (await exists(path)) existing.push(path);
    if (existing.length === 0) return undefined;
    const to = await createUniqueDirectory(join(recoveryDirectory(config), name));
    if (!etcd) await renameLinkedDatabase(join(dataDir, "store"), name);
    // Move the identity files first, so that a crash leaves data that no node treats as its own.
    for (const path of [...existing].reverse()) await move(path, join(to, path.slice(path.lastIndexOf("/") + 1)));
    const log = walDir === undefined ? undefined : join(walDir, "etcd");
    if (etcd && log !== undefined && (await exists(log))) await rename(log, `${log}-${name}`);
    return to;
  } finally {
    lock.release();
  }
}

async function move(from: string, to: string): Promise<void> {
  try {
    await rename(from, to);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const fix =
      code === "EXDEV"
        ? "recovery.dir and storage.data_dir are on different disks: set recovery.dir to a directory on the same disk"
        : "free disk space, or give the current user write access";
    throw new Error(`${from} could not be moved to ${to}: ${message}; ${fix}`, { cause: error });
  }
}

async function createUniqueDirectory(base: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const path = number === 1 ? base : `${base}-${number}`;
    if (await exists(path)) continue;
    await mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  }
}
