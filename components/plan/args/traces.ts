/** Detects a string in derived values, even if it is quoted, escaped, in another case or reduced to a URL's host. Pure. */
import { mapLeaves } from "./leaves.ts";

/** Shorter fragments would match almost anything. */
const shortest = 4;

/** Returns the parts of a string that survive any such change. Short parts are dropped. */
export function tracesOf(text: string): string[] {
  return text
    .replace(/^[a-z][a-z\d+]*:\/\//i, "")
    .split(/[^\w.-]+/)
    .map(bare)
    .filter((part) => part.length >= shortest);
}

/** Whether any key or value in plain data contains one of the fragments. */
export function holdsTrace(value: unknown, traces: readonly string[]): boolean {
  let holds = false;
  mapLeaves(value, (leaf, path) => {
    if (holds) return;
    const text = [...path, leaf].map(String).map(bare).join(" ");
    holds = traces.some((trace) => text.includes(trace));
  });
  return holds;
}

function bare(text: string): string {
  return text.toLowerCase().replace(/[^a-z\d]+/g, "");
}
