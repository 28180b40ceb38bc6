/** The hidden first line of a comment or issue, by which a later run finds it regardless of its content. */
import { createHash } from "node:crypto";
import type { CiRun } from "./forge.ts";

export type Purpose = "preview" | "drift";

export interface Marker extends Pick<CiRun, "number" | "attempt"> {
  /** Digest of the preview's key. Empty in markers of releases that had one comment per pull request. */
  key: string;
  purpose: Purpose;
  /** The head commit. */
  commit: string;
  /** Distinguishes two texts from the same run. */
  digest: string;
}

/** A short hash that is safe in an HTML comment. */
export function shortDigest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

/** The key precedes the purpose, so that a release without keys does not treat the comment as its own and delete it. */
export function formatMarker({ key, purpose, commit, number, attempt, digest }: Marker): string {
  return `<!-- quorumkit key=${key} ${purpose} commit=${commit} run=${number}.${attempt} text=${digest} -->`;
}

/** Parses only the first line, because the rest contains user values, which could imitate a marker. */
export function parseMarker(text: string): Marker | undefined {
  const [, key = "", purpose, rest = ""] =
    /^<!-- quorumkit (?:key=(\w+) )?(preview|drift)\b([^\r\n]*)-->/.exec(text) ?? [];
  if (purpose === undefined) return undefined;
  const field = (name: string): string => new RegExp(` ${name}=(\\S+)`).exec(rest)?.[1] ?? "";
  const [number = 0, attempt = 0] = field("run")
    .split(".")
    .map((part) => Number(part) || 0);
  return { key, purpose: purpose as Purpose, commit: field("commit"), number, attempt, digest: field("text") };
}

/** Negative if the first run is older. */
export function compareRuns(one: Marker, other: Marker): number {
  return one.number - other.number || one.attempt - other.attempt;
}
