/** Recognizes a cron schedule that may run less often than before. Pure. */
import type { Trigger } from "../kit/impact.ts";
import { when } from "../kit/triggers.ts";

const macros: Readonly<Record<string, string>> = {
  "@hourly": "0 * * * *",
  "@daily": "0 0 * * *",
  "@weekly": "0 0 * * 0",
  "@monthly": "0 0 1 * *",
  "@yearly": "0 0 1 1 *",
  "@annually": "0 0 1 1 *",
};

function splitFields(schedule: unknown): string[] {
  return (macros[String(schedule)] ?? String(schedule)).split(/ +/);
}

/** Moving a schedule to a different minute, hour or day keeps its frequency. If in doubt, a field matches less often. */
function matchesAsOften(old: string, now: string): boolean {
  if (old === now || now === "*" || /^\w+$/.test(old)) return true;
  const [oldStep = NaN, newStep = NaN] = [old, now].map((field) => Number(/^\*\/(\d+)$/.exec(field)?.[1]));
  const isList = [old, now].every((field) => /^[\w,]+$/.test(field));
  return isList ? now.split(",").length >= old.split(",").length : newStep <= oldStep;
}

export const rescheduled: Trigger = when("changed to a schedule that may be less frequent", ({ before, after }) => {
  const fields = splitFields(after);
  return !splitFields(before).every((old, index) => matchesAsOften(old, fields[index] ?? ""));
});
