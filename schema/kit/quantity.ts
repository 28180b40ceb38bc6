/** The schema of a string with a unit, such as a duration or a size. */
import * as z from "zod";

/** Inclusive bounds, written like the values. */
export interface Bounds {
  min?: string;
  max?: string;
}

/** A string that matches `pattern`, and whose parsed value is within `bounds`. */
export function quantity(pattern: RegExp, parse: (text: string) => number, bounds: Bounds): z.ZodString {
  const min = bounds.min === undefined ? -Infinity : parse(bounds.min);
  const max = bounds.max === undefined ? Infinity : parse(bounds.max);
  return z.string().check(({ value: text, issues }) => {
    const bad = !pattern.test(text) || parse(text) < min || parse(text) > max;
    if (bad) issues.push({ code: "custom", input: text, message: "out of range" });
  });
}
