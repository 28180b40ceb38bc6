/** Selects the requests that count for SLOs and latency. */
import type { SystemName } from "@quorumkit/schema";
import { serverErrorStatuses } from "@quorumkit/schema/internal/slo.ts";
import { getUntimedRoutes, uncountedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Matcher, Matchers } from "./promql.ts";

export const clientRequests: Matchers = { route: { matchesNot: uncountedRoutes } };

/** Matches the requests whose latency depends only on the node. */
export function timedRequests(system: SystemName): Matchers {
  return { route: { matchesNot: getUntimedRoutes(system) } };
}

export const serverErrorStatus: Matcher = { matches: serverErrorStatuses };

export const balancedRequests: Matchers = { kind: { not: "health" } };

/** Requests that count for latency. Writes do not, because a write may be a long poll. */
export const timedBalancedRequests: Matchers = { kind: { matches: "read|search" } };

/** Matches a bound in the `le` label. Prometheus 2 keeps the node's format (`1`); Prometheus 3 writes `1.0`. */
export function bucketMatcher(bound: number): Matcher {
  return Number.isInteger(bound) ? { matches: `${bound}(\\.0)?` } : String(bound);
}
