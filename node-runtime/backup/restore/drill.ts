/** A restore drill: restores the newest backup to a throwaway node, starts and verifies the node, and removes it. */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { freemem } from "node:os";
import { dirname, join } from "node:path";
import { engineOfNode, type NodeConfig, writeYaml } from "@quorumkit/schema";
import { type Dataset, getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { parseProgress } from "@quorumkit/schema/internal/kit/progress.ts";
import { requestJson } from "@quorumkit/schema/internal/node-api/transport.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { Environment } from "../../common/programs.ts";
import { tryReadText } from "../../common/files.ts";
import { getCgroupLimitFiles, parseCgroupLimit } from "../../metrics/memory.ts";
import type { RestoreVerifier } from "../../workloads/module.ts";
import { countProgress, sampleDuring, setProgress } from "../../common/progress.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import type { DrillResult } from "../status.ts";
import { lastBackup } from "../repository/chain.ts";
import { summarizeState } from "../repository/state-digest.ts";
import { isInFuture } from "../repository/timelines.ts";
import { recoveryDirectory } from "../settings.ts";
import type { RestorePoint, RestoreRequest } from "../types.ts";
import { buildState, type BuiltState } from "./build.ts";
import { type Engine, formatMebibytes, requireFreeSpace, estimateSpace } from "./data-paths.ts";
import { planDatasets } from "./datasets.ts";
import { freePorts } from "./private-etcd.ts";
import { compareSamples, embeddedStateAt, etcdStateAt, KeySampler } from "./read-back.ts";
import { findOwnPoint, describePoint, revisionBeyond } from "./restore-data.ts";
import { lowerPriority, startThrowaway, throwawayConfig } from "./throwaway-node.ts";

interface DrillOptions extends Pick<RestoreRequest, "backupId" | "timeline" | "copied"> {
  readonly config: NodeConfig;
  /** Called during the drill, so that the time to open the repository counts. */
  readonly openRepository: () => Promise<BackupRepository>;
  /** Default: the datasets of the config's workload. */
  readonly datasets?: readonly Dataset[];
  readonly verifyRestore?: RestoreVerifier | undefined;
  /**
   * The time up to which the running cluster has backed up all changes; null if unknown. An idle cluster has no newer
   * changes.
   */
  readonly coveredUntil: Date | null;
  /** Parent of the throwaway node's directory. Default: the recovery directory. */
  readonly directory?: string | undefined;
  /** The environment in which the throwaway node finds its programs. */
  readonly environment: Environment;
  readonly onProgress: (text: string) => void;
  readonly signal: AbortSignal;
  readonly now?: () => number;
}

export interface DrillReport {
  readonly result: DrillResult;
  /** Null if the drill ended before that step. */
  readonly keys: number | null;
  readonly digest: string | null;
  readonly deltas: number | null;
}

const prefix = "drill-";

/** What a drill has reached so far. A failed drill reports it too. */
interface DrillProgress {
  point?: RestorePoint;
  built?: BuiltState;
  /** When the restored node was ready, on the monotonic clock. */
  readyAt?: number;
}

/** Never rejects. Failures are reported in the result. */
export async function runDrill(options: DrillOptions): Promise<DrillReport> {
  const { config, coveredUntil, backupId, directory: base = recoveryDirectory(config), now = Date.now } = options;
  const startedAt = now();
  const begin = performance.now();
  const progress: DrillProgress = {};
  let reason: string | null = null;
  try {
    lowerPriority();
    await removeLeftovers(base);
    await using repository = await options.openRepository();
    const directory = join(base, `${prefix}${process.pid}-${randomBytes(4).toString("hex")}`);
    try {
      await restoreAndVerify(options, repository, directory, progress);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  } catch (error) {
    reason = getErrorMessage(error);
  }
  const { point, built, readyAt } = progress;
  const rpo = point && computeRpo({ startedAt, stateAt: point.at, coveredUntil, isLatest: backupId === "latest" });
  return {
    result: {
      at: new Date(startedAt).toISOString(),
      succeeded: reason === null,
      backup: point?.full.id ?? null,
      rpo_seconds: rpo === undefined ? null : rpo / 1000,
      rto_seconds: readyAt === undefined ? null : (readyAt - begin) / 1000,
      reason,
    },
    keys: built?.keys ?? null,
    digest: built?.digest ?? null,
    deltas: point?.deltas.length ?? null,
  };
}

async function restoreAndVerify(
  options: DrillOptions,
  repository: BackupRepository,
  directory: string,
  progress: DrillProgress,
): Promise<void> {
  const { config, backupId, timeline, copied, environment, onProgress, signal, now = Date.now } = options;
  const listing = await repository.list();
  const point = await findOwnPoint(config, repository, { backupId, timeline, copied }, false);
  for (const warning of point.warnings) onProgress(warning);
  progress.point = point;
  const { incomplete } = planDatasets(options.datasets ?? getWorkload(config.system).data.datasets, point);
  // A verifier finds the files that the keys need. A backup from before the dataset existed needs none.
  if (incomplete !== undefined && options.verifyRestore === undefined) {
    throw new BackupError("restore-mismatch", incomplete);
  }
  const [api = 0, client = 0, peer = 0] = await freePorts(3);
  const throwaway = throwawayConfig(config, point, directory, { api, client, peer });
  const engine = engineOfNode(throwaway.config);
  await requireFreeSpace(
    directory,
    estimateSpace(engine, point) + (lastBackup(point).datasets?.bytes ?? 0),
    "choose a different directory with --dir",
  );
  await requireMemory(engine);

  onProgress(`restoring ${describePoint(point)} into ${directory}`);
  const { dataDir } = throwaway.config.storage;
  await mkdir(dataDir, { recursive: true, mode: 0o700 });
  const samples = new KeySampler();
  const state = await repository.open(point, dataDir);
  const built = await buildState({
    state,
    isDrill: true,
    onPage: samples.observe,
    config: throwaway.config,
    directory: dataDir,
    revisionBeyond: revisionBeyond(listing, point),
    now,
    signal,
  });
  progress.built = built;
  await repository.restoreDatasets(point, (name) => join(dataDir, name), signal);

  onProgress(`${built.keys} keys restored; starting a node on them`);
  const file = join(directory, "node.yaml");
  await writeFile(file, writeYaml(throwaway.wire), { mode: 0o600 });
  const node = await startThrowaway(file, environment);
  try {
    const url = `http://127.0.0.1:${api}`;
    await sampleDuring(node.ready(signal), () => copyProgress(url));
    progress.readyAt = performance.now();
    onProgress("the node is ready; comparing its data with the backup");
    const pages =
      engine === "etcd" ? etcdStateAt(`http://127.0.0.1:${client}`, built) : embeddedStateAt(dataDir, built.revision);
    const found = await summarizeState(countProgress("keys compared", pages));
    if (found.digest !== built.digest) throw mismatchError(point, built.keys, found.keys);
    await compareSamples(url, samples.taken, signal);
  } finally {
    await node.stop();
  }
  if (options.verifyRestore === undefined) return;
  // An opened restore point can be read only once.
  const entries = (await repository.open(point, dataDir)).entries();
  onProgress(await options.verifyRestore({ config, dataDirectory: dataDir, entries, signal }));
}

/** The throwaway node may have to rebuild an index before it is ready. */
async function copyProgress(url: string): Promise<void> {
  const { body } = await requestJson(url, { path: "/api/v1/ready", timeoutMilliseconds: 2_000 });
  for (const [name, count] of Object.entries(parseProgress(body))) setProgress(name, count);
}

function mismatchError(point: RestorePoint, expected: number, found: number): BackupError {
  return new BackupError(
    "restore-mismatch",
    `the restored node's keys or values do not match ${point.full.id} (found ${found} keys, expected ${expected}); ` +
      "create a new backup, and keep the old ones until a drill passes",
  );
}

/** Removes the directories of killed drills. */
async function removeLeftovers(base: string): Promise<void> {
  const names = await readdir(base).catch(() => []);
  for (const name of names) {
    const pid = /^drill-(\d+)-[0-9a-f]{8}$/.exec(name)?.[1];
    if (pid !== undefined && !isAlive(Number(pid))) await rm(join(base, name), { recursive: true, force: true });
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

interface RpoInputs extends Pick<DrillOptions, "coveredUntil"> {
  /** Start of the drill, in milliseconds since the epoch. */
  readonly startedAt: number;
  /** Time of the newest change in the restored state. */
  readonly stateAt: Date;
  /** Whether the latest stored state was restored. */
  readonly isLatest: boolean;
}

/**
 * Returns the age of the restored state (RPO) in milliseconds. A cluster that has been idle since has no newer changes to
 * lose.
 */
export function computeRpo({ startedAt, stateAt, coveredUntil, isLatest }: RpoInputs): number {
  const times = [stateAt, ...(isLatest && coveredUntil !== null ? [coveredUntil] : [])].map(Number);
  // A time in the future proves nothing and must not count as an RPO of zero.
  const ages = times.map((time) => (isInFuture(time, startedAt) ? time - startedAt : Math.max(0, startedAt - time)));
  return Math.min(...ages);
}

const mebibyte = 1024 * 1024;
/** Measured memory use of an idle node, this command and etcd, plus some headroom. */
const neededBytes: Readonly<Record<Engine, number>> = { embedded: 200 * mebibyte, etcd: 280 * mebibyte };

/**
 * Checks that the host has enough free memory for a drill.
 * @throws BackupError restore-no-room
 */
export async function requireMemory(engine: Engine, available = availableMemory): Promise<void> {
  const free = await available();
  const needed = neededBytes[engine];
  if (free >= needed) return;
  throw new BackupError(
    "restore-no-room",
    `a drill requires about ${formatMebibytes(needed)} of memory, but only ${formatMebibytes(Math.max(0, free))} is free; raise the memory limit, ` +
      "or run quorumkit-node drill on a different host",
  );
}

/** Returns the bytes of memory available on the host and under every cgroup limit of this process. */
export async function availableMemory(): Promise<number> {
  const files = getCgroupLimitFiles((await tryReadText("/proc/self/cgroup")) ?? "");
  const left = await Promise.all(files.map(availableInCgroup));
  return Math.min(freemem(), ...left.filter((bytes) => bytes !== undefined));
}

/** Inactive file cache counts as available, because the kernel reclaims it on demand. */
async function availableInCgroup(limitFile: string): Promise<number | undefined> {
  const limit = parseCgroupLimit((await tryReadText(limitFile)) ?? "");
  if (limit === undefined) return undefined;
  const group = dirname(limitFile);
  const used = ["memory.current", "memory.usage_in_bytes"].map((name) => tryReadText(join(group, name)));
  const text = (await Promise.all(used)).find((found) => found !== undefined);
  const cached = /^(?:total_)?inactive_file (\d+)$/m.exec((await tryReadText(join(group, "memory.stat"))) ?? "")?.[1];
  return limit - Number(text ?? 0) + Number(cached ?? 0);
}
