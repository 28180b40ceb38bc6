/** Selects the requests that count for SLOs. Must match the alerts (alerts/requests.ts). */
import { parseDuration, requestSeconds, type SystemName } from "@quorumkit/schema";
import { getUntimedRoutes, uncountedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Matcher, Matchers } from "./query.ts";

export const clientRequests: Matchers = { route: `!~${uncountedRoutes}` };

/** Matches the client requests whose latency depends only on the node. */
export function timedRequests(system: SystemName): Matchers {
  return { route: `!~${getUntimedRoutes(system)}` };
}

/** Status codes that count as server errors. 501 does not: the client requested a feature that the system lacks. */
export const serverErrorStatus: Matcher = "=~50[02-9]|5[1-9].";

/** Matches the `le` label of the smallest request histogram bucket that covers the latency. */
export function bucketMatcher(latency: string): Matcher {
  const targetSeconds = parseDuration(latency) / 1000;
  const bound =
    requestSeconds.find((candidate) => candidate >= targetSeconds) ?? requestSeconds[requestSeconds.length - 1];
  // Prometheus 2 keeps an integer as the node writes it; Prometheus 3 writes 1.0.
  return Number.isInteger(bound) ? `=~${bound}(\\.0)?` : `=${bound}`;
}
