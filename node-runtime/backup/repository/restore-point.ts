/** Chooses the timeline, the full backup and the deltas for a restore request. */
import { BackupError } from "../errors.ts";
import type { BackupListing, BackupRecord, RestorePoint, RestoreRequest, StoredCoverage } from "../types.ts";
import {
  type Chain,
  chainUpTo,
  lastBackup,
  longestChain,
  requireNoGap,
  type TimelineListing,
  findUnreachable,
} from "./chain.ts";
import { type Cut, resolutionMilliseconds, revisionAt, type TimeSources } from "./point-in-time.ts";
import { parseRecordId } from "./record.ts";
import { describeHistory, hasOwner, groupByTimeline, type History, isFull, isInFuture } from "./timelines.ts";

interface Sources extends Omit<TimeSources, "coverage"> {
  readonly readCoverage: (timeline: string) => Promise<StoredCoverage | undefined>;
}

/**
 * @param listing in timeline order
 * @throws BackupError backup-not-found, backup-gap, backup-damaged, backup-other-timeline, backup-uncertain-time, backup-config
 */
export async function findRestorePoint(
  listing: BackupListing,
  request: RestoreRequest,
  sources: Sources,
): Promise<RestorePoint> {
  const { backupId, at, revision } = request;
  if (at !== undefined && Number.isNaN(at.getTime())) {
    throw new BackupError("backup-config", "the restore time is not valid: use a time such as 2026-11-21T02:00:00Z");
  }
  if (at !== undefined && revision !== undefined) {
    throw new BackupError("backup-config", "a restore takes a time or a revision, not both");
  }
  const histories = groupByTimeline(listing.backups);
  const full = backupId === "latest" ? newestBase(histories, listing, request) : namedBase(listing, request);
  const own = getTimelineListing(full, histories, listing, request);
  const isFullOnly = backupId !== "latest" && at === undefined && revision === undefined;
  const longest = isFullOnly ? { full, deltas: [] } : longestChain(full, own.backups);
  const cut = await findCut(longest, isFullOnly ? { backups: [], problems: [] } : own, request, sources);
  const chain = chainUpTo(longest, cut.revision);
  const misdated = [full, ...chain.deltas].find(({ toTime }) => isInFuture(toTime, sources.now));
  const warnings = misdated
    ? [`${misdated.id} is dated in the future: the clock of its node was wrong, or this host's clock is`]
    : [];
  return { cluster: full.cluster, system: full.system, ...chain, ...cut, warnings: [...cut.warnings, ...warnings] };
}

async function findCut(
  chain: Chain,
  listing: TimelineListing,
  request: RestoreRequest,
  sources: Sources,
): Promise<Cut> {
  const { at, revision, copied } = request;
  if (at !== undefined || revision !== undefined) {
    const marker = await sources.readCoverage(chain.full.timeline);
    const timed = { ...sources, coverage: marker !== undefined && hasOwner(marker, chain.full) ? marker : undefined };
    if (at !== undefined) return revisionAt(chain, listing, at, timed, request.roundDown);
    if (revision !== undefined) return cutAtRevision(chain, listing, revision, timed);
  }
  if (copied !== true) requireNoGap(chain, listing);
  const { backups, problems } = findUnreachable(chain, listing);
  const skipped = [
    ...problems.map(({ reason }) => reason),
    ...backups.map(({ id }) => `backup ${id} is intact, but changes before it are missing`),
  ];
  const warnings = skipped.map((reason) => (copied === true ? `skipped: ${reason}` : reason));
  return { revision: lastBackup(chain).toRevision, at: lastBackup(chain).toTime, warnings };
}

async function cutAtRevision(
  chain: Chain,
  listing: TimelineListing,
  revision: number,
  { coverage, readChanges }: TimeSources,
): Promise<Cut> {
  const last = lastBackup(chainUpTo(chain, revision));
  if (revision > last.toRevision) {
    // Revisions that did not change the state are not in any delta.
    const idleUntil = coverage !== undefined && coverage.storedRevision <= last.toRevision ? coverage.revision : 0;
    if (revision > idleUntil) {
      requireNoGap(chain, listing);
      const highest = Math.max(last.toRevision, idleUntil);
      throw new BackupError(
        "backup-not-found",
        `no backup covers revision ${revision}: the latest restorable revision is ${highest}`,
      );
    }
  }
  if (revision >= last.toRevision) return { revision, at: last.toTime, warnings: [] };
  let at = last.fromTime;
  for await (const change of readChanges(last)) if (change.revision <= revision) at = new Date(change.at);
  return { revision, at, warnings: [] };
}

/** Whether a full backup is old enough to be the base for the target. */
function precedes(full: BackupRecord, { at, revision, roundDown }: RestoreRequest): boolean {
  if (at === undefined) return revision === undefined || full.toRevision <= revision;
  return full.toTime <= at && Number(full.recordedAt) <= Number(at) + (roundDown === true ? 0 : resolutionMilliseconds);
}

