/** Groups the backups at a location into timelines. Order comes from generations and revisions, not from clocks. Pure. */
import type { BackupRecord, StateOwner, Timeline } from "../types.ts";
import { legacyTimeline } from "./record.ts";

/** The backups of one timeline. */
export interface History extends StateOwner, Timeline {
  /** Ordered by revision. */
  readonly backups: readonly BackupRecord[];
}

/** A record that is dated further ahead than this was written, or is being read, with a wrong clock. */
const clockToleranceMilliseconds = 5 * 60_000;

export function isInFuture(time: Date | number, now: Date | number): boolean {
  return Number(time) > Number(now) + clockToleranceMilliseconds;
}

export function isLegacy(timeline: string): boolean {
  return timeline.startsWith(legacyTimeline);
}

export function hasOwner(backup: StateOwner, { cluster, system }: StateOwner): boolean {
  return backup.cluster === cluster && backup.system === system;
}

export function isFull({ kind }: BackupRecord): boolean {
  return kind === "full";
}

/** Sorts a listing, oldest first, and assigns timelines to the records that have none. */
export function inTimelineOrder(backups: readonly BackupRecord[]): BackupRecord[] {
  const legacy = Map.groupBy(
    backups.filter(({ format }) => format === 1),
    ({ cluster, system }) => `${cluster} ${system}`,
  );
  return [...[...legacy.values()].flatMap(splitLegacy), ...backups.filter(({ format }) => format !== 1)].sort(
    (one, other) =>
      one.generation - other.generation ||
      one.timeline.localeCompare(other.timeline) ||
      one.toRevision - other.toRevision ||
      Number(one.toTime) - Number(other.toTime),
  );
}

/** Format 1 let a new cluster claim a location after 90 s, so two histories are at least this far apart. */
const takeoverMilliseconds = 60_000;

/**
 * Format 1 let a new, empty cluster write next to the backups of a lost one. That shows as a full backup with a lower
 * revision than an earlier backup. Such histories are named `legacy-1`, `legacy-2`, and so on.
 */
function splitLegacy(backups: readonly BackupRecord[]): BackupRecord[] {
  const histories: BackupRecord[][] = [];
  for (const backup of backups.toSorted((one, other) => Number(one.toTime) - Number(other.toTime))) {
    const current = histories.at(-1);
    const isAhead = ({ toRevision, toTime }: BackupRecord): boolean =>
      toRevision > backup.toRevision && Number(backup.toTime) - Number(toTime) > takeoverMilliseconds;
    if (current === undefined || (isFull(backup) && current.some(isAhead))) histories.push([backup]);
    else current.push(backup);
  }
  if (histories.length === 1) return [...backups];
  return histories.flatMap((history, index) =>
    history.map((backup) => ({ ...backup, timeline: `${legacyTimeline}-${index + 1}` })),
  );
}

/**
 * Returns the newest timeline first.
 * @param backups in timeline order
 */
export function groupByTimeline(backups: readonly BackupRecord[]): History[] {
  const groups = Map.groupBy(backups, ({ cluster, system, timeline }) => `${cluster} ${system} ${timeline}`);
  return [...groups.values()]
    .flatMap((group) =>
      group.slice(-1).map(({ cluster, system, timeline, generation, ancestors }) => ({
        cluster,
        system,
        timeline,
        generation,
        ancestors,
        backups: group.toSorted((one, other) => one.toRevision - other.toRevision),
      })),
    )
    .sort((one, other) => other.generation - one.generation);
}

/** Returns the generation that a timeline needs to be the newest among these backups, which is its own if it already is. */
export function nextGeneration(backups: readonly BackupRecord[], timeline: string): number {
  const [newest, second] = groupByTimeline(backups);
  if (newest === undefined) return 1;
  const isNewest = newest.timeline === timeline && second?.generation !== newest.generation;
  return newest.generation + (isNewest ? 0 : 1);
}

/** For messages: `9f2c41d07a3b55e1 (orders, last backup 2026-11-21T02:00:00.000Z)`. */
export function describeHistory({ timeline, cluster, backups }: History): string {
  return `${timeline} (${cluster}, last backup ${backups.at(-1)?.toTime.toISOString() ?? "unknown"})`;
}
