/** Selects the requests that count for SLOs. Must match the alerts (alerts/requests.ts). */
import type { SystemName } from "@quorumkit/schema";
import { getBucketBound, serverErrorStatuses } from "@quorumkit/schema/internal/slo.ts";
import { getUntimedRoutes, uncountedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Matcher, Matchers } from "./query.ts";

export const clientRequests: Matchers = { route: `!~${uncountedRoutes}` };

/** Matches the client requests whose latency depends only on the node. */
export function timedRequests(system: SystemName): Matchers {
  return { route: `!~${getUntimedRoutes(system)}` };
}

export const serverErrorStatus: Matcher = `=~${serverErrorStatuses}`;

/** Matches the `le` label of the smallest request histogram bucket that covers the latency. */
export function bucketMatcher(latency: string): Matcher {
  const bound = getBucketBound(latency);
  // Prometheus 2 keeps an integer as the node writes it; Prometheus 3 writes 1.0.
  return Number.isInteger(bound) ? `=~${bound}(\\.0)?` : `=${bound}`;
}