/** Returns the newest full backup before the target, from the newest timeline that has one. */
function newestBase(all: readonly History[], { problems }: BackupListing, request: RestoreRequest): BackupRecord {
  const { at, revision, copied } = request;
  const histories = candidates(all, request);
  const hasBase = ({ backups }: History): boolean => backups.some((one) => isFull(one) && precedes(one, request));
  // For `latest`, never fall back to an older timeline if the newer one's full backup is missing.
  const isLatest = at === undefined && revision === undefined && copied !== true;
  const [newest, ...others] = isLatest ? histories : histories.filter(hasBase);
  const rivals = others.filter((other) => other.generation === newest?.generation || !hasOwner(other, newest ?? other));
  if (newest !== undefined && rivals.length > 0) {
    throw new BackupError(
      "backup-other-timeline",
      `this location holds unrelated timelines: ${[newest, ...rivals].map(describeHistory).join(", ")}. Choose one with --timeline or restore.timeline`,
    );
  }
  const full = newest?.backups.findLast((one) => isFull(one) && precedes(one, request));
  if (full !== undefined) return full;
  const broken = problems.find(({ id }) => parseRecordId(id)?.kind === "full");
  if (broken !== undefined) throw new BackupError(broken.code, broken.reason);
  const earliest = histories.findLast(({ backups }) => backups.some(isFull))?.backups.find(isFull);
  throw new BackupError("backup-not-found", earliest ? tooEarlyMessage(earliest, newest, request) : noFullBackup);
}

const noFullBackup = "this location has no full backup: check the backup location, or create a backup";

function tooEarlyMessage(
  earliest: BackupRecord,
  newest: History | undefined,
  { at, revision }: RestoreRequest,
): string {
  if (newest !== undefined) {
    return `the newest timeline, ${describeHistory(newest)}, has no full backup; choose an older one, such as ${earliest.timeline}, with --timeline or restore.timeline`;
  }
  return at === undefined
    ? `no backup covers revision ${String(revision)}: the earliest restorable revision is ${earliest.toRevision}`
    : `no backup covers ${at.toISOString()}: the earliest restorable time is ${earliest.toTime.toISOString()}`;
}

function candidates(all: readonly History[], { timeline, owner }: RestoreRequest): readonly History[] {
  const named = all.filter((history) => timeline === undefined || history.timeline === timeline);
  if (named.length === 0 && all.length > 0) {
    const known = all.map(describeHistory).join(", ");
    throw new BackupError("backup-not-found", `this location has no timeline ${String(timeline)}, only ${known}`);
  }
  const own = named.filter((history) => owner !== undefined && hasOwner(history, owner));
  return own.length > 0 ? own : named;
}

function namedBase({ backups, problems }: BackupListing, request: RestoreRequest): BackupRecord {
  const { backupId: id, at, revision, timeline } = request;
  const record = backups.find((backup) => backup.id === id);
  if (record === undefined) {
    const problem = problems.find((one) => one.id === id);
    if (problem !== undefined) throw new BackupError(problem.code, problem.reason);
    const ids = backups.filter(isFull).map((backup) => backup.id);
    const others =
      ids.length === 0 ? ", nor any other full backup" : `: the newest ones are ${ids.slice(-3).join(", ")}`;
    throw new BackupError("backup-not-found", `there is no backup ${id}${others}`);
  }
  if (!isFull(record)) {
    throw new BackupError(
      "backup-config",
      `${id} is an incremental backup: specify a full backup, or latest with the time ${record.toTime.toISOString()}`,
    );
  }
  if (timeline !== undefined && record.timeline !== timeline) {
    throw new BackupError("backup-other-timeline", `${id} belongs to timeline ${record.timeline}, not ${timeline}`);
  }
  if (precedes(record, request)) return record;
  const target = at?.toISOString() ?? `revision ${String(revision)}`;
  throw new BackupError(
    "backup-not-found",
    `backup ${id} was taken at ${record.toTime.toISOString()} (revision ${record.toRevision}), after ${target}: specify an earlier backup`,
  );
}

function getTimelineListing(
  full: BackupRecord,
  histories: readonly History[],
  { problems }: BackupListing,
  { backupId }: RestoreRequest,
): TimelineListing {
  const related = histories.filter((history) => hasOwner(history, full));
  const own = related.find(({ timeline }) => timeline === full.timeline);
  // The timeline of an unreadable record is unknown. A restored timeline starts far above its parent's revisions.
  const end = Math.min(
    ...related
      .filter(({ generation }) => generation > (own?.generation ?? 0))
      .map(({ backups }) => backups[0]?.fromRevision ?? Infinity),
  );
  return {
    // If the request names a full backup, the dates of earlier backups are irrelevant.
    backups: (own?.backups ?? []).filter(({ toRevision }) => backupId === "latest" || toRevision >= full.toRevision),
    problems: problems.filter(({ id }) => (parseRecordId(id)?.toRevision ?? 0) < end),
  };
}
