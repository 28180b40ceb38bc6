/** Human-readable durations (`150ms`, `5s`, `10m0s`, `30d`). They are stored as strings and parsed to milliseconds. */
import * as z from "zod";
import { type Bounds, quantity } from "./quantity.ts";

const unitMilliseconds = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 } as const;

/** One or more numbers, each with a unit. `0s` is valid; a bare `0` is not. */
export const durationPattern = /^(?:\d+(?:\.\d+)?(?:ms|s|m|h|d|w))+$/;

/** The bounds of each duration option, by zod schema. */
export const durationBounds = z.registry<Bounds>();

/** Parses a duration to milliseconds. Throws a RangeError if it is invalid. */
export function parseDuration(text: string): number {
  if (!durationPattern.test(text)) {
    throw new RangeError(`not a duration: ${JSON.stringify(text)}; use a value such as 150ms, 5s, 10m or 1h30m`);
  }
  let total = 0;
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d|w)/g)) {
    total += Number(amount) * unitMilliseconds[unit as keyof typeof unitMilliseconds];
  }
  return total;
}

/** Formats milliseconds as Go does: `100ms`, `10s`, `30m0s`, `1h0m0s`. */
export function formatDuration(milliseconds: number): string {
  if (milliseconds < 1_000) return `${milliseconds}ms`;
  const hours = Math.floor(milliseconds / unitMilliseconds.h);
  const minutes = Math.floor((milliseconds % unitMilliseconds.h) / unitMilliseconds.m);
  const seconds = (milliseconds % unitMilliseconds.m) / unitMilliseconds.s;
  if (hours > 0) return `${hours}h${minutes}m${seconds}s`;
  return minutes > 0 ? `${minutes}m${seconds}s` : `${seconds}s`;
}

/** Returns the schema for a duration with inclusive bounds. */
export function duration(bounds: Bounds = {}) {
  const schema = quantity(durationPattern, parseDuration, bounds);
  durationBounds.add(schema, bounds);
  return schema;
}
