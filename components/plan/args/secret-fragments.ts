/** Detects a string in derived values, even if it is quoted, escaped, in another case or reduced to a URL's host. Pure. */
import { mapLeaves } from "./leaves.ts";

/** Shorter fragments would match almost anything. */
const minFragmentLength = 4;

/** Returns the parts of a string that survive any such change. Short parts are dropped. */
export function toFragments(text: string): string[] {
  return text
    .replace(/^[a-z][a-z\d+]*:\/\//i, "")
    .split(/[^\w.-]+/)
    .map(normalize)
    .filter((part) => part.length >= minFragmentLength);
}

/** Whether any key or value in plain data contains one of the fragments. */
export function containsFragment(value: unknown, fragments: readonly string[]): boolean {
  let found = false;
  mapLeaves(value, (leaf, path) => {
    if (found) return;
    const text = [...path, leaf].map(String).map(normalize).join(" ");
    found = fragments.some((fragment) => text.includes(fragment));
  });
  return found;
}

function normalize(text: string): string {
  return text.toLowerCase().replace(/[^a-z\d]+/g, "");
}
