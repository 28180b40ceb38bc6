/**
 * Detects a location that lacks the backups that the cluster has written there: an unmounted share, a separate disk on each
 * host, an emptied bucket. Backups continue, because a second set is better than none. The status keeps the finding until
 * the node that reported it sees the backups, or the cluster moves to a different location.
 */
import type { NodeConfig } from "@quorumkit/schema";
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import type { Store } from "../../store/store.ts";
import { storageDefaults } from "../repository/location.ts";
import { parseRecordId } from "../repository/record.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { isFull } from "../repository/timelines.ts";
import { isRecordedLocation, type MissingBackup, readBackupStatus, updateBackupStatus } from "../status.ts";
import type { BackupAuthor } from "../types.ts";
import { type Admission, getLineage } from "./admission.ts";

/**
 * Returns the latest full backup that the status records at this location, if it is not there.
 * @throws BackupError
 */
export async function findMissingBackup(
  repository: Pick<BackupRepository, "location" | "has">,
  endpoint: string,
  { latest, listing, writer }: Admission,
): Promise<MissingBackup | undefined> {
  if (latest === null || !isRecordedLocation(latest, { location: repository.location, endpoint })) return undefined;
  const { last_full: backup, covered_until: coveredUntil } = latest;
  // Without coverage, the backup is from the previous location.
  if (backup === null || coveredUntil === null) return undefined;
  // A store that rejects writes has an outdated status, and retention may have removed that backup since.
  const revision = parseRecordId(backup)?.toRevision ?? 0;
  const fullBackups = getLineage(listing.backups, writer).filter(isFull);
  if (fullBackups.some(({ id, toRevision }) => id === backup || toRevision > revision)) return undefined;
  if (listing.problems.some(({ id, code }) => id === backup && code !== "backup-unfinished")) return undefined;
  // The previous leader may have finished it after the listing.
  return (await repository.has(backup)) ? undefined : { backup, node: writer.nodeId };
}

export function describeMissingBackup({ backup, node }: MissingBackup, location: string): string {
  return (
    `the full backup ${backup} is missing from ${location} on ${node}, so the backups since then are a separate set. ` +
    `If a share is not mounted there, stop ${node}, mount it and start ${node}. ` +
    "If the members do not share the location, set a backup.storage that they share. " +
    "If the earlier backups are lost, set backup.storage.prefix to an unused prefix"
  );
}

interface RecheckOptions {
  config: () => Pick<NodeConfig, "backup" | "storage" | "cluster">;
  store: Pick<Store, "get" | "txn">;
  author: Pick<BackupAuthor, "nodeId">;
  log: Pick<Logger, "debug" | "info">;
}

const recheckMilliseconds = 15_000;

/** Every node runs it, because the one that reported a missing backup may no longer be the backup node. */
export function startMissingBackupRecheck(options: RecheckOptions): Loop {
  return new Loop({
    round: async () => {
      if (!options.config().backup.enabled) return Infinity;
      await recheckMissingBackup(options);
      return recheckMilliseconds;
    },
    onError: (error) => {
      options.log.debug({ err: error }, "cannot check for missing backups");
    },
    backoffMilliseconds: { initial: recheckMilliseconds, max: recheckMilliseconds },
  });
}

/**
 * Clears this node's finding if it sees both the missing backup and the latest one in the same location. What another node
 * sees proves nothing, because it may have its own disk.
 * @throws BackupError, StoreError
 */
export async function recheckMissingBackup({ config, store, author, log }: RecheckOptions): Promise<void> {
  const { missing, last_full: latest } = await readBackupStatus(store);
  if (missing?.node !== author.nodeId || latest === null) return;
  const { surveyLocation } = await import("../repository/survey.ts");
  const { fullBackups } = await surveyLocation({
    storage: config().backup.storage,
    defaults: storageDefaults(config()),
  });
  if (!fullBackups.includes(missing.backup) || !fullBackups.includes(latest)) return;
  await updateBackupStatus(store, (before) => (before.last_full === latest ? { ...before, missing: null } : before));
  log.info({ backup: missing.backup }, "the missing backups are back");
}
