import * as z from "zod";

/** A string in a given format. `expected` follows "must be" in the error message, so that users never see the pattern. */
export function matching(pattern: RegExp, expected: string): z.ZodString {
  return z.string().regex(pattern, expected);
}
