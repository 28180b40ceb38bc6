/**
 * `restore` tends to stay in a spec. If the cluster later loses its disks, that option must not silently bring back an
 * older state than the cluster's own backup locations have.
 */
import type { NodeConfig } from "@quorumkit/schema";
import { createProgressCounter } from "../../common/progress.ts";
import { TimeoutObjectStore } from "../../object-store/timeout-store.ts";
import { BackupError } from "../errors.ts";
import { lastBackup } from "../repository/chain.ts";
import { listCopies, type RepositorySettings, storageDefaults } from "../repository/location.ts";
import { openObjectStore, openRepository } from "../repository/open.ts";
import { parseRecordId, toRestoreTarget } from "../repository/record.ts";
import { hasOwner } from "../repository/timelines.ts";
import type { BackupRecord, RestorePoint } from "../types.ts";
import { revisionGap } from "./restore-data.ts";
import { type RestoreSource, sourceSettings } from "./source.ts";

interface OwnLocation {
  /** Undefined for `backup.storage`. */
  readonly copy: string | undefined;
  readonly location: string;
  readonly backupIds: readonly string[];
}

/**
 * Lists `backup.storage` and the copies, which needs no password. A copy that cannot be listed only gives a warning,
 * because it receives its backups from `backup.storage`.
 * @throws BackupError if `backup.storage` cannot be listed
 */
export async function listOwnLocations(config: NodeConfig): Promise<{ locations: OwnLocation[]; warnings: string[] }> {
  const { backup } = config;
  const locations: OwnLocation[] = [];
  const warnings: string[] = [];
  if (!backup.enabled) return { locations, warnings };
  for (const { name: copy, ...settings } of [{ name: undefined, storage: backup.storage }, ...listCopies(backup)]) {
    try {
      locations.push({ copy, ...(await listBackupIds({ ...settings, defaults: storageDefaults(config) })) });
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      // During a preview, the update may have yet to create the bucket.
      if (error.code === "backup-config" && error.message.includes("does not exist: create it")) continue;
      const problem = `cannot check whether ${copy ?? "backup.storage"} has newer backups: ${error.message}`;
      const advice = "If that location is lost, set backup.storage to a new one";
      if (copy === undefined) throw new BackupError(error.code, `${problem}. ${advice}`, { cause: error });
      warnings.push(problem);
    }
  }
  return { locations, warnings };
}

async function listBackupIds(
  settings: Pick<RepositorySettings, "storage" | "options" | "defaults">,
): Promise<Omit<OwnLocation, "copy">> {
  await using store = new TimeoutObjectStore(await openObjectStore({ ...settings, create: false }));
  const objects = (await store.prepare(false)) ? [...(await store.list("full")), ...(await store.list("delta"))] : [];
  return {
    location: store.description,
    backupIds: objects.flatMap(({ name }) => /\/(.+)\.json$/.exec(name)?.[1] ?? []),
  };
}

interface PlannedRestore {
  readonly config: NodeConfig;
  readonly restore: NonNullable<NodeConfig["restore"]>;
  readonly secret: RestoreSource;
  /** The location that the point is read from. */
  readonly source: string;
  readonly point: RestorePoint;
}

/** @throws BackupError backup-other-timeline */
export async function rejectNewerBackups(planned: PlannedRestore, locations: readonly OwnLocation[]): Promise<void> {
  const { restore, point } = planned;
  const found = [];
  for (const own of locations) found.push(await findNewerBackups(planned, own));
  const [newest] = found.flat().sort((one, other) => +other.toTime - +one.toTime || other.toRevision - one.toRevision);
  // The override names a backup, so that it expires as soon as the restored cluster writes its first one.
  if (newest === undefined || newest.id === restore.ignoreBackupsUpTo) return;
  throw new BackupError(
    "backup-other-timeline",
    `restore selects the state as of ${point.at.toISOString()} (timeline ${point.full.timeline}, revision ${point.revision}), ` +
      `but this cluster has newer backups in ${newest.from}, up to ${newest.toTime.toISOString()}. ` +
      `To restore those, set restore.from to ${newest.from}, and remove restore.at, revision, timeline and versions_at. ` +
      `To go back to the older state, set restore.ignore_backups_up_to to ${newest.id}`,
  );
}

type NewerBackup = Pick<BackupRecord, "id" | "toTime" | "toRevision"> & { from: string };

async function findNewerBackups(planned: PlannedRestore, own: OwnLocation): Promise<NewerBackup[]> {
  const { config, restore, source, point } = planned;
  const { timeline, ancestors } = point.full;
  const later = own.backupIds
    .flatMap((id) => {
      const parsed = parseRecordId(id);
      return parsed === undefined ? [] : [{ ...parsed, id, from: own.copy ?? own.location }];
    })
    .filter(({ toRevision, toTime }) => toRevision > point.revision || toTime > lastBackup(point).toTime);
  if (later.length === 0) return [];
  const records = await readRecords(planned, own);
  const target = toRestoreTarget(restore);
  // PITR omits the rest of its timeline on purpose, unless the cluster has kept running with that target in its config.
  // `copied` does so too, at the source.
  const mayStopEarly =
    target === undefined ? own.location === source : !later.some(({ id }) => records.get(id)?.restoreTarget === target);
  return later.filter(({ id, toRevision, toTime }) => {
    const record = records.get(id);
    const isAhead = !mayStopEarly && toRevision > point.revision;
    // The revision of an unreadable backup still shows whether it follows a restore.
    if (record === undefined) return isAhead || toRevision >= point.revision + revisionGap;
    if (!hasOwner(record, { cluster: config.cluster.name, system: config.system })) return false;
    if (record.timeline === timeline) return isAhead;
    if (ancestors.includes(record.timeline)) return false;
    // `restore.timeline` chooses between unrelated timelines.
    return record.ancestors.includes(timeline) || (restore.timeline === undefined && toTime > point.at);
  });
}

/** Returns the readable records by ID, or none if no available password opens the location. */
async function readRecords(
  { config, secret }: PlannedRestore,
  { copy }: OwnLocation,
): Promise<Map<string, BackupRecord>> {
  for (const source of [secret, {}]) {
    try {
      const settings = await sourceSettings(config, { ...source, from: copy });
      const onRead = createProgressCounter(`bytes checked in ${copy ?? "backup.storage"}`);
      const repository = await openRepository({ ...settings, onRead });
      const { backups } = await repository.list().finally(() => repository.close());
      return new Map(backups.map((backup) => [backup.id, backup]));
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === "backup-storage-unavailable") throw error;
    }
  }
  return new Map();
}
