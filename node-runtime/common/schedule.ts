/** When something is due by a cron expression, in UTC. Pure. */
import { Cron } from "croner";

/** The last time that an expression named, up to now; undefined where it never did, or can't be used. */
export function lastSlot(schedule: string, now: Date): Date | undefined {
  // Those before a reference are what croner gives: the one at this moment counts as well.
  return usable(schedule)?.previousRuns(1, new Date(now.getTime() + 1))[0];
}

/** The next time that it names, after now; null where there is none, or it can't be used. */
export function nextSlot(schedule: string, now: Date): Date | null {
  return usable(schedule)?.nextRun(now) ?? null;
}

/**
 * Whether a slot has come since the last time that it was done. Those missed while nobody was there are made up for once.
 * @param last null: never yet
 */
export function isDue(schedule: string, last: Date | null, now: Date): boolean {
  if (last === null) return true;
  const slot = lastSlot(schedule, now);
  return slot !== undefined && slot > last;
}

/** Why an expression can't be used; undefined where it can. */
export function scheduleProblem(schedule: string): string | undefined {
  try {
    return cronOf(schedule).nextRun(new Date(0)) === null ? "it never comes" : undefined;
  } catch (error) {
    return error instanceof Error ? error.message.replace(/^CronPattern: /, "") : String(error);
  }
}

/** Undefined for what only has the form of an expression. */
function usable(schedule: string): Cron | undefined {
  try {
    return cronOf(schedule);
  } catch {
    return undefined;
  }
}

/** By offset: the name of a zone would have its data loaded, and formatters made for each look at the time. */
function cronOf(schedule: string): Cron {
  return new Cron(schedule, { utcOffset: 0, paused: true });
}
