/** Follows the parent links from a full backup through the deltas of its timeline. Pure. */
import { BackupError } from "../errors.ts";
import type { BackupProblem, BackupRecord } from "../types.ts";
import { parseRecordId } from "./record.ts";
import { isFull } from "./timelines.ts";

/** A full backup and the deltas to apply to it, in order. */
export interface Chain {
  readonly full: BackupRecord;
  readonly deltas: readonly BackupRecord[];
}

/** The backups of one timeline, ordered by revision, and the unreadable ones that may belong to it. */
export interface TimelineListing {
  readonly backups: readonly BackupRecord[];
  readonly problems: readonly BackupProblem[];
}

/** Returns the chain that reaches furthest. Around a leader change, two deltas can have the same parent. */
export function longestChain(full: BackupRecord, backups: readonly BackupRecord[]): Chain {
  const reachable = new Map<string, { backup: BackupRecord; previous: string | undefined }>();
  let last = full;
  for (const delta of backups) {
    if (isFull(delta) || delta.toRevision <= full.toRevision) continue;
    // A delta that follows a full backup, or is in format 1, continues the backup that ends at its first revision.
    const linked = delta.parent?.startsWith("delta-") === true ? reachable.get(delta.parent)?.backup : last;
    const previous = delta.fromRevision <= full.toRevision + 1 ? full : linked;
    if (previous === undefined || delta.fromRevision > previous.toRevision + 1) continue;
    reachable.set(delta.id, { backup: delta, previous: previous.id });
    if (delta.toRevision > last.toRevision) last = delta;
  }
  const deltas: BackupRecord[] = [];
  for (let link = reachable.get(last.id); link !== undefined; link = reachable.get(link.previous ?? "")) {
    deltas.push(link.backup);
  }
  return { full, deltas: deltas.reverse() };
}

export function lastBackup({ full, deltas }: Chain): BackupRecord {
  return deltas.at(-1) ?? full;
}

export function chainUpTo({ full, deltas }: Chain, revision: number): Chain {
  if (revision <= full.toRevision) return { full, deltas: [] };
  const last = deltas.findIndex(({ toRevision }) => toRevision >= revision);
  return { full, deltas: last < 0 ? deltas : deltas.slice(0, last + 1) };
}

/** Returns the backups that reach further than a chain but cannot be linked to it. */
export function findUnreachable(chain: Chain, { backups, problems }: TimelineListing): TimelineListing {
  const reached = lastBackup(chain).toRevision;
  return {
    backups: backups.filter(({ toRevision }) => toRevision > reached),
    problems: problems.filter(({ id }) => (parseRecordId(id)?.toRevision ?? 0) > reached),
  };
}

/**
 * Rejects a chain that stops before later backups, so that their writes are never dropped silently.
 * @throws BackupError
 */
export function requireNoGap(chain: Chain, listing: TimelineListing): void {
  const { toRevision, toTime } = lastBackup(chain);
  const covered = toTime.toISOString();
  const { backups, problems } = findUnreachable(chain, listing);
  // An unfinished backup was never reported as stored.
  const problem = problems.find(({ code }) => code !== "backup-unfinished");
  if (problem !== undefined) {
    const advice = `the state as of ${covered} can be restored without it: restore to that time, or to revision ${toRevision}`;
    throw new BackupError(problem.code, `${problem.reason}; ${advice}`);
  }
  const [next] = backups;
  if (next === undefined) return;
  const missing =
    next.fromRevision > toRevision + 1 || isFull(next)
      ? `revisions ${toRevision + 1} to ${isFull(next) ? next.toRevision : next.fromRevision - 1} are missing from the backups (${covered} to ${next.fromTime.toISOString()}, before ${next.id})`
      : `${next.parent ?? "the previous backup"}, the parent of ${next.id}, is missing`;
  throw new BackupError(
    "backup-gap",
    `${missing}: restore to ${covered} (revision ${toRevision}), or restore a full backup by its ID`,
  );
}

/** Returns the backup that the timeline's next delta follows, or undefined if there is no full backup. */
export function chainEnd(backups: readonly BackupRecord[]): BackupRecord | undefined {
  const full = backups.findLast(isFull);
  return full && lastBackup(longestChain(full, backups));
}
