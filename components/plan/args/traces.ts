/** Finds a text again in what is made of it: quoted, escaped, in other case, or only the host of an address. Pure. */
import { mapLeaves } from "./leaves.ts";

/** A shorter one is in everything. */
const shortest = 4;

/** The parts of a text that no way of writing it changes; none where it has only short ones. */
export function tracesOf(text: string): string[] {
  return text
    .replace(/^[a-z][a-z\d+]*:\/\//i, "")
    .split(/[^\w.-]+/)
    .map(bare)
    .filter((part) => part.length >= shortest);
}

/** Whether any key or value in plain data has one of them. */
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
