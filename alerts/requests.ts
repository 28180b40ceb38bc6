/** Selects the requests that count for SLOs and latency, and maps a latency SLO to a histogram bucket. */
import { parseDuration, requestSeconds, type SystemName } from "@quorumkit/schema";
import { getUntimedRoutes, uncountedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Matcher, Matchers } from "./promql.ts";

export const clientRequests: Matchers = { route: { matchesNot: uncountedRoutes } };

/** Matches the requests whose latency depends only on the node. */
export function timedRequests(system: SystemName): Matchers {
  return { route: { matchesNot: getUntimedRoutes(system) } };
}

/** Status codes that count as server errors. 501 does not: the client requested a feature that the system lacks. */
export const serverErrorStatus: Matcher = { matches: "50[02-9]|5[1-9]." };

export const balancedRequests: Matchers = { kind: { not: "health" } };

/** Requests that count for latency. Writes do not, because a write may be a long poll. */
export const timedBalancedRequests: Matchers = { kind: { matches: "read|search" } };

/** Returns the smallest request histogram bound that covers the latency, in seconds. */
export function getBucketBound(latency: string): number {
  const targetSeconds = parseDuration(latency) / 1_000;
  return requestSeconds.find((bound) => bound >= targetSeconds) ?? Math.max(...requestSeconds);
}

/** Matches a bound in the `le` label. Prometheus 2 keeps the node's format (`1`); Prometheus 3 writes `1.0`. */
export function bucketMatcher(bound: number): Matcher {
  return Number.isInteger(bound) ? { matches: `${bound}(\\.0)?` } : String(bound);
}
