/** Decides when the tags of a repository expire. Pure. */
import { parseDuration } from "@quorumkit/schema";
import type { TagRule } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";
import type { Reason } from "../layout.ts";
import { type Expiry, later, never } from "./expiry.ts";

export interface TagUse {
  readonly tag: string;
  /** Decides which tags are the most recent. */
  readonly order: number;
  /** The latest time at which it can have been pushed. */
  readonly pushedAt: number;
  /** The latest time at which it can have been pulled. */
  readonly pulledAt: number;
}

export interface AppliedRule extends Pick<TagRule, "keepLast" | "keepPushedWithin" | "keepPulledWithin"> {
  readonly rule: Reason["rule"];
  /** Where the rule is in the spec. */
  readonly path: string;
  /** The tags that it applies to, in the order of their versions. */
  readonly matches: readonly TagUse[];
}

/** Returns the expiry of each tag that a rule applies to. The rule that keeps a tag the longest decides. */
export function applyTagRules(rules: readonly AppliedRule[]): Map<string, Expiry> {
  const expiries = new Map<string, Expiry>();
  for (const applied of rules) {
    const { rule, path, matches, keepLast = 0, keepPushedWithin, keepPulledWithin } = applied;
    const pushWindow = keepPushedWithin === undefined ? -Infinity : parseDuration(keepPushedWithin);
    const pullWindow = keepPulledWithin === undefined ? -Infinity : parseDuration(keepPulledWithin);
    const detail = `${path} keeps only ${describeKept(applied)}`;
    const recent = never(rule, `${path} keeps the last ${keepLast}`);
    const newestFirst = matches.toSorted((left, right) => left.order - right.order).reverse();
    for (const [index, { tag, pushedAt, pulledAt }] of newestFirst.entries()) {
      const until = Math.max(pushedAt + pushWindow, pulledAt + pullWindow);
      expiries.set(tag, later(expiries.get(tag), index < keepLast ? recent : { until, rule, detail }));
    }
  }
  return expiries;
}

function describeKept({ keepLast, keepPushedWithin, keepPulledWithin }: AppliedRule): string {
  return [
    ...(keepLast === undefined ? [] : [`the last ${keepLast}`]),
    ...(keepPushedWithin === undefined ? [] : [`tags pushed within ${keepPushedWithin}`]),
    ...(keepPulledWithin === undefined ? [] : [`tags pulled within ${keepPulledWithin}`]),
  ].join(" and ");
}
