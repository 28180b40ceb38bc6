/**
 * Decides which backups have expired. Pure. A clock jump looks the same as a long outage, and neither may expire backups. So
 * a backup ages only while the cluster keeps to its schedule: an interval between two full backups that skips a scheduled
 * run, or is negative, does not count.
 */
import { defaultMinimumBackups, parseDuration, type NodeConfig } from "@quorumkit/schema";
import { getNextRunTime } from "../../common/schedule.ts";
import type { BackupListing, BackupRecord } from "../types.ts";
import { parseRecordId, type RecordId } from "./record.ts";
import { isFull, isInFuture } from "./timelines.ts";

/** The retention options of `backup`, with durations in milliseconds. */
export type RetentionPolicy = ReturnType<typeof retentionPolicy>;

interface RetentionOptions {
  readonly policy: RetentionPolicy;
  readonly now: Date;
  /** The newest full backup that passed a drill; it never expires. */
  readonly verified: string | null;
}

const dayMilliseconds = 86_400_000;
/** With a schedule of every few minutes, even a restart can skip a run. */
const graceMilliseconds = 3_600_000;

export function retentionPolicy({ schedule, retention, keep, delta }: NodeConfig["backup"]) {
  return {
    ...keep,
    schedule,
    minimum: keep.minimum ?? defaultMinimumBackups,
    retention: parseDuration(retention),
    /** The window of point-in-time recovery. */
    deltaRetention: parseDuration(delta.retention),
  };
}

/** Returns the archived or unreadable full backups, which may become restorable again. */
export function unreadableFullBackups(problems: BackupListing["problems"]): RecordId[] {
  return problems
    .flatMap(({ id, code }) => (code === "backup-unfinished" ? [] : (parseRecordId(id) ?? [])))
    .filter(({ kind }) => kind === "full");
}

/**
 * Returns the total time up to `now` that does not count as age.
 * @param previous the newest full backup
 */
export function uncountedUntil(now: Date, previous: BackupRecord | undefined, schedule: string): number {
  if (previous === undefined) return 0;
  const finished = Number(previous.toTime) + previous.tookMilliseconds;
  const due = getNextRunTime(schedule, new Date(finished));
  const skipped = Number((due && getNextRunTime(schedule, due)) ?? Infinity);
  const isPlausible = !isInFuture(previous.toTime, now) && +now < Math.max(skipped, finished + graceMilliseconds);
  return previous.uncountedMilliseconds + (isPlausible ? 0 : Number(now) - Number(previous.toTime));
}

/**
 * Returns the ids to delete, oldest first.
 * @param listing the backups of the cluster's timeline and its ancestors, in timeline order
 */
export function expiredBackups({ backups, problems }: BackupListing, options: RetentionOptions): string[] {
  const { policy, now, verified } = options;
  const fulls = backups.filter(isFull);
  const uncounted = uncountedUntil(now, fulls.at(-1), policy.schedule);
  const getAge = (full: BackupRecord): number => +now - uncounted - (+full.toTime - full.uncountedMilliseconds);
  // After a jump, backups with wrong dates would displace daily and weekly ones. Operators get a day to notice the alerts.
  const sinceJump = fulls.findLast((full) => full.uncountedMilliseconds !== uncounted);
  if (sinceJump !== undefined && getAge(sinceJump) < dayMilliseconds) return [];

  const guaranteed = new Set(fulls.slice(-policy.minimum));
  const young = fulls.filter((full) => getAge(full) <= policy.retention);
  const dated = young.filter(({ toTime }) => !isInFuture(toTime, now));
  const periodic = new Set([
    ...newestPerPeriod(dated, toDay, policy.daily),
    ...newestPerPeriod(dated, toWeek, policy.weekly),
    ...newestPerPeriod(dated, toMonth, policy.monthly),
  ]);
  // Recovery to the start of the window needs the last full backup before it.
  const base = fulls.findLast((full) => getAge(full) >= policy.deltaRetention);
  const needed = young.filter((full) => full === base || getAge(full) <= policy.deltaRetention || periodic.has(full));
  const kept = fulls.filter((full) => needed.includes(full) || guaranteed.has(full) || full.id === verified);

  const windowStart = base === undefined ? 0 : backups.indexOf(base);
  // A full backup that becomes readable again needs its deltas.
  const bases = [...kept, ...unreadableFullBackups(problems).map((id) => ({ ...id, timeline: null }))];
  const isKept = (backup: BackupRecord, index: number): boolean =>
    isFull(backup)
      ? kept.includes(backup)
      : index >= windowStart &&
        bases.some(
          ({ timeline, toRevision }) =>
            (timeline ?? backup.timeline) === backup.timeline && toRevision <= backup.toRevision,
        );
  return [
    ...backups.filter((backup, index) => !isKept(backup, index)).map(({ id }) => id),
    ...findAbandoned(problems, now),
  ];
}

/** Returns the uploads that a node left unfinished more than a day ago. */
function findAbandoned(problems: BackupListing["problems"], now: Date): string[] {
  const left = problems.filter(({ code }) => code === "backup-unfinished").map(({ id }) => id);
  return left.filter((id) => Number(now) - Number(parseRecordId(id)?.toTime ?? now) > dayMilliseconds);
}

/** Returns the newest backup from each of the latest `count` periods that have a backup. */
function newestPerPeriod(
  fulls: readonly BackupRecord[],
  toPeriod: (time: Date) => string,
  count: number,
): readonly BackupRecord[] {
  const newest = new Map<string, BackupRecord>();
  for (const full of fulls.toReversed()) {
    const period = toPeriod(full.toTime);
    if (!newest.has(period)) newest.set(period, full);
  }
  return [...newest.values()].slice(0, count);
}

function toDay(time: Date): string {
  return time.toISOString().slice(0, 10);
}

/** Returns the week's Monday. */
function toWeek(time: Date): string {
  const sinceMonday = (time.getUTCDay() + 6) % 7;
  return toDay(new Date(Number(time) - sinceMonday * dayMilliseconds));
}

function toMonth(time: Date): string {
  return time.toISOString().slice(0, 7);
}
