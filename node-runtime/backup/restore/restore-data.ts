/** `restore-data`: replaces a node's data with a backup, or changes nothing. */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { engineOfNode, nearest, type NodeConfig } from "@quorumkit/schema";
import { type Dataset, getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { ForeignDataError } from "../../cluster/data-ownership.ts";
import { workloadModules } from "../../workloads/registry.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import type { BackupListing, RestorePoint, RestoreRequest, StateEntry, StateOwner } from "../types.ts";
import { buildState, type BuiltState, toRestoreError } from "./build.ts";
import { type DataPaths, getDataPaths, findLeftovers, requireFreeSpace, estimateSpace } from "./data-paths.ts";
import { addDatasetMoves, discardStaged, planDatasets, stagingDirectory } from "./datasets.ts";
import {
  lockData,
  requireNoData,
  requirePeersStopped,
  requireState,
  requireStopped,
  requireUnused,
  requireWritable,
} from "./guard.ts";
import { discardWork, finishSwitch, planSwitch, switchData, createWorkPaths } from "./switch.ts";

/** More revisions than a cluster creates between a backup and its loss. */
export const revisionGap = 1_000_000_000;

export function describePoint({ full, deltas }: RestorePoint): string {
  const changes = deltas.length === 1 ? "1 incremental backup" : `${deltas.length} incremental backups`;
  return deltas.length === 0 ? full.id : `${full.id} and ${changes}`;
}

/**
 * Suggests a similar id if the given one looks mistyped.
 * @throws BackupError backup-not-found
 */
function requireKnown({ backups, problems }: BackupListing, id: string): void {
  if ([...backups, ...problems].some((backup) => backup.id === id)) return;
  const ids = backups.filter(({ kind }) => kind === "full").map((backup) => backup.id);
  const suggestion = nearest(id, ids);
  if (suggestion === undefined) return;
  throw new BackupError("backup-not-found", `there is no backup ${id}; did you mean ${suggestion}?`);
}

/** @throws BackupError backup-other-cluster */
export function requireSameOwner(point: RestorePoint, { cluster, system }: StateOwner, force: boolean): void {
  if ((point.cluster === cluster && point.system === system) || force) return;
  if (point.cluster === cluster) {
    const message = `${point.full.id} is a backup of the system ${point.system}, but this cluster runs ${system}`;
    throw new BackupError("backup-other-cluster", `${message}; choose a backup of that system`);
  }
  throw new BackupError(
    "backup-other-cluster",
    `${point.full.id} is a backup of the cluster ${point.cluster} (system ${point.system}), but this node belongs to ${cluster} ` +
      `(system ${system}); choose a backup of that cluster, or pass --force to restore this one anyway`,
  );
}

/**
 * Finds a restore point of the config's cluster or, with `force`, of any cluster.
 * @throws BackupError
 */
export async function findOwnPoint(
  config: NodeConfig,
  repository: BackupRepository,
  request: RestoreRequest,
  force: boolean,
): Promise<RestorePoint> {
  const owner = { cluster: config.cluster.name, system: config.system };
  if (request.backupId !== "latest") requireKnown(await repository.list(), request.backupId);
  const point = await repository.find({ ...request, owner });
  requireSameOwner(point, owner, force);
  return point;
}

/** Returns a revision that the old cluster can be assumed not to have reached. */
export function revisionBeyond({ backups }: Pick<BackupListing, "backups">, point: RestorePoint): number {
  return Math.max(point.revision, ...backups.map(({ toRevision }) => toRevision)) + revisionGap;
}

export interface RestoreDataOptions extends RestoreRequest {
  readonly config: NodeConfig;
  readonly repository: BackupRepository;
  /** The cluster's join token, if any. It is used to check whether other members are running. */
  readonly joinToken?: string | undefined;
  /** Moves existing data aside, and accepts backups of other clusters. */
  readonly force: boolean;
  /** Overrides the request, if the caller has already found and checked a restore point. */
  readonly point?: RestorePoint;
  /** Default: the datasets of the config's workload. */
  readonly datasets?: readonly Dataset[];
  /** Called with each page of restored keys. */
  readonly onPage?: (page: readonly StateEntry[]) => void;
  /** Called when the new data is verified and not yet in place. */
  readonly beforeSwitch?: () => Promise<void>;
  /** Called with a sentence for each step. */
  readonly onProgress: (text: string) => void;
  readonly now?: () => number;
  readonly signal?: AbortSignal;
}

export interface RestoreReport {
  readonly point: RestorePoint;
  readonly built: BuiltState;
  readonly engine: "embedded" | "etcd";
  readonly dataDirectory: string;
  /** The new path of the old data; null if there was none. */
  readonly replaced: string | null;
  readonly tookMilliseconds: number;
}

/** @throws BackupError, in which case the data is unchanged except for the cleanup of an earlier restore */
export async function restoreData(options: RestoreDataOptions): Promise<RestoreReport> {
  const { config, repository, joinToken, force, onProgress, now = Date.now, signal } = options;
  const begin = performance.now();
  requireState(config);
  const paths = getDataPaths(config);
  await requireWritable(paths);
  await requireStopped(paths);
  if (!force) {
    await requireNoData(paths);
    await requirePeersStopped(config, joinToken);
  }
  onProgress(`looking for the backup in ${repository.location}`);
  const listing = await repository.list();
  const found = options.point ?? (await findOwnPoint(config, repository, options, force));
  const datasets = planDatasets(options.datasets ?? getWorkload(config.system).data.datasets, found);
  const locate = (name: string): string =>
    datasets.replaced.find((dataset) => dataset.name === name)?.directory?.(config) ?? join(paths.dataDirectory, name);
  for (const { name } of datasets.replaced) await requireUnused(locate(name));
  const warnings =
    datasets.incomplete === undefined ? [] : [`${datasets.incomplete}; this node keeps its existing files`];
  const point = { ...found, warnings: [...found.warnings, ...warnings] };
  const engine = engineOfNode(config);
  await requireFreeSpace(paths.dataDirectory, estimateSpace(engine, point), "set storage.data_dir to a larger disk");
  for (const warning of point.warnings) onProgress(warning);
  onProgress(`restoring ${describePoint(point)}: the state as of ${point.at.toISOString()}`);

  const lock = await lockData(paths);
  let replaced: string | null = null;
  try {
    await cleanUpPreviousRestore(paths, onProgress);
    await discardStaged(locate, datasets.replaced);
    const work = createWorkPaths(paths, engine);
    await mkdir(work.directory, { mode: 0o700 });
    const state = await repository.open(point, work.directory).catch(async (error: unknown) => {
      await discardWork(work);
      throw error;
    });
    const built = await buildState({
      config,
      now,
      signal,
      ...work,
      state,
      onPage: options.onPage,
      revisionBeyond: revisionBeyond(listing, point),
      onVerify: () => {
        onProgress("all keys are written; verifying them");
      },
    });
    onProgress(`${built.keys} keys verified (${built.digest.slice(0, 12)})`);
    signal?.throwIfAborted();
    try {
      const stage = (name: string): string => stagingDirectory(locate(name));
      const stageData = async (): Promise<void> => {
        await repository.restoreDatasets(point, stage, signal);
        await workloadModules
          .find(({ system }) => system === config.system)
          ?.completeRestore?.({
            config,
            // An opened restore point can be read only once.
            entries: (await repository.open(point, work.directory)).entries(),
            locateStaged: (name) => (datasets.replaced.some((each) => each.name === name) ? stage(name) : undefined),
            onProgress,
            signal,
          });
      };
      await stageData().catch((error: unknown) => {
        signal?.throwIfAborted();
        throw toRestoreError(error);
      });
      await options.beforeSwitch?.();
      await lock.requireExclusive();
    } catch (error) {
      await discardWork(work);
      await discardStaged(locate, datasets.replaced);
      throw error;
    }
    const plan = await planSwitch(paths, work, now());
    await addDatasetMoves(plan.journal, locate, datasets.replaced, onProgress);
    await switchData(paths.dataDirectory, plan.journal);
    replaced = plan.replaced;
    const tookMilliseconds = Math.round(performance.now() - begin);
    return {
      point,
      built,
      engine,
      dataDirectory: paths.dataDirectory,
      replaced,
      tookMilliseconds,
    };
  } finally {
    lock.release();
    // The old store's lock moved with it, but SQLite looks for the lock's journal at the old path.
    if (replaced !== null) await rm(join(replaced, "store", "lock.sqlite-journal"), { force: true });
  }
}

/** Cleans up after an interrupted restore: completes a committed switch and removes partially built data. */
async function cleanUpPreviousRestore(paths: DataPaths, onProgress: (text: string) => void): Promise<void> {
  try {
    if (await finishSwitch(paths.dataDirectory)) onProgress("completed an interrupted restore");
  } catch (error) {
    if (error instanceof ForeignDataError) throw new BackupError("restore-failed", error.message, { cause: error });
    throw error;
  }
  for (const path of await findLeftovers(paths)) {
    await rm(path, { recursive: true, force: true });
    onProgress(`removed ${path}, which an interrupted restore left behind`);
  }
}
