/** The result of retention for one item, and the times that all of its rules share. Pure. */
import type { Deletion, Reason } from "../layout.ts";
import { findUpstream } from "../mirror/names.ts";
import type { Policy } from "./state.ts";

/** An item is kept up to the time `until`, unless it is used again. The reason says what deletes it then, or why nothing does. */
export interface Expiry extends Reason {
  readonly until: number;
}

/** A link is renewed only after this share of the grace period, so that pulls rarely write. */
const renewalShare = 0.25;

/** Returns the latest time at which a client can have used a link that was last written at `recordedAt`. */
export function getLatestUse(recordedAt: number, { collection }: Pick<Policy, "collection">): number {
  return recordedAt + renewalShare * collection.gracePeriod;
}

/** Returns how long a client may rely on having been told that the content exists. */
export function getGraceEnd(recordedAt: number, policy: Pick<Policy, "collection">): number {
  return getLatestUse(recordedAt, policy) + policy.collection.gracePeriod;
}

/** Returns the end of the undelete window. A cache has none, because it fetches its content again. */
export function getWindowEnd(
  name: string,
  { deletedAt }: Pick<Deletion, "deletedAt">,
  { upstreams, collection, pausedUntil = -Infinity }: Policy,
): number {
  if (findUpstream(upstreams, name) !== undefined) return -Infinity;
  return Math.max(deletedAt + collection.undeleteWindow, pausedUntil);
}

export function never(rule: Reason["rule"], detail: string): Expiry {
  return { until: Infinity, rule, detail };
}

/** On a tie, returns the first one. */
export function later(first: Expiry | undefined, second: Expiry): Expiry {
  return first === undefined || second.until > first.until ? second : first;
}

/** Keeps the reason, and delays the expiry to the latest of the times. */
export function postpone(expiry: Expiry, ...times: readonly number[]): Expiry {
  return { ...expiry, until: Math.max(expiry.until, ...times) };
}
