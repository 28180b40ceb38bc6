/** Decides whether the newest restore point is too old for the node to count as healthy. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { getNextRunTime } from "../common/schedule.ts";

/** A leader change or one failed attempt must not count, nor the wait of a restored cluster for its location. */
const allowedLag = { intervals: 5, atLeastMilliseconds: 120_000 };

/**
 * Returns the reason if backups are behind. Health is unauthenticated, so it names no location. Pure.
 * @param coveredUntil the newest restore point; null before the first backup
 * @param times in milliseconds; the first backup is due from `enabledAt`
 */
export function describeBackupLag(
  { delta, schedule }: NodeConfig["backup"],
  coveredUntil: string | null,
  { enabledAt, now }: { enabledAt: number; now: number },
): string | undefined {
  const since = coveredUntil === null ? enabledAt : Date.parse(coveredUntil);
  if (now - since <= allowedLag.atLeastMilliseconds) return undefined;
  if (coveredUntil === null) return "backups are behind: there is no restore point yet";
  const limit = delta.enabled
    ? since + allowedLag.intervals * parseDuration(delta.interval)
    : getSecondRun(schedule, since);
  if (now <= limit) return undefined;
  return `backups are behind: the newest restore point is ${Math.floor((now - since) / 60_000)} min old`;
}

/** A full backup may take until the next one is due. */
function getSecondRun(schedule: string, after: number): number {
  const first = getNextRunTime(schedule, new Date(after));
  return (first && getNextRunTime(schedule, first))?.getTime() ?? Infinity;
}
