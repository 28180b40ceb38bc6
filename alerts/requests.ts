/** Which requests count for objectives and latencies, and which bound of a histogram an objective means. */
import { parseDuration, requestSeconds, type SystemName } from "@quorumkit/schema";
import { getUntimedRoutes, uncountedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Matcher, Matchers } from "./promql.ts";

/** Requests of clients to a node. */
export const clientRequests: Matchers = { route: { matchesNot: uncountedRoutes } };

/** Those whose time is the node's own. */
export function timedRequests(system: SystemName): Matchers {
  return { route: { matchesNot: getUntimedRoutes(system) } };
}

/** Answers that are the cluster's fault. 501 is not: it is asked for what this system has not got. */
export const failed: Matcher = { matches: "50[02-9]|5[1-9]." };

/** Requests of clients to the load balancer. */
export const balancedRequests: Matchers = { kind: { not: "health" } };

/** Those that count for latency. Writes do not, because a write may be a long poll. */
export const timedBalancedRequests: Matchers = { kind: { matches: "read|search" } };

/** The smallest bound of the request histograms within which an objective lies, in seconds. */
export function boundOf(latency: string): number {
  const wanted = parseDuration(latency) / 1_000;
  return requestSeconds.find((bound) => bound >= wanted) ?? Math.max(...requestSeconds);
}

/** A bound as label `le`: Prometheus 2 keeps it as the node writes it (`1`), Prometheus 3 writes `1.0`. */
export function boundMatcher(bound: number): Matcher {
  return Number.isInteger(bound) ? { matches: `${bound}(\\.0)?` } : String(bound);
}
