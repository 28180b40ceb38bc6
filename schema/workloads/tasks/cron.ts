/**
 * Evaluates a cron expression in a time zone. croner's own time zones repeat or drop the slots of expressions such as
 * `30 2,14 * * *` when daylight saving time changes, so it evaluates only wall-clock times here. Pure.
 */
import { Cron } from "croner";
import { getErrorMessage } from "../../kit/error-message.ts";

export const missedSlotPolicies = ["latest", "skip", "all"] as const;
export const overlapPolicies = ["allow", "skip"] as const;

/** Returns the first slot after a time, or undefined if there is none. */
export type SlotFinder = (after: number) => number | undefined;

/** Returns the milliseconds by which a zone is ahead of UTC at a time. */
type Offsets = (time: number) => number;

const day = 86_400_000;

/** Creating a formatter is slow. The keys are canonical names, so their number is bounded. */
const formatters = new Map<string, Intl.DateTimeFormat>();

/** @throws RangeError if the zone is unknown */
function getOffsets(timeZone: string): Offsets {
  if (timeZone === "UTC") return () => 0;
  const formatter =
    formatters.get(timeZone) ?? new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  formatters.set(formatter.resolvedOptions().timeZone, formatter);
  return (time) => {
    const [, sign, hours = "0", minutes = "0"] = /GMT([+-])(\d\d):(\d\d)/.exec(formatter.format(time)) ?? [];
    return (sign === "-" ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
  };
}

/** Returns why the expression or the zone is not valid, or undefined. */
export function validateCron(expression: string, timeZone: string, now: number): string | undefined {
  try {
    getOffsets(timeZone);
  } catch {
    return `time_zone must be an IANA name such as Europe/Berlin, got ${JSON.stringify(timeZone)}`;
  }
  // croner would take it for a date.
  if (expression.includes(":")) return "cron must be a cron expression; use not_before for a single task";
  // EventBridge's daily `0 10 * * ? *` would fire hourly.
  const [second, minute, hour, , month] = splitFields(expression);
  if ([second, minute, hour, month].some((field) => field?.includes("?")))
    return "cron may have `?` only as a day. Six fields start with seconds, so omit the year of an EventBridge expression";
  try {
    return parseCron(expression, timeZone)(now) === undefined ? "cron matches no future time" : undefined;
  } catch (error) {
    return `cron is not valid: ${getErrorMessage(error).replace(/^CronPattern: /, "")}`;
  }
}

/** Returns the fields, starting with seconds. */
function splitFields(expression: string): string[] {
  const fields = expression.trim().split(/\s+/);
  return fields.length === 5 ? ["0", ...fields] : fields;
}

/** @throws if the expression or the zone is not valid */
export function parseCron(expression: string, timeZone: string): SlotFinder {
  const offsetAt = getOffsets(timeZone);
  const pattern = new Cron(expression, { paused: true, utcOffset: 0 });
  const findWallTime: SlotFinder = (after) => pattern.nextRun(new Date(after))?.getTime();
  const [name, , hour = ""] = splitFields(expression);
  const isHourly = name === "@hourly" || /^(?:\*|0-23)(?:\/1)?$/.test(hour);
  return (after) => (isHourly ? findHourly : findFixed)(findWallTime, offsetAt, after);
}

/** Follows the clock: a repeated hour has its slots twice, and a skipped hour has none. */
function findHourly(findWallTime: SlotFinder, offsetAt: Offsets, after: number): number | undefined {
  for (let from = after, offset = offsetAt(after); ;) {
    const wall = findWallTime(from + offset);
    if (wall === undefined) return undefined;
    if (offsetAt(wall - offset) === offset) return wall - offset;
    const change = findChange(offsetAt, from + 1, wall - offset, offset);
    from = change - 1;
    offset = offsetAt(change);
  }
}

/** Each wall-clock time is one slot. */
function findFixed(findWallTime: SlotFinder, offsetAt: Offsets, after: number): number | undefined {
  for (let wall = findWallTime(after + offsetAt(after)); wall !== undefined; wall = findWallTime(wall)) {
    const slot = toInstant(offsetAt, wall);
    if (slot > after) return slot;
  }
  return undefined;
}

/** A repeated time is its first occurrence, and a skipped time is the moment of the change. */
function toInstant(offsetAt: Offsets, wall: number): number {
  const earlier = offsetAt(wall - day);
  const later = offsetAt(wall + day);
  const offset = [earlier, later].find((each) => offsetAt(wall - each) === each);
  return offset === undefined ? findChange(offsetAt, wall - later, wall - earlier, earlier) : wall - offset;
}

/** Returns the first time from `first` to `last` whose offset differs from `offset`. That of `last` must. */
function findChange(offsetAt: Offsets, first: number, last: number, offset: number): number {
  let low = first;
  let high = last;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (offsetAt(middle) === offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
