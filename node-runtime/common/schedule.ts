/** Pure functions that evaluate cron expressions in UTC. */
import { Cron } from "croner";

/** Returns the latest scheduled time at or before `now`, or undefined if there is none or the expression is invalid. */
export function getLastRunTime(schedule: string, now: Date): Date | undefined {
  // croner returns times strictly before the reference, so add 1 ms to include `now`.
  return tryParseCron(schedule)?.previousRuns(1, new Date(now.getTime() + 1))[0];
}

/** Returns the next scheduled time after `now`, or null if there is none or the expression is invalid. */
export function getNextRunTime(schedule: string, now: Date): Date | null {
  return tryParseCron(schedule)?.nextRun(now) ?? null;
}

/**
 * Returns whether a scheduled time has passed since the last run. Several missed runs are caught up with one run.
 * @param last null if it has never run
 */
export function isDue(schedule: string, last: Date | null, now: Date): boolean {
  if (last === null) return true;
  const slot = getLastRunTime(schedule, now);
  return slot !== undefined && slot > last;
}

/** Returns the reason why an expression is invalid, or undefined if it is valid. */
export function validateSchedule(schedule: string): string | undefined {
  try {
    return parseCron(schedule).nextRun(new Date(0)) === null ? "it never matches a date" : undefined;
  } catch (error) {
    return error instanceof Error ? error.message.replace(/^CronPattern: /, "") : String(error);
  }
}

/** Returns undefined if the expression is invalid. */
function tryParseCron(schedule: string): Cron | undefined {
  try {
    return parseCron(schedule);
  } catch {
    return undefined;
  }
}

/** Uses an offset, because a time zone name would load zone data and create formatters on every evaluation. */
function parseCron(schedule: string): Cron {
  return new Cron(schedule, { utcOffset: 0, paused: true });
}
