/** Decides whether a cluster may write to a backup location, and which of the backups there are its own. */
import type { Store } from "../../store/store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { TimelineConflictError } from "../errors.ts";
import { branchTimeline, type ClusterTimeline, ensureTimeline } from "../identity.ts";
import { readCurrentStatus, type BackupStatus } from "../status.ts";
import type { CopyLocation } from "../repository/location.ts";
import { legacyTimeline, parseRecordId } from "../repository/record.ts";
import { describeHistory, hasOwner, groupByTimeline, isLegacy, nextGeneration } from "../repository/timelines.ts";
import type { BackupListing, BackupAuthor, BackupRecord, BackupWriter } from "../types.ts";

interface AdmissionOptions {
  store: Pick<Store, "get" | "range" | "txn">;
  repository: Pick<BackupRepository, "list" | "getOwner" | "location">;
  author: BackupAuthor;
  /** Set if the repository is one of `backup.copies`. */
  copy?: CopyLocation;
}

export interface Admission {
  readonly writer: BackupWriter;
  readonly listing: BackupListing;
  readonly latest: BackupStatus | null;
  /** The backup that the cluster was restored from, if it was. */
  readonly restoredFrom: string | null;
}

export function timelineConflict(
  location: string,
  finding: string,
  copy?: Pick<CopyLocation, "name" | "options">,
): TimelineConflictError {
  return new TimelineConflictError(
    "backup-other-timeline",
    `${location} ${finding}, so this cluster writes no backups there. ` +
      `To get that data back, restore it (set restore.from to ${copy?.name ?? location}). ` +
      `To start a new history instead, set ${copy?.options ?? "backup.storage"}.prefix to an unused prefix`,
  );
}

/**
 * Writes nothing to the location.
 * @throws TimelineConflictError, BackupError, StoreError
 */
export async function admit({ store, repository, author, copy }: AdmissionOptions): Promise<Admission> {
  const { location } = repository;
  const [listing, owner] = await Promise.all([repository.list(), repository.getOwner(author)]);
  // Read after the listing, so that the store's revision is not older than any backup of its own.
  const timeline = await ensureTimeline(store, author.now());
  const { record: latest, revision } = await readCurrentStatus(store);
  const backups = listing.backups.filter((backup) => hasOwner(backup, author));
  const own = backups.findLast((backup) => backup.timeline === timeline.id);
  if (own !== undefined && own.toRevision > revision) {
    // Dropping the ancestors keeps the conflict in effect after the store's revision has caught up.
    await branchTimeline(store, { ancestors: [], backup: null });
    const finding = `has backups up to revision ${own.toRevision}, but the cluster's data was rolled back to revision ${revision}`;
    throw timelineConflict(location, finding, copy);
  }
  const isOwner = owner?.timeline === timeline.id;
  const relative = own ?? backups.findLast((backup) => isAncestor(backup, timeline, latest, isOwner));
  const [newest] = groupByTimeline(backups);
  const unreadable = listing.problems.find(({ id, code }) => code !== "backup-unfinished" && parseRecordId(id));
  if (relative === undefined && newest !== undefined) {
    throw timelineConflict(location, `holds the backups of another timeline, ${describeHistory(newest)}`, copy);
  }
  if (relative === undefined && unreadable !== undefined && !isOwner) {
    throw timelineConflict(location, `holds backups of an unknown timeline (${unreadable.reason})`, copy);
  }
  const inherited = relative === undefined ? [] : [relative.timeline, ...relative.ancestors];
  const ancestors = [...new Set([...timeline.ancestors, ...inherited])].filter((id) => id !== timeline.id);
  const writer = { ...author, timeline: timeline.id, generation: nextGeneration(backups, timeline.id), ancestors };
  return { writer, listing, latest, restoredFrom: timeline.backup };
}

function isAncestor(
  backup: BackupRecord,
  { ancestors, backup: restoredFrom }: ClusterTimeline,
  latest: BackupStatus | null,
  isOwner: boolean,
): boolean {
  if (!isLegacy(backup.timeline)) return ancestors.includes(backup.timeline);
  // Format 1 has no timeline ids: the cluster was restored from this backup, or wrote it before its upgrade.
  return isOwner || backup.id === restoredFrom || (backup.id === latest?.last_full && latest.covered_until !== null);
}

/**
 * Returns the backups that a cluster's retention applies to: those of its timeline and its ancestors. If format 1 has mixed
 * several histories at the location, the ancestor is ambiguous and all of them are kept.
 */
export function getLineage(backups: readonly BackupRecord[], writer: BackupWriter): BackupRecord[] {
  const ancestors = writer.ancestors.filter((id) => id === legacyTimeline || !isLegacy(id));
  return backups.filter(
    (backup) => hasOwner(backup, writer) && [writer.timeline, ...ancestors].includes(backup.timeline),
  );
}
