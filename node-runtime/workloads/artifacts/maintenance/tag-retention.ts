/** Decides which tags of a repository have expired. Pure. */
import { parseDuration } from "@quorumkit/schema";
import type { TagRule } from "@quorumkit/schema/internal/workloads/artifacts/tag-options.ts";

export interface TagUse {
  readonly tag: string;
  /** Decides which tags are the most recent. */
  readonly order: number;
  /** The latest time at which it can have been pushed. */
  readonly pushedAt: number;
  /** The latest time at which it can have been pulled. */
  readonly pulledAt: number;
}

export type KeepOptions = Pick<TagRule, "keepLast" | "keepPushedWithin" | "keepPulledWithin">;

/** @param rules each with the tags that it applies to, in the order of their versions */
export function findExpiredTags(
  rules: readonly (KeepOptions & { readonly matches: readonly TagUse[] })[],
  now: number,
): Set<string> {
  const since = (duration: string | undefined): number =>
    duration === undefined ? Infinity : now - parseDuration(duration);
  const expired = new Set(rules.flatMap(({ matches }) => matches.map(({ tag }) => tag)));
  for (const { matches, keepLast = 0, keepPushedWithin, keepPulledWithin } of rules) {
    const [pushedSince, pulledSince] = [since(keepPushedWithin), since(keepPulledWithin)];
    const oldestFirst = matches.toSorted((left, right) => left.order - right.order);
    for (const [index, { tag, pushedAt, pulledAt }] of oldestFirst.entries()) {
      if (index >= matches.length - keepLast || pushedAt >= pushedSince || pulledAt >= pulledSince) expired.delete(tag);
    }
  }
  return expired;
}
