/** Builds the most common validation error. Pure. */
import { type Problem, show } from "@quorumkit/schema";

/** Returns the error `<path> must be <want>, got <got>: <because>`. */
export function mustBe(rule: string, path: string, got: unknown, want: string, because?: string): Problem {
  const message = `${path} must be ${want}, got ${show(got)}${because === undefined ? "" : `: ${because}`}`;
  return { severity: "error", path, message, ...(got === undefined ? {} : { got }), want, rule };
}
